covey_library(NAME node_plugins_mosquitto SOURCES
  api.c
  api_2_1.c
  callbacks.c
  clients.c
  control.c
  library.c
  output.c
  process.c
  props.c
  requests.c
  topics.c
  DEPS node_plugins_hooks proto_base
  LIBS OpenSSL::Crypto Threads::Threads ${CMAKE_DL_LIBS})
