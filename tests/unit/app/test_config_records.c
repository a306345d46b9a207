/* SPDX-License-Identifier: Apache-2.0 */
/* Tests what the configuration says about the keys inside rules, connectors, actions, sources and plugins. */
#include "node/app/config/config_records.h"
#include "node/app/config/config_show.h"
#include "node/plugins/supervisor/conf.h"
#include "node/rules/connectors/connector.h"
#include "node/rules/connectors/keys.h"
#include "tests/unit/app/config_fixture.h"
#include "tests/unit/app/needs.h"

#define CONNECTOR "rule_engine:\n  connectors:\n    http:\n      srv:\n        url: http://127.0.0.1\n"
#define SRV       "rule_engine.connectors.http.srv."

static void start_warns_of_what_a_release_ignored(void **state)
{
    (void)state;
    needs_connector("http");
    SAYS(CONNECTOR "        request_timeout: banana\n        timeout: 5s\n        connect_timeout: 30\n",
         "covey.yaml:6: warning: " SRV
         "request_timeout: ignored: \"banana\" is not a duration from 1ms to 50d\n"
         "covey.yaml:7: warning: " SRV "timeout: ignored: unknown key; did you mean connect_timeout?\n"
         "covey.yaml:8: warning: " SRV
         "connect_timeout: 30 has no unit and counts as 30ms: write that, or 30s\n");
}

static void errors_have_the_line_of_their_key(void **state)
{
    (void)state;
    needs_connector("http");
    needs_connector("mqtt");
    SAYS(CONNECTOR
         "        pool_size: 0\n"
         "      other:\n        enable: on\n        url: ftp://a\n"
         "    htpp: {x: {}}\n"
         "  actions:\n    mqtt:\n      up:\n        connector: srv\n        parameters:\n          qos: 1\n"
         "  rules:\n    r:\n      sql: SELECT * FROM \"t\"\n      actions:\n        - function: console\n    "
         "    - function: republish\n          args:\n            topik: a\n",
         "covey.yaml:24: rule_engine.rules.r.actions[2].args.topik: unknown key; did you mean topic?\n"
         "covey.yaml:6: " SRV "pool_size: \"0\" is not a number from 1 to 64\n"
         "covey.yaml:9: rule_engine.connectors.http.other.url: must begin with http:// or https://\n"
         "covey.yaml:10: rule_engine.connectors.htpp.x.type: unknown type; did you mean http?\n"
         "covey.yaml:15: rule_engine.actions.mqtt.up.parameters.topic: is missing\n");
    SAYS("plugins:\n  mosquitto:\n    a:\n      file: a.so\n      timout: 1s\n"
         "  exhook:\n    b:\n      url: http://a:1\n      ssl:\n        verify: no\n",
         "covey.yaml:5: plugins.mosquitto.a.timout: unknown key; did you mean timeout?\n"
         "covey.yaml:10: plugins.exhook.b.ssl.verify: \"no\" is not one of verify_peer, verify_none\n");
    ENV_SAYS("COVEY_PLUGINS__EXHOOK: plugins.exhook.b.url: is missing\n",
             "COVEY_PLUGINS__EXHOOK={\"b\": {}}");
}

/* A reload reads the file twice with one report, and a full report ends the reading. */
static void warnings_do_not_fill_the_report(void **state)
{
    char yaml[4000] = CONNECTOR;
    struct fixture f;
    (void)state;
    needs_connector("http");
    for (int i = 0; i < CONFIG_NOTES_MAX; i++)
        snprintf(yaml + strlen(yaml), sizeof yaml - strlen(yaml), "        x%d: 1\n", i);
    fixture_load(&f, yaml, NULL);
    assert_non_null(f.conf);
    assert_true(f.report.n < CONFIG_NOTES_MAX / 2);
    assert_non_null(strstr(f.said, "80 more warnings are not shown"));
    fixture_drop(&f);
}

static void plugins_share_the_grammar_of_values(void **state)
{
    struct plugin_confs confs = {0};
    struct schema_report report = {0};
    (void)state;
    needs_exhook();
    assert_true(plugin_confs_add(
        &confs, PLUGIN_EXHOOK,
        "{\"a\": {\"url\": \"http://a:1\", \"request_timeout\": \"10 s\", \"enable\": \"yes\"},"
        " \"b\": {\"url\": \"http://a:1\", \"request_timeout\": 30, \"enable\": \"no\", \"auto_reconnect\": "
        "false}}",
        "", &report));
    assert_true(plugin_confs_add(&confs, PLUGIN_MOSQUITTO,
                                 "{\"c\": {\"file\": \"c.so\", \"timeout\": \"0.5\", \"cache_ttl\": 0}}",
                                 "/p", &report));
    const struct plugin_conf *a = &confs.v[0], *b = &confs.v[1], *c = &confs.v[2];
    assert_true(a->timeout_ms == 10000 && a->is_enabled && a->backoff_ms_max == 30000 && !a->is_fail_open);
    assert_true(b->timeout_ms == 30000 && !b->is_enabled && b->backoff_ms_max == 0);
    assert_true(c->timeout_ms == 500 && c->cache_ms == 0 && c->start_timeout_ms == 10000 && c->is_enabled);
    assert_string_equal(c->file, "/p/c.so");
    plugin_confs_free(&confs);
}

