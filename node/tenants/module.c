/* SPDX-License-Identifier: Apache-2.0 */
/* The module that shows tenants to operators. */
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_tenants[];
extern const struct command commands_tenants[];

#define CTL_TENANT_COLUMNS "tenant connections sessions subscriptions mqueue_len mqueue_bytes"

static const struct ctl_listing tenant_listings[] = {
    {CTL_PAGES("tenants", "list", "/tenants", CTL_TENANT_COLUMNS), .flags = LISTING_ALWAYS},
    {CTL_ARRAY("tenants", "show", "/tenants/{}", CTL_TENANT_COLUMNS), .flags = LISTING_ONE_ON_REQUEST},
    {0},
};

static void tenant_filter(json_t *query, const char *const *words, size_t n)
{
    (void)n;
    ctl_parameter_add(query, "conn_state", "connected");
    ctl_parameter_add(query, "tenant", words[2]);
}

static const struct ctl_question tenant_questions[] = {
    {.group = "tenants",
     .verb = "kick",
     .words_min = 3,
     .path = "/clients",
     .field = "clientid",
     .filter_add = tenant_filter,
     .effect = "This disconnects every client of the tenant, on all nodes.",
     .counted = "Connected clients"},
    {0},
};

const struct admin_module tenants_module = {
    .routes = {api_routes_tenants},
    .commands = {commands_tenants},
    .help_groups = {[HELP_CLIENTS] = "tenants"},
    .listings = tenant_listings,
    .questions = tenant_questions,
};
