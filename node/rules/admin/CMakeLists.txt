covey_module(NAME node_rules_admin SOURCES
  action_alarms.c
  api_resources.c
  api_rule_editor.c
  api_rules.c
  command_rules.c
  key_check.c
  metrics_rules.c
  module.c
  own_keys.c
  records.c
  resource_calls.c
  resource_check.c
  resource_json.c
  rule_health.c
  rule_listeners.c
  rule_registry.c
  rule_test.c
  rules_env.c
  DEPS node_rules_editor node_rules_host)
