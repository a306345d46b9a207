covey_library(NAME node_bridge SOURCES
  bridge.c
  bridge_manager.c
  conf.c
  echo_filter.c
  relay.c
  relay_flight.c
  relay_sync.c
  retained_log.c
  server_list.c
  DEPS node_libcurl node_rules_connectors node_schema node_core node_kit storage proto_mqtt proto_topic proto_base
  LIBS PkgConfig::JANSSON PkgConfig::SODIUM Threads::Threads)
