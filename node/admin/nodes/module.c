/* SPDX-License-Identifier: Apache-2.0 */
/* The modules of the cluster's members: joins, drains, rebalancing, and the alarms about other nodes. */
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_node_control[], api_routes_rebalance[], api_routes_join_token[];
extern const struct command commands_cluster[], commands_node_control[];

static const struct ctl_listing cluster_listings[] = {
    {CTL_FIGURES("cluster", "metrics", NULL)},
    {0},
};

const struct admin_module cluster_module = {
    .routes = {api_routes_node_control, api_routes_rebalance},
    .commands = {commands_cluster, commands_node_control},
    .help_groups = {[HELP_CLUSTER] = "cluster"},
    .listings = cluster_listings,
};

const struct admin_module join_token_module = {
    .routes = {api_routes_join_token},
};
