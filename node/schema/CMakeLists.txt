covey_library(NAME node_schema SOURCES
  change_plan.c
  schema.c
  schema_check.c
  schema_value.c
  section.c
  DEPS proto_base
  LIBS PkgConfig::JANSSON)
