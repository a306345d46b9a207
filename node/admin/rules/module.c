/* SPDX-License-Identifier: Apache-2.0 */
/* The module of rules, with their connectors, actions and sources. */
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"
#include "node/admin/rules/action_alarms.h"
#include "node/admin/rules/rule_health.h"
#include "node/admin/rules/rule_registry.h"

extern const struct api_route api_routes_rules[], api_routes_resources[], api_routes_rule_editor[];
extern const struct command commands_rules[];

#define CTL_RULE_COLUMNS "id node state matched passed failed.exception actions.success actions.failed sql"

static const struct ctl_listing rule_listings[] = {
    {CTL_COMMAND("rules", "list", CTL_RULE_COLUMNS)},
    {CTL_COMMAND("rules", "show", CTL_RULE_COLUMNS), .flags = LISTING_ONE_ON_REQUEST},
    {CTL_COMMAND("rules", "actions", "id node state queuing success failed retried dropped why")},
    {CTL_COMMAND("rules", "sources", "id node state received why")},
    {0},
};

static void rules_tick(struct admin_env *env, uint64_t wall_ms)
{
    action_alarms_check(&env->alarms, env->conf.rule_registry, wall_ms);
    rule_registry_listeners_expire(env->conf.rule_registry);
    rule_health_log(env->conf.rule_registry, env->conf.log, mono_ms());
}

static void rules_on_alarm(struct admin_env *env, const struct alarm *m)
{
    rule_registry_on_alarm(env->conf.rule_registry, m);
}

const struct admin_module rules_module = {
    .routes = {api_routes_rules, api_routes_resources, api_routes_rule_editor},
    .commands = {commands_rules},
    .help_groups = {[HELP_INTEGRATION] = "rules"},
    .listings = rule_listings,
    .alarms = {action_alarms},
    .tick = rules_tick,
    .on_alarm = rules_on_alarm,
};
