/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/routes.h"

const struct api_route *const api_tables[] = {
    api_routes_login,          api_routes_users,
    api_routes_logins,         api_routes_keys,
    api_routes_nodes,          api_routes_node_control,
    api_routes_rebalance,      api_routes_stats,
    api_routes_clients,        api_routes_subs,
    api_routes_retained,       api_routes_listeners,
    api_routes_publish,        api_routes_alarms,
    api_routes_banned,         api_routes_configs,
    api_routes_delayed,        api_routes_topic_rules,
    api_routes_watch,          api_routes_trace,
    api_routes_groups,         api_routes_why,
    api_routes_rules,          api_routes_resources,
    api_routes_rule_editor,    api_routes_plugins,
    api_routes_devices,        api_routes_device_rules,
    api_routes_bridges,        api_routes_switches,
    api_routes_settings,       api_routes_drift,
    api_routes_timeline,       api_routes_backups,
    api_routes_refused,        api_routes_queue,
    api_routes_limits,         api_routes_health,
    api_routes_topic_messages, api_routes_topic_tree,
    api_routes_backlog,        api_routes_sso,
    api_routes_built_in,       api_routes_user_sources,
    api_routes_join_token,     NULL,
};
