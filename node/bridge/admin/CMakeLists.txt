covey_module(NAME node_bridge_admin SOURCES
  api_bridges.c
  bridges.c
  bridges_cluster.c
  command_bridges.c
  module.c
  DEPS node_rules_admin)
