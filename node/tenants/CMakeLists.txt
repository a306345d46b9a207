covey_module(NAME node_tenants SOURCES
  api_tenants.c
  command_tenants.c
  module.c
  DEPS node_limits_admin)
