covey_module(NAME node_tenants SOURCES
  api_tenants.c
  command_tenants.c
  module.c
  record.c
  DEPS node_limits_admin node_admin_settings)
