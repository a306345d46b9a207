/* SPDX-License-Identifier: Apache-2.0 */
/* The modules that show what happens to clients and messages: topic metrics with slow subscribers, traces,
 * and "why" with refused clients and queues. */
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"
#include "node/admin/tracing.h"

extern const struct api_route api_routes_watch[], api_routes_trace[], api_routes_why[], api_routes_refused[],
    api_routes_queue[];
extern const struct command commands_watch[], commands_trace[], commands_why[];

static const struct ctl_listing topic_metrics_listings[] = {
    {CTL_PAGES("slow_subs", "list", "/slow_subscriptions", "timespan clientid topic node last_update_time")},
    {CTL_ARRAY("topic_metrics", "list", "/mqtt/topic_metrics",
               "topic metrics/messages.in.count metrics/messages.out.count metrics/messages.dropped.count "
               "create_time")},
    {0},
};

const struct admin_module topic_metrics_module = {
    .routes = {api_routes_watch},
    .commands = {commands_watch},
    .help_groups = {[HELP_CLIENTS] = "slow_subs", [HELP_MESSAGES] = "topic_metrics"},
    .listings = topic_metrics_listings,
};

static const struct ctl_listing trace_listings[] = {
    {CTL_ARRAY("trace", "list", "/trace", "name type status start_at end_at"), .flags = LISTING_ON_REQUEST},
    {0},
};

static void traces_expire(struct admin_env *env, uint64_t wall_ms)
{
    (void)wall_ms;
    tracing_tick(env);
}

const struct admin_module trace_module = {
    .routes = {api_routes_trace},
    .commands = {commands_trace},
    .help_groups = {[HELP_HEALTH] = "trace"},
    .listings = trace_listings,
    .tick = traces_expire,
};

const struct admin_module why_module = {
    .routes = {api_routes_why, api_routes_refused, api_routes_queue},
    .commands = {commands_why},
    .help_groups = {[HELP_HEALTH] = "why"},
};
