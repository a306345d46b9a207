covey_module(NAME node_damage SOURCES
  api_damage.c
  damage.c
  damage_kind.c
  damage_list.c
  damage_repair.c
  module.c
  scrubber.c
  DEPS node_admin_settings node_users)
