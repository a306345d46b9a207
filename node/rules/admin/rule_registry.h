/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_ADMIN_RULE_REGISTRY_H
#define COVEY_RULES_ADMIN_RULE_REGISTRY_H

/* The registry of this node's rules, connectors, actions and sources. It merges those of the configuration
 * file with those made over the API, which are replicated to all nodes (node/admin/accounts/account_table.h).
 * After each change it gives the shards a new rule set and updates the action and source managers.
 *
 * Not thread-safe: the thread that starts the node uses the registry first, and the admin thread
 * afterwards. */

#include "node/admin/accounts/account_table.h"
#include "node/rules/engine/rule.h"
#include "proto/base/log.h"

enum { RULES_MAX = 10000 }; /* the API and `covey ctl` make no rule beyond this number */

struct admin_setting;
struct io;
struct schema_report;
struct node;
struct rule_registry;
struct action_manager;
struct source_manager;
struct store;
struct writer;

/* The four sections of the configuration file, as JSON texts. An empty text is an empty section. */
struct rule_registry_texts {
    const char *rules;                    /* {"ID": {"sql": ..}} */
    const char *connectors;               /* {"http": {"NAME": {"url": ..}}} */
    const char *actions;                  /* {"http": {"NAME": {"connector": ..}}} */
    const char *sources;                  /* {"mqtt": {"NAME": {"connector": ..}}} */
    const struct admin_setting *settings; /* all that are in force, for own_keys.h; not kept */
    size_t settings_n;
};

struct rule_registry_conf {
    struct node *node;
    struct store *store;
    struct log_sink *log;
    struct rule_registry_texts texts; /* have passed records_validate() */
    bool allows_link_local;           /* see node/rules/connectors/connector.h */
};

/* One rule of the registry. */
struct rule_entry {
    const char *id;
    const json_t *record; /* as the user wrote it, without the id */
    struct rule *rule;    /* NULL if this version cannot parse the record; see `error` */
    bool is_from_config;
    char error[RULE_ERROR_MAX];
};

/* Call before the workers start. The shards have their rules when this returns. */
struct rule_registry *rule_registry_new(const struct rule_registry_conf *conf);
/* Call once the workers run. Starts actions and sources; from now on the shards get new rules by mail. */
void rule_registry_start(struct rule_registry *b, struct io *io, struct writer *writer);
/* Stops receiving from other brokers. Call while the workers still run. Accepts NULL. */
void rule_registry_sources_stop(struct rule_registry *b);
/* Stops the actions. Call after the workers have stopped and while the writer still runs. Accepts NULL. */
void rule_registry_stop(struct rule_registry *b);
void rule_registry_free(struct rule_registry *b); /* accepts NULL */

/* Call when the replicated table has changed. Takes over its rules, connectors, actions and sources. */
void rule_registry_stored_set(struct rule_registry *b, const struct account_table *t);
/* Call after the configuration has been reloaded. */
void rule_registry_config_set(struct rule_registry *b, const struct rule_registry_texts *texts);

/* Updates the match rate of each rule. Call every RATE_EVERY_S seconds. */
void rule_registry_sample_rates(struct rule_registry *b);

/* Like rule_listeners_poll() and rule_listeners_expire(), and update the shards. Expire every second. */
json_t *rule_registry_listen(struct rule_registry *b, const char *id, json_t *filters,
                             char error[RULE_ERROR_MAX]);
void rule_registry_listeners_expire(struct rule_registry *b);

/* Passes an alarm on to the rules that select alarm events. ctx is the registry. */
struct alarm;
void rule_registry_on_alarm(void *ctx, const struct alarm *m);

uint32_t rule_registry_count(const struct rule_registry *b);
const struct rule_entry *rule_registry_at(const struct rule_registry *b, uint32_t i);
/* NULL if unknown. */
const struct rule_entry *rule_registry_find(const struct rule_registry *b, const char *id);
/* Returns a counter of a rule on this node, including the requests that servers have accepted or rejected. */
uint64_t rule_registry_counter(const struct rule_registry *b, const struct rule_entry *r,
                               enum rule_counter t);
/* Leaves out the node's earlier runs: Prometheus would misread a count that a crash has set back a little. */
uint64_t rule_registry_counter_since_start(const struct rule_registry *b, const struct rule_entry *r,
                                           enum rule_counter t);
void rule_registry_counters_reset(struct rule_registry *b, const struct rule_entry *r);

/* Return {"TYPE:NAME": record}; each record has its "type". Borrowed until the next change. */
const json_t *rule_registry_connectors(const struct rule_registry *b);
const json_t *rule_registry_actions(const struct rule_registry *b);
const json_t *rule_registry_sources(const struct rule_registry *b);
/* Return the list of own_keys.h, the connectors as they run, and {id: field} of those that lack their key for
 * that reason. Borrowed until the next change. */
const json_t *rule_registry_own_keys(const struct rule_registry *b);
const json_t *rule_registry_usable_connectors(const struct rule_registry *b);
const json_t *rule_registry_withheld_keys(const struct rule_registry *b);
/* Follows key files that have changed. Call every few seconds. */
void rule_registry_keys_recheck(struct rule_registry *b);
/* Returns true if the configuration file defines the record. */
bool rule_registry_is_from_config(const struct rule_registry *b, enum account_kind kind, const char *id);
struct action_manager *rule_registry_action_manager(const struct rule_registry *b);
struct source_manager *rule_registry_source_manager(const struct rule_registry *b);

/* Compiles a record into a rule and returns a reference to it. Returns NULL and fills `error` on failure,
 * which includes rule.warning. */
struct rule *rule_from_record(const char *id, const json_t *record, uint32_t shards,
                              struct rule_counters *counters, char error[RULE_ERROR_MAX]);
/* Compiles a record and its jq programs. Returns false if the rule cannot run. An invalid placeholder is only
 * a bad value, because a configuration file of 0.1.0 may have one. */
bool rule_record_check(const char *id, const json_t *record, struct schema_report *report);
/* Checks a new rule as rule_record_check() does, and refuses a bad value too. `before` is the stored rule, or
 * NULL: a mistake that it has too does not refuse a change of another key. */
bool rule_record_validate(const char *id, const json_t *record, const json_t *before,
                          char error[RULE_ERROR_MAX]);

#endif
