covey_module(NAME node_admin_settings SOURCES
  api_settings.c
  command_settings.c
  cost_count.c
  drift.c
  list_text.c
  listener_certificate.c
  module.c
  section_cost.c
  setting_binding.c
  setting_change.c
  setting_cost.c
  setting_file.c
  setting_import.c
  setting_sort.c
  setting_status.c
  setting_table.c
  setting_try.c
  DEPS node_admin_cost)
