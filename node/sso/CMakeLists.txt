covey_module(NAME node_sso SOURCES
  api_sso.c
  module.c
  oidc_flow.c
  proxy_login.c
  DEPS node_admin_api)
