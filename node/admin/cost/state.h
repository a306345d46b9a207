/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_COST_STATE_H
#define COVEY_ADMIN_COST_STATE_H

/* A trial judges clients under two states of the node's access control: the one in force, and the one that a
 * change would leave (decision 137). The admin thread waits while a worker judges, so both may use all of it.
 */

#include "node/admin/cost/rows.h"
#include "node/admin/env.h"
#include "node/core/access/gate_i.h"
#include "node/io/access/acl_file.h"
#include "node/io/access/authn.h"
#include "node/io/devices/registry.h"
#include "node/rights/bans.h"
#include "proto/base/buffer.h"

#define TRIAL_WORD "covey-trial" /* the name of a stranger, and a topic level that no ACL entry names */

enum side { BEFORE, AFTER, SIDES };

/* The parts of a configuration that control access. */
struct access_conf {
    const struct settings *node;
    const struct io_listener_conf *listeners; /* node->listeners_n of them */
    struct authn_conf authn;
    struct acl_source acl;
    bool has_acl_server;
};

struct trial_conf {
    struct access_conf sides[SIDES];
    uint32_t changed_methods; /* a bit for each enum vet_step that asks others, and gets other settings */
    bool has_acl_server_changed;
    bool changes_settings;
    const json_t *change;       /* see settings/setting_cost.h */
    const json_t *rule_filters; /* [{"id", "topic"}] */
};

struct trial_listener {
    const struct io_listener_conf *conf[SIDES]; /* one of them may be NULL */
    struct access *access[SIDES];
    char *mount_filter[SIDES]; /* matches the topics of all its clients; NULL unless its mountpoint changes */
    bool disconnects;
    uint64_t unaffected; /* connections that stay, and could log in again */
};

struct trial {
    const struct admin_env *env;
    const struct trial_conf *conf;
    struct acl *acl[SIDES];
    struct gate_rules rules[SIDES];
    struct authn_files *files[SIDES];
    struct registry_record *records; /* of the change, by kind and name */
    uint32_t records_n;
    struct bans bans;       /* that the change adds */
    uint32_t *lost_sources; /* as credential.origin */
    uint32_t lost_sources_n;
    bool has_source_acl_changed; /* a user source with ACL entries comes, goes or changes */
    struct acl_rule
        *tenant_entries; /* their filters, such as tenants/+/#, match the present tenants' topics */
    uint32_t tenant_entries_n;
    struct trial_listener *listeners;
    uint32_t listeners_n;
    bool moves_topics;      /* a listener has a mount_filter */
    uint64_t deadline_ms;   /* monotonic; what is not judged by then is left out */
    uint64_t judged, known; /* connections, sessions and retained messages */
    /* A bit for each partition of the cluster, for each one that this node has led throughout the trial, and
     * for each one that it has led for only a part of it. */
    uint64_t partitions, partitions_led, partitions_moved;
    struct trial_rows rows;
    struct buffer topic, filter, name; /* scratch space */
};

/* Returns false if a file or an ACL entry cannot be used. Call trial_fini() in either case. */
bool trial_init(struct trial *t, const struct admin_env *env, const struct trial_conf *conf);
void trial_fini(struct trial *t);
/* Returns the built-in user of this name, or NULL. */
const struct registry_record *trial_user(const struct trial *t, enum side side, struct bytes name);
/* Returns a topic that the filter matches, and no narrower one does, as a view of t->topic. */
struct bytes trial_topic_of(struct trial *t, struct bytes filter);

/* Appends the level and a slash. */
static inline void trial_level_add(struct buffer *b, struct bytes level)
{
    *bytes_put(buffer_add(b, level.n + 1), level) = '/';
}

static inline bool trial_texts_differ(const char *a, const char *b)
{
    return !bytes_eq(bytes_str(a), bytes_str(b));
}

/* Counts the present client in a row that has no detail. */
static inline void trial_count(struct trial *t, enum row_kind kind, struct bytes name)
{
    trial_rows_add(&t->rows, (struct row_key){.kind = kind, .name = name}, 1);
}

#endif
