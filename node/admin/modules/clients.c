/* SPDX-License-Identifier: Apache-2.0 */
/* The modules of clients, their subscriptions, and bans. */
#include "node/admin/backlog/backlogs.h"
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

#include <stdlib.h>

extern const struct setting_section shared_groups_section;
extern const struct api_route api_routes_clients[], api_routes_subs[], api_routes_groups[],
    api_routes_backlog[], api_routes_banned[];
extern const struct command commands_clients[], commands_topics[], commands_shared_groups[], commands_bans[];

/* ---- clients and sessions ---- */

#define CTL_CLIENT_COLUMNS \
    "clientid username connected ip_address node recv_msg_rate send_msg_rate mqueue_len"
#define CTL_SESSION_COLUMNS \
    "clientid connected node subscriptions_cnt mqueue_len mqueue_bytes mqueue_dropped expiry_interval"
#define SESSION_FIELDS                                                                                \
    "created_at expiry_interval subscriptions_cnt mqueue_len mqueue_max mqueue_bytes mqueue_dropped " \
    "inflight_cnt "                                                                                   \
    "awaiting_rel_cnt"
#define PRESENCE_FIELDS "clientid connected connected_at disconnected_at node session_node username "
#define CLIENT_FIELDS                                                                    \
    PRESENCE_FIELDS                                                                      \
    "is_superuser ip_address port listener mountpoint client_attrs proto_ver keepalive " \
    "clean_start " SESSION_FIELDS " recv_msg_rate send_msg_rate recv_pkt recv_oct send_pkt send_oct"

static const struct ctl_listing client_listings[] = {
    {CTL_PAGES("clients", "list", "/clients", CTL_CLIENT_COLUMNS)},
    {CTL_PAGES("clients", "show", "/clients", CTL_CLIENT_COLUMNS), .fields = CLIENT_FIELDS,
     .argument = "clientid", .flags = LISTING_OF_ONE},
    {CTL_PAGES("clients", "refused", "/refused_clients", "at clientid count node reason"), .newest_by = "at",
     .flags = LISTING_ALWAYS},
    {CTL_PAGES("sessions", "list", "/clients", CTL_SESSION_COLUMNS)},
    {CTL_PAGES("sessions", "show", "/clients", CTL_SESSION_COLUMNS), .fields = PRESENCE_FIELDS SESSION_FIELDS,
     .argument = "clientid", .flags = LISTING_OF_ONE},
    {0},
};

const struct admin_module clients_module = {
    .routes = {api_routes_clients},
    .commands = {commands_clients},
    .help_groups = {[HELP_CLIENTS] = "clients sessions"},
    .listings = client_listings,
};

/* ---- subscriptions ---- */

#define CTL_SUBSCRIPTION_COLUMNS "clientid topic qos nl rh rap node"

static const struct ctl_listing subscription_listings[] = {
    {CTL_PAGES("subscriptions", "list", "/subscriptions", CTL_SUBSCRIPTION_COLUMNS)},
    {CTL_ARRAY("subscriptions", "show", "/clients/{}/subscriptions", CTL_SUBSCRIPTION_COLUMNS),
     .flags = LISTING_ON_REQUEST},
    {CTL_PAGES("topics", "list", "/topics", "topic node")},
    {CTL_PAGES("topics", "show", "/topics", "topic node"), .argument = "topic",
     .flags = LISTING_ONE_ON_REQUEST},
    {CTL_PAGES("routes", "list", "/topics", "topic node")},
    {CTL_PAGES("routes", "show", "/topics", "topic node"), .argument = "topic",
     .flags = LISTING_ONE_ON_REQUEST},
    {CTL_COMMAND("exclusive", "list", "topic clientid node")},
    {0},
};

const struct admin_module subscriptions_module = {
    .routes = {api_routes_subs},
    .commands = {commands_topics},
    .help_groups = {[HELP_CLIENTS] = "subscriptions exclusive", [HELP_MESSAGES] = "topics routes"},
    .listings = subscription_listings,
};

/* ---- shared subscriptions ---- */

static const struct ctl_listing group_listings[] = {
    {CTL_PAGES("shared_groups", "list", "/shared_groups",
               "topic members connected backlog inflight oldest_age dead_letters received_rate done_rate"),
     .flags = LISTING_ALWAYS},
    {CTL_ARRAY("shared_groups", "members", "/shared_groups/{}/members",
               "clientid deliveries inflight stalled"),
     .flags = LISTING_ALWAYS},
    {CTL_ARRAY("shared_groups", "peek", "/shared_groups/{}/backlog",
               "publish_at topic qos inflight payload_size attempts id"),
     .flags = LISTING_ALWAYS},
    {CTL_ARRAY("dead_letters", "list", "/shared_groups/{}/dead_letters",
               "id publish_at topic reason attempts payload_size"),
     .flags = LISTING_ALWAYS},
    {0},
};

const struct admin_module shared_groups_module = {
    .sections = {&shared_groups_section},
    .routes = {api_routes_groups, api_routes_backlog},
    .commands = {commands_shared_groups},
    .help_groups = {[HELP_MESSAGES] = "shared_groups dead_letters"},
    .listings = group_listings,
    .alarms = {backlog_alarms},
    .tick = backlogs_alarms_check,
    .metrics_put = backlogs_metrics_put,
};

/* ---- bans ---- */

static const struct ctl_listing ban_listings[] = {
    {CTL_PAGES("ban", "list", "/banned", "as who by at until reason")},
    {0},
};

const struct admin_module bans_module = {
    .routes = {api_routes_banned},
    .commands = {commands_bans},
    .help_groups = {[HELP_ACCESS] = "ban"},
    .listings = ban_listings,
};
