covey_module(NAME node_admin_api SOURCES
  api_alarms.c
  api_backlog.c
  job_rows.c
  api_banned.c
  api_clients.c
  api_configs.c
  api_delayed.c
  api_groups.c
  api_keys.c
  api_listeners.c
  api_login.c
  api_nodes.c
  api_publish.c
  api_queue.c
  api_refused.c
  api_retained.c
  api_stats.c
  api_subs.c
  api_topic_rules.c
  api_trace.c
  api_users.c
  api_watch.c
  api_why.c
  columns.c
  message.c
  subject.c
  DEPS node_admin_nodes node_admin_backlog node_why node_change)
