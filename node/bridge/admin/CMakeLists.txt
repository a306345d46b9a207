covey_module(NAME node_bridge_admin SOURCES
  api_bridges.c
  bridge_calls.c
  bridges.c
  bridges_cluster.c
  command_bridges.c
  module.c
  setting_former.c
  settings.c
  DEPS node_bridge node_rules_admin node_admin_settings)
