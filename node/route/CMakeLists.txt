covey_library(NAME node_route SOURCES
  routes.c
  routes_journal.c
  routes_match.c
  routes_peer.c
  subs.c subs_walk.c
  DEPS node_kit proto_mqtt proto_topic proto_base)
