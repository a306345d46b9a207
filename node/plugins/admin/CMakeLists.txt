covey_module(NAME node_plugins_admin SOURCES
  api_built_in.c
  api_plugins.c
  command_plugins.c
  module.c
  plugin_row.c
  watch_plugins.c
  DEPS node_bridge node_rules_admin node_plugins_supervisor)
