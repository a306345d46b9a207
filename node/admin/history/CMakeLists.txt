covey_module(NAME node_admin_history SOURCES
  api_histories.c
  api_messages.c
  change.c
  command_history.c
  module.c
  rows.c
  task.c
  DEPS node_admin_api)
