/* SPDX-License-Identifier: Apache-2.0 */
/* The module of rules, with their connectors, actions and sources. */
#include "node/admin/accounts/accounts.h"
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"
#include "node/admin/reload.h"
#include "node/rules/admin/action_alarms.h"
#include "node/rules/admin/key_check.h"
#include "node/rules/admin/metrics_rules.h"
#include "node/rules/admin/rule_health.h"
#include "node/rules/admin/rule_registry.h"
#include "proto/base/check.h"

#include <event2/event.h>

extern const struct api_route api_routes_rules[], api_routes_resources[], api_routes_rule_editor[];
extern const struct command commands_rules[];
extern const struct admin_module rules_module;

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

static void rules_on_reload(struct admin_env *env)
{
    const struct settings *set = node_settings(env->conf.node);
    if (env->reload->is_good)
        rule_registry_config_set(env->conf.rule_registry,
                                 &(struct rule_registry_texts){set->rules, set->connectors, set->actions,
                                                               set->sources, env->conf.settings,
                                                               env->conf.settings_n});
}

static void on_rates(evutil_socket_t fd, short what, void *registry)
{
    (void)fd;
    (void)what;
    rule_registry_sample_rates(registry);
    rule_registry_keys_recheck(registry);
}

static void on_accounts(void *ctx, const struct account_table *t)
{
    rule_registry_stored_set(ctx, t);
}

/* The state is the timer of the rates and of the key files. */
static void *rules_start(struct admin_env *env)
{
    static const struct timeval every = {RATE_INTERVAL_S, 0};
    accounts_watch(env->accounts, on_accounts, env->conf.rule_registry);
    struct event *rates = event_new(env->base, -1, EV_PERSIST, on_rates, env->conf.rule_registry);
    CHECK(rates && event_add(rates, &every) == 0);
    return rates;
}

static void rules_finish(struct admin_env *env)
{
    rule_registry_sources_stop(env->conf.rule_registry); /* the workers still take what has come */
}

static void rules_free(struct admin_env *env)
{
    event_free(module_state(env, &rules_module));
}

const struct admin_module rules_module = {
    .routes = {api_routes_rules, api_routes_resources, api_routes_rule_editor},
    .commands = {commands_rules},
    .help_groups = {[HELP_INTEGRATION] = "rules"},
    .listings = rule_listings,
    .alarms = {action_alarms},
    .tick = rules_tick,
    .on_alarm = rules_on_alarm,
    .on_reload = rules_on_reload,
    .metrics_put = rules_metrics_put,
    .serve = key_check_serve,
    .start = rules_start,
    .finish = rules_finish,
    .free = rules_free,
};
