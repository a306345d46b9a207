/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_PARTS_H
#define COVEY_APP_PARTS_H

/* The parts of a running node. node.c starts and stops them. */

#include "node/admin/admin.h"
#include "node/app/boot.h"
#include "node/io/store_meter.h"
#include "node/mesh/mesh.h"

/* A start of all parts within one process, which the mesh has asked for. */
struct restart {
    struct mesh_restart how;
    struct partition_key key_before;
    bool is_due;
};

/* The parts of a running node, in the order in which they start; they end in the opposite one. */
struct parts {
    const struct config *conf;
    const char *const *env;
    struct config *next_conf; /* to restart with; written by the admin thread, and read after its end */
    struct log_sink *log;
    struct reload *reload;
    struct rule_registry *rule_registry;
    struct traces *traces;
    char *trace_folder;
    struct store *store;
    struct writer *writer;
    struct node *node;
    struct limits *limits;
    struct cluster_io *cluster; /* NULL: the node is alone */
    struct cluster_view_ops cluster_view;
    struct store_meter store_meter;
    struct history_thread *history_thread;
    struct spool *spool;
    struct replication *replication; /* NULL: sessions are not replicated */
    struct authn *authn;
    struct authz *authz;
    struct acl_file *acl_file;
    struct supervisor *supervisor; /* of plugins */
    struct registry *registry;
    struct io *io;
    struct bridge_manager *bridges;
    struct admin *admin;
    struct notify *notify; /* NULL: no service manager listens */
    uint64_t started_ms;   /* monotonic */
    struct boot boot;
    bool awaits_contact, may_lack_switches; /* see admin_conf */
    struct cluster_id cluster_id;
    struct restart restart;      /* that has caused this start */
    struct restart next_restart; /* written by the cluster thread, and read after its end */
    bool is_key_stored, restarts;
    bool is_damaged; /* the parts have stopped on damage in the node's own store */
    bool may_heal;   /* the start ends at damaged pages too, so that a salvage can replace the store */
    bool has_damaged_pages;
    enum { HEALING_UNTRIED, HEALING_DONE, HEALING_FAILED } healing; /* the last one of this process */
};

/* For admin_conf.membership_set. */
char *parts_membership_set(void *parts, const struct json_t *values, struct bytes secret);

/* In parts_admin.c: the parts that serve operators and other brokers, which start last. */
MUST_USE enum err parts_bridges_start(struct parts *p);
MUST_USE enum err parts_admin_start(struct parts *p);
void parts_rules_load(struct parts *p); /* before the workers start */
/* Whether the node has stored other members of a cluster. */
bool parts_have_members(const struct parts *p);

#endif