static void expect_explained(const struct config *conf, const char *path, const char *part)
{
    char *text = NULL;
    size_t n;
    FILE *out = open_memstream(&text, &n);
    assert_int_equal(config_explain(conf, path, out), OK);
    fclose(out);
    if (!strstr(text, part) || strstr(text, "hush"))
        fail_msg("%s:\n%s", path, text);
    free(text);
}

static void keys_are_explained(void **state)
{
    struct fixture f;
    (void)state;
    needs_connector("http");
    fixture_load(&f, CONNECTOR "        request_timeout: 3s\n        headers: {a: hush}\n", NULL);
    expect_explained(f.conf, SRV "request_timeout",
                     "  value:        3s\n  comes from:   /etc/x/covey.yaml:6\n  default:      15s\n  "
                     "allowed:      a duration");
    expect_explained(f.conf, SRV "pool_size", "  value:        8\n  comes from:   default\n");
    expect_explained(f.conf, SRV "headers", "  value:        (hidden)\n");
    expect_explained(f.conf, SRV "ssl", SRV "ssl.verify: verify_peer  # ");
    expect_explained(f.conf, "rule_engine.actions.kafka",
                     "rule_engine.actions.kafka.<name>.parameters.topic:  # ");
    expect_explained(f.conf, "rule_engine.connectors",
                     "rule_engine.connectors.<type>.<name>.enable: true  # ");
    expect_explained(f.conf, "plugins.exhook.<name>.url", "  default:      none, it must be given\n");
    assert_int_equal(config_explain(f.conf, SRV "pol_size", stdout), ERR_NOTFOUND);
    assert_int_equal(config_explain(f.conf, "rule_engine.sources.http.a.enable", stdout), ERR_NOTFOUND);
    assert_string_equal(config_record_suggest(SRV "ssl.verfy", f.report.arena), SRV "ssl.verify");
    fixture_drop(&f);
}

static void table_check(struct schema s)
{
    const struct schema_key *key;
    for (size_t i = 0; (key = schema_key_at(&s, i)); i++) {
        char parent[SCHEMA_PATH_MAX];
        const char *dot = strrchr(key->path, '.');
        json_t *def = key->def ? json_string(key->def) : NULL, *value = NULL;
        snprintf(parent, sizeof parent, "%.*s", dot ? (int)(dot - key->path) : 0, key->path);
        assert_ptr_equal(schema_find(&s, key->path), key);
        if (dot && (!schema_find(&s, parent) || schema_find(&s, parent)->type != SCHEMA_SECTION))
            fail_msg("%s is in no section", key->path);
        if (def && schema_value_parse(key, def, &value) != SCHEMA_VALID)
            fail_msg("%s has a bad default", key->path);
        if (!*key->help || (key->type == SCHEMA_CUSTOM && !key->allowed && !(key->flags & SCHEMA_HIDDEN)))
            fail_msg("%s is not described", key->path);
        json_decref(value);
        json_decref(def);
    }
}

static void tables_are_sound(void **state)
{
    const char *type;
    (void)state;
    table_check(plugin_schema(PLUGIN_MOSQUITTO));
    table_check(plugin_schema(PLUGIN_EXHOOK));
    table_check(record_schema(RECORD_RULE, NULL));
    for (int kind = RECORD_CONNECTOR; kind < RECORD_KINDS; kind++)
        for (size_t i = 0; (type = record_type_at((enum record_kind)kind, i)); i++)
            table_check(record_schema((enum record_kind)kind, type));
    for (size_t i = 0; connector_type_at(i); i++) {
        assert_non_null(record_schema(RECORD_CONNECTOR, connector_type_at(i)->name).own);
        assert_non_null(record_schema(RECORD_ACTION, connector_type_at(i)->name).own);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(start_warns_of_what_a_release_ignored),
        cmocka_unit_test(errors_have_the_line_of_their_key),
        cmocka_unit_test(warnings_do_not_fill_the_report),
        cmocka_unit_test(plugins_share_the_grammar_of_values),
        cmocka_unit_test(keys_are_explained),
        cmocka_unit_test(tables_are_sound),
    };
    modules_set(covey_modules);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
