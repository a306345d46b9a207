/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_ENGINE_RULE_H
#define COVEY_RULES_ENGINE_RULE_H

/* A rule, parsed from the JSON that users write. All shards share one parsed rule, which is immutable
 * except for its counters.
 *
 *     {"id": "hot", "sql": "SELECT ..", "enable": true, "actions": ["http:hook", {"function": "console"},
 *      {"function": "republish", "args": {"topic": "alert/${clientid}", "payload": "${.}"}}]} */

#include "node/rules/engine/failures.h"
#include "node/rules/sql/plan.h"
#include "proto/base/counter.h"

struct rule_samples;
struct rule_sql;

enum { RULE_ID_MAX = 64, RULE_ACTIONS_MAX = 16, RULE_ERROR_MAX = 300 };

/* Fields that are costly to build, and are built only for rules that may use them. */
enum { RULE_WANTS_PROPS = 1, RULE_WANTS_ID = 2, RULE_WANTS_PEERNAME = 4, RULE_WANTS_ALL = 7 };

/* The counters of a rule. Each shard has its own set. */
enum rule_counter {
    RULE_COUNT_MATCHED, /* events that matched FROM */
    RULE_COUNT_PASSED,
    RULE_COUNT_NO_RESULT, /* WHERE was false, or FOREACH gave no result */
    RULE_COUNT_EXCEPTION,
    RULE_COUNT_ACTIONS, /* one for each result and action */
    RULE_COUNT_SUCCESS,
    RULE_COUNT_FAILED,
    RULE_COUNT_OUT_OF_SERVICE, /* failed because the action is missing or disabled */
    RULE_COUNT_DISCARDED,      /* over the limit of hops, effects or memory */
    RULE_COUNTERS,
};

enum rule_action_kind { RULE_ACTION_CONSOLE, RULE_ACTION_REPUBLISH, RULE_ACTION_CONNECTOR };

/* An MQTT 5.0 property of a republished message. */
struct republish_property {
    struct field given;   /* the name, such as "Content-Type", and the value as the rule has it */
    struct template text; /* the parsed value, if that is a string */
};
struct republish {
    struct template topic, payload;
    struct template qos, retain; /* if a template has no parts, qos_fixed or retain_fixed applies */
    struct template user_properties;
    uint8_t qos_fixed;
    bool retain_fixed;
    bool has_user_props; /* user_properties is given; otherwise those of the result are used */
    const struct republish_property *props;
    uint32_t props_n;
    bool is_direct;       /* direct dispatch: the message is not retained, and no rule sees it */
    bool is_authorized;   /* the mountpoint and the ACL of the triggering publisher apply */
    bool is_cross_tenant; /* a tenant's message or event may be republished outside its mountpoint */
    /* Set only if the rule has is_planned. */
    struct plan_text topic_plan, payload_plan;
    uint8_t qos_slot; /* PLAN_SLOTS_MAX means qos_fixed */
};
struct rule_action {
    enum rule_action_kind kind;
    struct republish republish;
    struct bytes target_id; /* RULE_ACTION_CONNECTOR: the id of the action, such as "http:hook" */
};

struct rule {
    uint32_t refs; /* atomic */
    struct arena arena;
    struct bytes id;
    bool is_enabled;
    unsigned wants; /* RULE_WANTS_*: the costly fields that the rule may use */
    struct rule_sql *sql;
    struct rule_action actions[RULE_ACTIONS_MAX];
    uint32_t actions_n;
    struct rule_counters *counters;
    struct plan *plan;            /* NULL if the statement has no fast path */
    bool is_planned;              /* the plan covers the whole statement and all actions */
    struct rule_samples *samples; /* owned; takes the results in place of actions. Usually NULL */
    /* Describes the first invalid placeholder, or is empty. A new rule that has one is refused. A stored rule
     * runs, because earlier versions took such a placeholder as text. */
    char warning[RULE_ERROR_MAX];
};

/* Parses and validates a rule, and returns it with one reference. On failure returns NULL, and `error` has
 * a message that starts with the name of the field. To keep counting across a change, pass the counters of
 * the previous version of the rule; otherwise NULL. */
struct rule *rule_read(struct bytes json, uint32_t shards, struct rule_counters *counters,
                       char error[RULE_ERROR_MAX]);
struct rule *rule_ref(struct rule *r);
/* Compiles the fast path of a rule. rule_read() calls this. */
void rule_plan(struct rule *r);
void rule_unref(struct rule *r); /* on any thread; accepts NULL */

/* Returns the name of an action in messages: "console", "republish", or an id such as "http:hook". */
struct bytes rule_action_name(const struct rule_action *a);

/* A valid id has 1 to RULE_ID_MAX letters, digits, "_" and "-". */
bool rule_id_is_valid(struct bytes id);

enum { RATE_INTERVAL_S = 5, RATE_SAMPLES = 60 };
/* Each shard writes only its own row; any thread may read all rows. */
struct rule_counters {
    uint32_t refs; /* atomic */
    uint32_t shards;
    struct rate {                           /* owned by the thread that calls rate_sample() */
        uint64_t matched[RATE_SAMPLES + 1]; /* ring of past values of RULE_COUNT_MATCHED */
        uint64_t samples;
        double now, most, last5m; /* matches per second: current, maximum, last five minutes */
    } rate;
    struct rule_failures failures;
    uint64_t failures_logged, next_log_ms, reset_ms; /* owned by the admin thread */
    uint64_t carried[RULE_COUNTERS];                 /* likewise: the counts of the node's earlier runs */
    struct counter_row {
        uint64_t v[RULE_COUNTERS];
        uint64_t padding[4]; /* against false sharing between shards */
    } rows[];
};
static inline void rule_count(struct rule *r, uint32_t shard, enum rule_counter t, uint64_t n)
{
    plain_counter_add(&r->counters->rows[shard].v[t], n);
}
uint64_t rule_counter_sum(const struct rule *r, enum rule_counter t);
void rule_counters_reset(struct rule *r); /* concurrent increments may be lost */
/* Updates the rates of a rule. Call every RATE_INTERVAL_S seconds. */
void rate_sample(struct rule *r);
const char *rule_counter_name(enum rule_counter t); /* "actions.failed.out_of_service" */

#endif
