covey_library(NAME node_rules_connectors SOURCES
  action_manager.c
  action_record.c
  batch.c
  condvar.c
  health_checker.c
  keys.c
  mqtt/mqtt_client.c
  mqtt/mqtt_filters.c
  mqtt/mqtt_packets.c
  outcomes.c
  poison.c
  ready_set.c
  record_option.c
  renewal.c
  retarget.c
  sender.c
  sender_status.c
  source_manager.c
  statement.c
  stored_queue.c
  types.c
  window.c
  DEPS node_outbound node_libcurl proto_mqtt proto_topic node_retry node_rules_engine node_schema node_core storage proto_base
  LIBS PkgConfig::JANSSON OpenSSL::SSL Threads::Threads ${CMAKE_DL_LIBS})

# Adds the sources of a connector type if its build switch is on (cmake/CoveyFeatures.cmake), and tells types.c.
function(connector_type name)
  string(TOUPPER ${name} feature)
  set(address NULL)
  if(COVEY_HAS_${feature})
    target_sources(node_rules_connectors PRIVATE ${ARGN})
    set_property(SOURCE ${ARGN} PROPERTY SKIP_UNITY_BUILD_INCLUSION ON) # covey-minimal links without them
    set(address &connector_${name})
  endif()
  set_property(SOURCE types.c APPEND PROPERTY COMPILE_DEFINITIONS TYPE_${feature}=${address})
  set_property(GLOBAL APPEND PROPERTY COVEY_CONNECTOR_TYPES TYPE_${feature})
endfunction()
connector_type(http http.c http_action.c)
connector_type(influxdb influxdb.c influx_line.c influx_refusal.c)
connector_type(kafka kafka.c)
connector_type(mqtt mqtt/mqtt.c mqtt/mqtt_source.c)
connector_type(mysql mysql.c mysql_batch.c)
connector_type(pgsql pgsql.c)
connector_type(redis redis.c)

if(NOT COVEY_HAS_MQTT)
  target_sources(node_rules_connectors PRIVATE mqtt/mqtt_source_none.c)
endif()
set_property(SOURCE kafka.c PROPERTY COMPILE_DEFINITIONS SONAME_KAFKA="${RDKAFKA_SONAME}")
