/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/admin/metrics_rules.h"

#include "node/admin/env.h"
#include "node/admin/metrics/exposition.h"
#include "node/rules/admin/rule_registry.h"
#include "node/rules/connectors/action_manager.h"
#include "proto/base/check.h"

#include <string.h>

static void rules_put(struct text *out, const struct rule_registry *b)
{
    static const struct exposition_column columns[] = {
        {"covey_rule_matched_total", NULL, "Messages and events that the rule is about."},
        {"covey_rule_passed_total", NULL, "Of these, those that its SQL made a result of."},
        {"covey_rule_failed_total", NULL, "Of these, those that its SQL failed over."},
        {"covey_rule_actions_total", "success", "Results for actions, by what has become of them."},
        {NULL, "failed", NULL},
        {NULL, "discarded", NULL},
    };
    static const enum rule_counter counters[] = {RULE_COUNT_MATCHED, RULE_COUNT_PASSED, RULE_COUNT_EXCEPTION,
                                                 RULE_COUNT_SUCCESS, RULE_COUNT_FAILED, RULE_COUNT_DISCARDED};
    struct exposition_table t = {.label = "rule", .columns = columns, .columns_n = array_len(columns)};
    for (uint32_t i = 0; i < rule_registry_count(b); i++) {
        const struct rule_entry *r = rule_registry_at(b, i);
        uint64_t *v = exposition_row_add(&t, r->id);
        for (size_t k = 0; k < array_len(counters); k++)
            v[k] = rule_registry_counter_since_start(b, r, counters[k]);
    }
    exposition_table_put(out, &t);
}

static void actions_put(struct text *out, const struct rule_registry *b)
{
    static const struct exposition_column columns[] = {
        {"covey_action_connected", NULL, "1 while the server of the action takes messages."},
        {"covey_action_waiting_messages", NULL, "Messages that wait on disk for the server."},
        {"covey_action_waiting_bytes", NULL, "Bytes of these."},
        {"covey_action_retried_total", NULL, "Attempts after which a message went on waiting."},
        {"covey_action_messages_total", "success",
         "Messages that wait no longer, by what has become of them."},
        {NULL, "failed", NULL},
        {NULL, "queue_full", NULL},
        {NULL, "store_failed", NULL},
    };
    struct exposition_table t = {.label = "action", .columns = columns, .columns_n = array_len(columns)};
    struct action_status s;
    const char *id;
    json_t *record;
    json_object_foreach ((json_t *)(uintptr_t)rule_registry_actions(b), id, record) {
        if (!action_manager_status_get(rule_registry_action_manager(b), id, &s))
            continue;
        const uint64_t v[] = {s.is_running && s.run.state == CONNECTOR_CONNECTED,
                              s.messages,
                              s.bytes,
                              s.counts[ACTION_RETRIED],
                              s.counts[ACTION_SUCCESS],
                              s.counts[ACTION_FAILED],
                              s.counts[ACTION_QUEUE_FULL],
                              s.counts[ACTION_STORE_FAILED]};
        memcpy(exposition_row_add(&t, id), v, sizeof v);
    }
    exposition_table_put(out, &t);
}

void rules_metrics_put(struct text *out, struct admin_env *env)
{
    rules_put(out, env->conf.rule_registry);
    actions_put(out, env->conf.rule_registry);
}
