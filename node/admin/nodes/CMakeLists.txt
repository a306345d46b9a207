covey_module(NAME node_admin_nodes SOURCES
  access_copy.c
  access_wait.c
  api_join_token.c
  api_node_control.c
  api_rebalance.c
  clock_alarms.c
  cluster_text.c
  command_cluster.c
  command_enroll.c
  command_join.c
  command_node_control.c
  command_share.c
  enroll_plan.c
  module.c
  node_control.c
  quorum.c
  rebalance.c
  single_points.c
  stop_permit.c
  zones.c
  DEPS node_bridge node_backup)
