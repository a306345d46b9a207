covey_library(NAME node_import
  SOURCES
    emqx.c
    emqx_acl.c
    emqx_authn.c
    emqx_authz.c
    emqx_compose.c
    emqx_data_export.c
    emqx_env.c
    emqx_exhook.c
    emqx_http.c
    emqx_jwt.c
    emqx_listeners.c
    emqx_mounts.c
    emqx_plugin_http.c
  emqx_plugins.c
    emqx_releases.c
    emqx_rules.c
    emqx_settings.c
    emqx_sources.c
    emqx_users.c
    hocon.c
    hocon_items.c
    import.c
    json_list.c
    listeners.c
    mosquitto.c
    mosquitto_access.c
    mosquitto_bridges.c
    mosquitto_conf.c
    mosquitto_dynsec.c
    mosquitto_go_auth.c
    mosquitto_listeners.c
    sources.c
    terms.c
    write.c
  DEPS node_auth node_kit proto_topic proto_base
  LIBS PkgConfig::SODIUM PkgConfig::JANSSON PkgConfig::YAML)
