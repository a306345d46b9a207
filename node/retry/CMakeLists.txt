covey_library(NAME node_retry SOURCES
  mqtt_failure.c
  suspicion.c
  throttle.c
  DEPS proto_mqtt)
