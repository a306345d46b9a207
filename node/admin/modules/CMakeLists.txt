covey_module(NAME node_admin_modules SOURCES
  access.c
  api_commands.c
  clients.c
  configuration.c
  diagnose.c
  key_file.c
  messages.c
  monitoring.c
  DEPS node_admin_api)
