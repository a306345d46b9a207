covey_library(NAME node_bridge SOURCES
  bridge.c
  bridge_manager.c
  conf.c
  echo_filter.c
  former_topics.c
  password.c
  relay.c
  relay_flight.c
  relay_isolate.c
  relay_progress.c
  relay_retry.c
  relay_sync.c
  retained_log.c
  server_list.c
  suspects.c
  DEPS node_file node_libcurl node_retry node_rules_connectors node_schema node_core node_kit storage proto_mqtt proto_topic proto_base
  LIBS PkgConfig::JANSSON PkgConfig::SODIUM Threads::Threads)
