/* SPDX-License-Identifier: Apache-2.0 */
/* The modules that show the node itself: its status, statistics, health, load and timeline. */
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_nodes[], api_routes_stats[], api_routes_alarms[],
    api_routes_health[], api_routes_timeline[];
extern const struct command commands_node[], commands_alarms[], commands_overload[];

/* ---- status ---- */

static const struct ctl_listing node_listings[] = {
    {CTL_ARRAY("storage", "damage", "/storage/damage",
               "node table kind subject found_at in_store restricts_access"),
     .flags = LISTING_ON_REQUEST},
    {CTL_COMMAND("status", NULL, "node version state"), .flags = LISTING_ON_REQUEST},
    {CTL_COMMAND("broker", NULL, "node version uptime datetime"), .flags = LISTING_ON_REQUEST},
    {CTL_COMMAND("log", "level", "node level"), .flags = LISTING_ON_REQUEST},
    {CTL_COMMAND("log", "handlers", "node id level destination status lost"),
     .flags = LISTING_ON_REQUEST | LISTING_WITH_ARGUMENT},
    {CTL_FIGURES("broker", "stats", "/stats")},
    {CTL_FIGURES("broker", "metrics", "/metrics")},
    {CTL_FIGURES("vm", NULL, NULL)},
    {CTL_FIGURES("vm", "memory", NULL)},
    {CTL_FIGURES("vm", "heap", NULL)},
    {CTL_FIGURES("memory", NULL, NULL)},
    {CTL_FIGURES("storage", NULL, NULL)},
    {0},
};

const struct admin_module node_module = {
    .routes = {api_routes_nodes},
    .commands = {commands_node},
    .help_groups =
        {[HELP_HEALTH] = "status ping", [HELP_CONFIGURATION] = "log pem_cache", [HELP_DATA] = "storage"},
    .listings = node_listings,
};

/* ---- statistics, and the samples of the dashboard's charts ---- */

const struct admin_module stats_module = {
    .routes = {api_routes_stats},
};

/* ---- health and alarms ---- */

#define CTL_ALARM_COLUMNS "name node activate_at message"

static const struct ctl_listing alarm_listings[] = {
    {CTL_PAGES("alarms", NULL, "/alarms", CTL_ALARM_COLUMNS)},
    {CTL_PAGES("alarms", "list", "/alarms", CTL_ALARM_COLUMNS)},
    {CTL_PAGES("alarms", "history", "/alarms", "name node activate_at deactivate_at message"),
     .fixed = "activated=false"},
    {0},
};

const struct admin_module health_module = {
    .routes = {api_routes_alarms, api_routes_health},
    .commands = {commands_alarms},
    .help_groups = {[HELP_HEALTH] = "alarms health"},
    .listings = alarm_listings,
};

/* ---- overload protection ---- */

#define CTL_WORKER_COLUMNS "node enable worker level lag_ms memory since"

static const struct ctl_listing overload_listings[] = {
    {CTL_COMMAND("olp", NULL, CTL_WORKER_COLUMNS), .flags = LISTING_ON_REQUEST},
    {CTL_COMMAND("olp", "status", CTL_WORKER_COLUMNS), .flags = LISTING_ON_REQUEST},
    {0},
};

const struct admin_module overload_module = {
    .commands = {commands_overload},
    .listings = overload_listings,
};

/* ---- the timeline ---- */

const struct admin_module timeline_module = {
    .routes = {api_routes_timeline},
};
