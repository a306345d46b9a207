covey_library(NAME node_tables SOURCES
  buckets.c
  exchange.c
  identity.c
  json_fields.c
  legacy.c
  peer.c
  startup.c
  tables.c
  DEPS proto_base
  LIBS PkgConfig::JANSSON)
