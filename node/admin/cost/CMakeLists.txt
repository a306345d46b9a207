covey_module(NAME node_admin_cost SOURCES
  census.c
  login.c
  mounts.c
  rows.c
  state.c
  strangers.c
  topics.c)
