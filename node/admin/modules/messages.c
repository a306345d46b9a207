/* SPDX-License-Identifier: Apache-2.0 */
/* The modules of published, retained and delayed messages. */
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_retained[], api_routes_publish[], api_routes_topic_rules[],
    api_routes_delayed[];
extern const struct command commands_retainer[], commands_delayed[];

static const struct ctl_listing retained_listings[] = {
    {CTL_PAGES("retainer", "topics", "/mqtt/retainer/messages", "topic qos payload_size publish_at"),
     .argument = "topic"},
    {CTL_COMMAND("retainer", "info", "node count"), .flags = LISTING_ON_REQUEST},
    {0},
};

const struct admin_module messages_module = {
    .routes = {api_routes_retained, api_routes_publish, api_routes_topic_rules},
    .commands = {commands_retainer},
    .help_groups = {[HELP_MESSAGES] = "retainer"},
    .listings = retained_listings,
};

static const struct ctl_listing delayed_listings[] = {
    {CTL_PAGES("delayed", "list", "/mqtt/delayed/messages", "msgid node topic qos payload_size expected_at")},
    {0},
};

const struct admin_module delayed_module = {
    .routes = {api_routes_delayed},
    .commands = {commands_delayed},
    .help_groups = {[HELP_MESSAGES] = "delayed"},
    .listings = delayed_listings,
};
