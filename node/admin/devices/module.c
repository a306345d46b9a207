/* SPDX-License-Identifier: Apache-2.0 */
/* The modules of the users and ACL entries of devices, and of the switches that put them in force. */
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_devices[], api_routes_device_rules[], api_routes_switches[];
extern const struct command commands_acl[], commands_devices[];

/* ---- the ACL ---- */

static const struct ctl_listing acl_listings[] = {
    {CTL_COMMAND("acl", "list", "node from line refused entry"), .flags = LISTING_ON_REQUEST},
    {0},
};

const struct admin_module acl_module = {
    .commands = {commands_acl},
    .help_groups = {[HELP_ACCESS] = "acl"},
    .listings = acl_listings,
};

/* ---- users ---- */

static const struct ctl_listing user_listings[] = {
    {CTL_PAGES("devices", "list", "/authentication/password_based:built_in_database/users",
               "user_id is_superuser"),
     .argument = "like_user_id", .flags = LISTING_ON_REQUEST},
    {0},
};

static void switch_filter(json_t *query, const char *const *words, size_t n)
{
    (void)n;
    ctl_parameter_add(query, "shut_out_by", words[2]);
}

static void user_filter(json_t *query, const char *const *words, size_t n)
{
    (void)n;
    ctl_parameter_add(query, "conn_state", "connected");
    ctl_parameter_add(query, "username", words[2]);
}

static const struct ctl_question user_questions[] = {
    {.group = "devices",
     .verb = "switch",
     .words_min = 4,
     .path = "/clients",
     .field = "clientid",
     .filter_add = switch_filter,
     .effect = "This changes which clients all nodes admit, or what clients may do.",
     .counted = "Connected clients that are shut out while it is on"},
    {.group = "devices",
     .verb = "del",
     .words_min = 3,
     .path = "/clients",
     .field = "clientid",
     .filter_add = user_filter,
     .effect = "This deletes the user and disconnects its clients, on all nodes.",
     .counted = "Connected clients of this user"},
    {0},
};

const struct admin_module users_module = {
    .routes = {api_routes_devices, api_routes_device_rules, api_routes_switches},
    .commands = {commands_devices},
    .help_groups = {[HELP_ACCESS] = "devices"},
    .listings = user_listings,
    .questions = user_questions,
};
