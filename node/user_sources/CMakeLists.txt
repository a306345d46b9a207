covey_module(NAME node_user_sources SOURCES
  api_user_sources.c
  module.c
  settings.c
  source_peers.c)
