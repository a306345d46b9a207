/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_ADMIN_RULE_LISTENERS_H
#define COVEY_RULES_ADMIN_RULE_LISTENERS_H

/* The editors that listen to real messages. Each has a hidden rule that samples its topic filters
 * (node/rules/engine/samples.h), so it sees a message exactly as a rule does. Admin thread only. */

#include "node/admin/kit/json.h"
#include "node/rules/engine/rule.h"

enum { RULE_LISTENERS_MAX = 16, RULE_LISTENER_IDLE_MS = 10000 };

/* A zeroed struct is empty. */
struct rule_listeners {
    struct rule_listener {
        struct rule *rule; /* has the listener's id */
        json_t *filters;
        uint64_t polled_ms;
    } v[RULE_LISTENERS_MAX];
    uint32_t n;
    bool is_changed; /* the shards need a new rule set; the caller clears this */
};

/* Starts a listener or sets its filters, a list of strings, and returns the messages since its last poll.
 * Returns NULL and fills `error` for a bad id or filter, or if there are too many listeners. */
json_t *rule_listeners_poll(struct rule_listeners *l, const char *id, json_t *filters, uint32_t shards,
                            char error[RULE_ERROR_MAX]);
/* Ends the listeners that have not polled for RULE_LISTENER_IDLE_MS. */
void rule_listeners_expire(struct rule_listeners *l);
void rule_listeners_fini(struct rule_listeners *l);

#endif
