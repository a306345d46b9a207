# Debian's libjq has no file for pkg-config.
find_path(JQ_INCLUDE jq.h REQUIRED)
find_library(JQ_LIBRARY jq REQUIRED)
covey_library(NAME node_rules_host SOURCES
  host.c
  jq_client.c
  jq_process.c
  zone.c
  zone_files.c
  DEPS node_rules_sql proto_base
  LIBS ${JQ_LIBRARY} ${CMAKE_DL_LIBS})
target_include_directories(node_rules_host SYSTEM PRIVATE ${JQ_INCLUDE})
