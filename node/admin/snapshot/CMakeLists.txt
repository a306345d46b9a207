covey_module(NAME node_admin_snapshot SOURCES
  journal_file.c
  module.c
  snapshot.c
  DEPS node_rules_admin)
