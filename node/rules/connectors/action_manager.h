/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_CONNECTORS_ACTION_MANAGER_H
#define COVEY_RULES_CONNECTORS_ACTION_MANAGER_H

/* Runs the connectors and actions of this node. The manager compiles each action for the rule engine, keeps
 * track of its queue in the store, gives it a sender thread (sender.h), and has the connectors
 * health-checked.
 *
 * Not thread-safe: only the thread of the rule registry (node/rules/admin/rule_registry.h) calls it. */

#include "node/rules/connectors/keys.h"
#include "node/rules/connectors/sender.h"

struct node;
struct action_manager;

struct action_manager_conf {
    struct node *node;
    struct store *store;   /* without a store nothing can be queued, and no action runs */
    struct writer *writer; /* set by action_manager_start() */
    struct log_sink *log;
    bool allows_link_local;
};

/* Scans the store to count the queued requests of each action. */
struct action_manager *action_manager_new(const struct action_manager_conf *conf);
/* Starts the senders and the health checker. */
void action_manager_start(struct action_manager *s, struct writer *writer);
void action_manager_stop(struct action_manager *s); /* call while the writer runs; accepts NULL */
void action_manager_free(struct action_manager *s); /* call after stopping; accepts NULL */

/* Applies the current connectors and actions. Both are {"TYPE:NAME": record}, with records in the form of the
 * API, and must stay valid until the next call. Returns true if an action was added, changed or removed: the
 * shards then need a new rule set. */
bool action_manager_update(struct action_manager *s, const json_t *connectors, const json_t *actions);
/* Returns the compiled action, borrowed until the next action_manager_update(). Returns NULL if the action is
 * unknown or disabled. */
struct action *action_manager_find(void *action_manager, struct bytes id);
/* Restarts the sender of an action, which retries at once. Returns false if there is no such action. */
bool action_manager_restart(struct action_manager *s, const char *action);

bool action_manager_allows_link_local(const struct action_manager *s);

struct action_status {
    struct sender_status run;
    bool is_running;
    uint64_t messages, bytes; /* size of the queue */
    uint64_t counts[ACTION_COUNTERS];
    const char *error; /* the reason why the action is not running, or "" */
};
/* Returns false if there is no such action. */
bool action_manager_status_get(struct action_manager *s, const char *action, struct action_status *out);
/* Gets the result of a connector's last health check. Returns false if the connector is unknown, or before
 * action_manager_start(). */
bool action_manager_connector_status_get(struct action_manager *s, const char *id,
                                         enum connector_state *state, char error[CONNECTOR_ERROR_MAX]);
/* Checks a connector's health now, and makes its actions retry at once. */
void action_manager_connector_retry(struct action_manager *s, const char *id);
void action_manager_counters_reset(struct action_manager *s, const char *action);

/* An orphan is a deleted action whose requests are still stored. Returns the id of the i-th one and the size
 * of its queue, or NULL past the last one. */
const char *action_manager_orphan_at(const struct action_manager *s, size_t i, uint64_t *messages);
/* Deletes the requests of an orphan, and blocks until that is stored. ERR_NOTFOUND: `id` is no deleted
 * action. */
enum err action_manager_orphan_discard(struct action_manager *s, const char *id, uint64_t *discarded);

/* Returns how many requests of a rule the servers have accepted and rejected. */
struct outcome action_manager_rule_outcome(struct action_manager *s, const char *rule);
void action_manager_rule_reset(struct action_manager *s, const char *rule);

#endif
