/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_ENGINE_RULESET_H
#define COVEY_RULES_ENGINE_RULESET_H

/* The enabled rules, indexed by the topic filters, events and sources in their FROM. A rule set is
 * immutable and shared by all shards; any change of a rule builds a new one. */

#include "node/rules/engine/rule.h"
#include "node/route/routes.h"

/* The events that FROM can name, such as "$events/client_connected". */
enum rule_event_type {
    ON_MESSAGE_DELIVERED,
    ON_MESSAGE_ACKED,
    ON_MESSAGE_DROPPED,
    ON_DELIVERY_DROPPED,
    ON_CLIENT_CONNECTED,
    ON_CLIENT_DISCONNECTED,
    ON_CLIENT_CONNACK,
    ON_CLIENT_CHECK_AUTHZ_COMPLETE,
    ON_CLIENT_CHECK_AUTHN_COMPLETE,
    ON_SESSION_SUBSCRIBED,
    ON_SESSION_UNSUBSCRIBED,
    ON_SESSION_TERMINATED,
    ON_ALARM_ACTIVATED,
    ON_ALARM_DEACTIVATED,
    RULE_EVENT_TYPES,
};
const char *rule_event_name(enum rule_event_type k); /* "client.connected" */

struct action;

/* A list of n indexes into ruleset.rules. */
struct rule_list {
    uint32_t *v;
    uint32_t n, cap;
    unsigned wants; /* union of the RULE_WANTS_* of these rules */
};

struct ruleset {
    uint32_t refs; /* atomic */
    struct rule **rules;
    /* The connector actions, by rule and position. NULL for console and republish, and for an action that
     * is missing or disabled. */
    struct action *(*targets)[RULE_ACTIONS_MAX];
    uint32_t n;
    struct routes *filters; /* topic filters; the id of a route indexes by_filter */
    struct rule_list *by_filter;
    uint32_t by_filter_n;
    struct rule_list by_event[RULE_EVENT_TYPES];
    struct rule_list by_remote_source; /* rules with a "$sources/" or "$bridges/" source */
    uint32_t events;                   /* a bit for each rule_event_type that has a rule */
    const struct rule_host *host;      /* may be NULL */
};

/* Returns a rule set with one reference. The set takes its own references to the enabled rules and to
 * their actions. find() returns a borrowed action by id, or NULL. */
struct ruleset *ruleset_new(struct rule *const *rules, uint32_t n, uint64_t seed,
                            const struct rule_host *host, struct action *(*find)(void *ctx, struct bytes id),
                            void *ctx);
/* Returns the action of a rule, or a fallback of one, whose queue has this key; or NULL. */
struct action *ruleset_action(const struct ruleset *s, uint64_t key);
struct ruleset *ruleset_ref(struct ruleset *s);
void ruleset_unref(struct ruleset *s); /* on any thread; accepts NULL */

#endif
