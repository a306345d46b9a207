/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command.h"
#include "node/why/why_i.h"
#include "node/core/node.h"
#include "node/rules/admin/rule_health.h"
#include "node/rules/sql/run.h"

#include <stdio.h>

/* The rules that take the messages of a topic, and what goes wrong with them. */

enum { RULES_LISTED_MAX = 20 }; /* of each node */

static bool takes_topic(const struct rule *r, struct bytes topic)
{
    const struct field field = {bytes_str("topic"), value_text(topic)};
    const struct rule_event event = {"message.publish", &field, 1, NULL};
    return rule_source_matches(r->sql, &event);
}

json_t *why_rules_part(const struct admin_env *env, struct bytes topic)
{
    const struct rule_registry *b = env->conf.rule_registry;
    const char *node = node_conf(env->conf.node)->name;
    json_t *rows = json_array();
    uint64_t queued;
    for (uint32_t i = 0; topic.n && i < rule_registry_count(b) && json_array_size(rows) < RULES_LISTED_MAX;
         i++) {
        const struct rule_entry *r = rule_registry_at(b, i);
        if (!r->rule || !takes_topic(r->rule, topic))
            continue;
        json_t *o = json_object();
        json_put(o, "id", json_of_str(r->id));
        json_put(o, "enable", json_boolean(r->rule->is_enabled));
        json_put(o, "last_failures", rule_health_failures(b, r, node));
        json_put(o, "stalled_actions", rule_health_stalls(b, r, node, &queued));
        json_push(rows, o);
    }
    return rows;
}

void why_rules_join(json_t *all, const json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i), *known = NULL;
        for (size_t k = 0; k < json_array_size(all) && !known; k++)
            if (json_equal(json_object_get(json_array_get(all, k), "id"), json_object_get(row, "id")))
                known = json_array_get(all, k);
        if (!known) {
            json_push(all, json_deep_copy(row));
            continue;
        }
        json_t *failures = json_incref(json_object_get(known, "last_failures"));
        json_array_extend(failures, json_object_get(row, "last_failures"));
        json_put(known, "last_failures", rule_health_newest(failures));
        json_array_extend(json_object_get(known, "stalled_actions"), json_object_get(row, "stalled_actions"));
    }
}

/* Returns the newest failure that may concern the topic: a server's refusal names no topic. */
static const json_t *failure_of(const json_t *rule, const char *topic)
{
    const json_t *all = json_object_get(rule, "last_failures");
    for (size_t i = 0; i < json_array_size(all); i++) {
        const char *of = json_str(json_array_get(all, i), "topic");
        if (!of || strcmp(of, topic) == 0)
            return json_array_get(all, i);
    }
    return NULL;
}

static void stall_find(struct why_case *w, const char *id, const json_t *stall)
{
    char n[WHY_NUMBER_N];
    const char *action = json_str(stall, "action"), *node = json_str(stall, "node"),
               *reason = json_str(stall, "reason");
    snprintf(n, sizeof n, "%lld", (long long)json_int(stall, "queuing", 0));
    why_find(w, "problem", "RULE_STALLED",
             WHY_PARAMS("rule", id, "action", action, "node", node, "waiting", n, "reason", reason),
             "The action %s of the rule %s is stalled on %s, with %s waiting: %s.", action, id, node, n,
             reason);
}

/* Returns true if the rule has a problem. */
static bool rule_find(struct why_case *w, const json_t *rule)
{
    char at[WHY_TIME_N];
    const char *id = json_str(rule, "id");
    const json_t *failure = failure_of(rule, w->topic), *stalls = json_object_get(rule, "stalled_actions");
    if (failure)
        why_find(w, "problem", "RULE_FAILED",
                 WHY_PARAMS("rule", id, "at", json_str(failure, "at"), "reason", json_str(failure, "reason")),
                 "The rule %s failed at %s: %s.", id, why_at(at, failure, "at"), json_str(failure, "reason"));
    for (size_t i = 0; i < json_array_size(stalls); i++)
        stall_find(w, id, json_array_get(stalls, i));
    if (failure || json_array_size(stalls))
        return true;
    why_find(w, "note", "RULE_TAKES", WHY_PARAMS("rule", id, "topic", w->topic),
             "The rule %s takes the messages to %s.", id, w->topic);
    return false;
}

struct why_rules why_rules_find(struct why_case *w)
{
    const json_t *all = json_object_get(w->answer, "rules");
    struct why_rules found = {0};
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *rule = json_array_get(all, i);
        const char *id = json_str(rule, "id");
        if (!json_bool(rule, "enable", true)) {
            why_find(w, "note", "RULE_OFF", WHY_PARAMS("rule", id, "topic", w->topic),
                     "The rule %s would take the messages to %s, but it is off.", id, w->topic);
            continue;
        }
        found.enabled++;
        found.has_problem |= rule_find(w, rule);
    }
    return found;
}
