/* SPDX-License-Identifier: Apache-2.0 */
/* The module that shows tenants to operators. */
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/env.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"
#include "node/core/node.h"

extern const struct api_route api_routes_tenants[];
extern const struct command commands_tenants[];

#define CTL_TENANT_COLUMNS "tenant connections sessions subscriptions mqueue_len mqueue_bytes"

static const struct ctl_listing tenant_listings[] = {
    {CTL_PAGES("tenants", "list", "/tenants", CTL_TENANT_COLUMNS), .flags = LISTING_ALWAYS},
    {CTL_ARRAY("tenants", "show", "/tenants/{}", CTL_TENANT_COLUMNS), .flags = LISTING_ONE_ON_REQUEST},
    {0},
};

enum { ALARM_TENANTS_BYPASSED };
static const struct alarm_help tenant_alarms[] = {
    [ALARM_TENANTS_BYPASSED] =
        {
            "Authentication servers",
            "tenants_bypassed/LISTENER",
            LEVEL_WARNING,
            "A listener without tenants shares a login method with a listener that has tenants, or admits "
            "anonymous clients from other machines. Only the ACL keeps its clients from the topics of all "
            "tenants.",
            "Give the listener logins of its own, by its keys authentication and password_file, or name "
            "tenant in its client_attrs.",
        },
    {0},
};

static void tenants_tick(struct admin_env *env, uint64_t wall_ms)
{
    const struct settings *node = node_settings(env->conf.node);
    for (uint32_t i = 0; i < node->listeners_n; i++) {
        const struct settings *l = &node->listeners[i];
        if (l->bypassed_listener)
            alarm_on(&env->alarms, wall_ms, &tenant_alarms[ALARM_TENANTS_BYPASSED], l->listener,
                     "Users of the listener %s can log in at %s without their tenant", l->bypassed_listener,
                     l->listener);
    }
}

const struct admin_module tenants_module = {
    .alarms = {tenant_alarms},
    .tick = tenants_tick,
    .routes = {api_routes_tenants},
    .commands = {commands_tenants},
    .help_groups = {[HELP_CLIENTS] = "tenants"},
    .listings = tenant_listings,
};
