/* SPDX-License-Identifier: Apache-2.0 */
/* The section `bridges` of the configuration. */
#include "node/admin/env.h"
#include "node/admin/kit/ask.h"
#include "node/bridge/admin/setting_former.h"
#include "node/bridge/bridge_manager.h"
#include "node/bridge/conf.h"
#include "node/schema/section.h"

static void *bridges_parse(const char *text, struct schema_report *report)
{
    bridge_confs_validate(text, report);
    return NULL;
}

/* A bridge's former topics can change without its value: the node may have missed a change and its undo. */
static void former_topics_hand_over(struct admin_env *env, json_t *records)
{
    if (env->conf.bridges)
        bridge_manager_former_set(env->conf.bridges, setting_former_by_bridge(records));
}

static void former_topics_follow(struct admin_env *env)
{
    if (env->conf.bridges)
        bridge_manager_former_apply(env->conf.bridges);
}

/* ---- costs ---- */

enum { COST_BRIDGE_MESSAGES, COST_BRIDGE_MESSAGES_DELETED, COST_BRIDGE_SESSION_DELETED };
static const struct section_cost bridge_costs[] = {
    [COST_BRIDGE_MESSAGES] = {"bridge_messages", .after = "clients_refused"},
    [COST_BRIDGE_MESSAGES_DELETED] = {"bridge_messages_deleted", .after = "clients_limited"},
    [COST_BRIDGE_SESSION_DELETED] = {"bridge_session_deleted", .after = "group_messages_deleted"},
    {0},
};

static json_t *bridge_cost_text(size_t kind, const char *name, long long n)
{
    if (kind == COST_BRIDGE_MESSAGES)
        return json_sprintf("messages that lose the bridge %s, and are deleted unless it comes back: %lld",
                            name, n);
    if (kind == COST_BRIDGE_MESSAGES_DELETED)
        return json_sprintf("waiting messages that the bridge %s may delete for good: %lld", name, n);
    return json_sprintf("the bridge %s deletes all messages that wait for it at the other broker", name);
}

struct bridge_census {
    const struct section_change *change;
    json_t *counts;
};

static void on_queue_counted(void *arg, const struct bridge_queue_info *q)
{
    const struct bridge_census *census = arg;
    const json_t *before = json_object_getn(census->change->before, (const char *)q->name.p, q->name.n),
                 *after = json_object_getn(census->change->after, (const char *)q->name.p, q->name.n);
    if (bridge_is_enabled(before) && !bridge_is_enabled(after))
        change_cost_add(census->counts, bridge_costs[COST_BRIDGE_MESSAGES].name, q->name, q->messages);
    else if (after && bridge_change_discards(before, after))
        change_cost_add(census->counts, bridge_costs[COST_BRIDGE_MESSAGES_DELETED].name, q->name,
                        q->messages);
}

static void bridge_cost_count(const struct admin_env *env, const struct section_change *change,
                              json_t *counts)
{
    struct bridge_census census = {change, counts};
    const char *name;
    json_t *bridge;
    json_object_foreach (change->after, name, bridge)
        if (bridge_change_discards_remote(json_object_get(change->before, name), bridge))
            change_cost_add(counts, bridge_costs[COST_BRIDGE_SESSION_DELETED].name, bytes_str(name), 1);
    bridge_queues_ask(env->conf.io, env->conf.node, on_queue_counted, &census);
}

const struct setting_section bridges_section = {
    .key = "bridges",
    .meaning = "bridges to other brokers by their names, see docs/guide/bridges.md; empty: none",
    .when = "Name another broker here to share topics with it.",
    .example = "{office: {server: \"192.0.2.20:1883\", out: [\"plant/#\"], in: [\"cmd/#\"]}}",
    .schema = bridge_schema,
    .flags = SETTING_SECRETS | SETTING_PER_NODE,
    .precedes = "rule_engine.rules",
    .parse = bridges_parse,
    .check_files = bridge_confs_passwords_check,
    .count_cost = bridge_cost_count,
    .costs = bridge_costs,
    .cost_text = bridge_cost_text,
    .normalize = bridge_urls_resolve, /* earlier releases take no URL */
    .state_amend = setting_former_add,
    .before_apply = former_topics_hand_over,
    .after_apply = former_topics_follow,
};
