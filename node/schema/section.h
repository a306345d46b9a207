/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_SCHEMA_SECTION_H
#define COVEY_SCHEMA_SECTION_H

/* A section is a key of the configuration that a module brings, such as `histories`. Its value maps names to
 * members, and each member may also be a cluster setting: `histories.NAME`. */

#include "node/schema/change_plan.h"
#include "node/schema/schema_check.h"

struct admin_env;
struct settings;

enum { SECTIONS_MAX = 32 };

/* The client that the trial of a server asks about, and how long it waits. */
#define SETTING_TRIAL_NAME "covey-trial"
enum { SETTING_TRIAL_MS = 3000 };

/* A kind of cost that a section counts. */
struct section_cost {
    const char *name;  /* "history_open"; NULL ends a table */
    const char *after; /* the kind that it follows in a list; NULL: it comes last */
};

struct member_change {
    const char *key, *name;       /* "histories.plant" and "plant" */
    const json_t *before, *after; /* NULL: the member is new, or is removed */
    const json_t *reported;       /* the member's entry in the report of any node, or NULL */
};

struct section_change {
    json_t *before, *after; /* {NAME: member}; NULL: there is no member */
    const struct settings *settings_before, *settings_after;
};

/* All after `schema` is optional. */
struct setting_section {
    const char *key;
    const char *meaning, *when, *example; /* as in struct config_key */
    struct schema (*schema)(void);        /* the keys of a member */
    uint32_t flags;                       /* enum setting_flag */
    const char *precedes; /* the key before which lists show the section; NULL: it comes last */

    /* Reports the problems of the section's JSON, which is "" without members. The result may be NULL, and
     * becomes admin_setting.parsed. Without this function, the schema alone checks the members. Any thread.
     */
    void *(*parse)(const char *text, struct schema_report *report);
    void (*free)(void *parsed);
    /* Reports the problems of the files that members name. */
    void (*check_files)(const char *text, struct schema_report *report);
    /* Points the settings of the core to the parsed value. */
    void (*settings_fill)(const void *parsed, struct settings *settings);
    /* Denies access, because a member is left out. `closed` tells the operator what that means. */
    void (*fail_closed)(void *parsed);
    const char *closed;

    /* Calls plan_refuse() or plan_warn() if the member should not change in this way. */
    void (*check_change)(const struct admin_env *env, const struct member_change *change,
                         struct change_plan *plan);
    /* Counts what the change costs on this node, by change_cost_add(). Any key may have changed. */
    void (*count_cost)(const struct admin_env *env, const struct section_change *change, json_t *counts);
    const struct section_cost *costs;
    json_t *(*cost_text)(size_t kind, const char *name, long long n); /* `kind` is a place in `costs` */
    /* Returns {NAME: what check_change needs to know from this node}. Nodes send it as `report_name`. */
    json_t *(*report)(const struct admin_env *env);
    const char *report_name;

    /* Rewrites a member that a caller has sent, before it is checked. */
    void (*normalize)(json_t *member);
    /* Returns why the member's server fails a trial, from malloc(), or NULL. Blocks. Any thread. */
    char *(*try_server)(const json_t *member, bool allows_link_local);
    /* Takes the next state of a member (node/admin/settings/setting_table.h), and returns the one to store.
     */
    json_t *(*state_amend)(json_t *state, const json_t *old, uint64_t stamp);
    /* These run before and after the records of the cluster settings come into force. */
    void (*before_apply)(struct admin_env *env, json_t *records);
    void (*after_apply)(struct admin_env *env);
    /* Removes the keys of a member on which the nodes need not agree. */
    void (*per_node_drop)(json_t *member);
};

/* Calls fn for each member of `all`, while the report's prefix ends with the member's name. */
void section_members_each(json_t *all, struct schema_report *report,
                          void (*fn)(void *ctx, const char *name, json_t *member,
                                     struct schema_report *report),
                          void *ctx);
/* Runs s->parse, or checks the members against the schema. */
void *section_parse(const struct setting_section *s, const char *text, struct schema_report *report);

#endif
