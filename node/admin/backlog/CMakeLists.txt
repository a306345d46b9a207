covey_module(NAME node_admin_backlog SOURCES
  backlogs.c
  command_backlog.c
  settings.c)
