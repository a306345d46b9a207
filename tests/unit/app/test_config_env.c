/* SPDX-License-Identifier: Apache-2.0 */
/* Values that come as variables of the environment. */
#include "tests/unit/app/config_fixture.h"

static void environment_overrides_the_file(void **state)
{
    static const char *const env[] = {"HOME=/u",
                                      "COVEY_MQTT__MAX_INFLIGHT=64",
                                      "COVEY_NODE__NAME=two@h",
                                      "COVEY_LISTENERS__TCP__DEFAULT__BIND=127.0.0.1:19200",
                                      "COVEY_LISTENERS__TCP__INSIDE__BIND=127.0.0.1:19201",
                                      "COVEY_LISTENERS__WS__MORE__BIND=127.0.0.1:19202",
                                      "COVEY_LISTENERS__WSS__DEFAULT__SSL_OPTIONS__VERSIONS=[tlsv1.3]",
                                      "COVEY_LISTENERS__WSS__DEFAULT__ENABLE=false",
                                      "COVEY_CONFIG=/etc/covey/covey.yaml",
                                      "COVEY_TEST_NODE=ok",
                                      "OTHER=1",
                                      NULL};
    struct fixture f;
    (void)state;
    fixture_load(&f, "mqtt:\n  max_inflight: 5\nlisteners:\n  tcp:\n    Inside:\n      bind: 19299\n", env);
    assert_string_equal(f.said, "");
    assert_int_equal(f.conf->mqtt.max_inflight, 64);
    assert_string_equal(f.conf->node.name, "two@h");
    assert_string_equal(f.conf->listeners[0].bind_text, "127.0.0.1:19200");
    assert_string_equal(f.conf->listeners[5].id, "tcp:Inside");
    assert_string_equal(f.conf->listeners[5].bind_text, "127.0.0.1:19201");
    assert_string_equal(f.conf->listeners[6].id, "ws:more");
    const struct config_item *item = config_item_find(f.conf, "mqtt.max_inflight");
    assert_int_equal(item->origin, CONFIG_FROM_ENV);
    assert_string_equal(item->where, "COVEY_MQTT__MAX_INFLIGHT");
    assert_string_equal(item->given, "64");
    fixture_drop(&f);
}

static void environment_errors_name_the_variable(void **state)
{
    (void)state;
    ENV_SAYS("COVEY_NODE__DATA_DIR: node.data_dir: \"~/covey\": ~ stands for no folder here, write the whole "
             "path\n",
             "COVEY_NODE__DATA_DIR=~/covey");
    ENV_SAYS("COVEY_MQTT__MAX_INFLIGHT: mqtt.max_inflight: \"\" is not a number from 1 to 65535\n",
             "COVEY_MQTT__MAX_INFLIGHT=");
    ENV_SAYS(
        "COVEY_MQTT__MAX_INFLGHT: mqtt.max_inflght: unknown key; did you mean COVEY_MQTT__MAX_INFLIGHT?\n",
        "COVEY_MQTT__MAX_INFLGHT=1");
    ENV_SAYS("COVEY_LOG_LEVEL: log_level: unknown key; did you mean COVEY_LOG__LEVEL?\n",
             "COVEY_LOG_LEVEL=info");
    ENV_SAYS("EMQX_NODE__NAME: warning: is not read: variables of Covey begin with COVEY_\n",
             "EMQX_NODE__NAME=a@b", "EMQX_NODE__COOKIE=x");
    ENV_SAYS("covey_node__name: warning: is not read: variables of Covey begin with COVEY_\n",
             "covey_node__name=a@b");
    ENV_SAYS("COVEY_HOME: home: unknown key; \"covey config keys\" lists those there are\n", "COVEY_HOME=/x");
    ENV_SAYS("COVEY_NODE__NAME: node.name: \"a\\xff\" is not a text of 1 to 128 characters\n",
             "COVEY_NODE__NAME=a\xff");
}

/* As `docker run --env-file` hands them on, and as YAML writes lists. */
static void quotes_around_values_are_no_part_of_them(void **state)
{
    static const char *const env[] = {"HOME=/u",
                                      "COVEY_NODE__DATA_DIR=\"/data\" \r",
                                      "COVEY_CLUSTER__NAME=' plant'",
                                      "COVEY_AUTHENTICATION__JWT__VERIFY_CLAIMS=[\"aud=covey\", 'iss=a b']",
                                      "COVEY_REWRITE__RULES=publish a \"^a\" \"b\"",
                                      NULL};
    static const struct {
        const char *path, *text;
    } want[] = {{"node.data_dir", "/data"},
                {"cluster.name", " plant"},
                {"authentication.jwt.verify_claims", "[aud=covey, iss=a b]"},
                {"rewrite.rules", "publish a \"^a\" \"b\""}};
    struct fixture f;
    (void)state;
    fixture_load(&f, "mqtt: {}\n", env);
    assert_string_equal(f.said, "");
    for (size_t i = 0; i < sizeof want / sizeof *want; i++)
        assert_string_equal(config_item_find(f.conf, want[i].path)->text, want[i].text);
    fixture_drop(&f);
}

/* Kubernetes sets these for a service named covey, and for one named covey-cluster. */
static void service_variables_are_not_ours(void **state)
{
    (void)state;
    ENV_SAYS("", "COVEY_SERVICE_HOST=10.0.0.1", "COVEY_SERVICE_PORT=1883", "COVEY_SERVICE_PORT_MQTT=1883",
             "COVEY_PORT=tcp://10.0.0.1:1883", "COVEY_PORT_1883_TCP=tcp://10.0.0.1:1883",
             "COVEY_PORT_1883_TCP_ADDR=10.0.0.1", "COVEY_PORT_1883_TCP_PORT=1883",
             "COVEY_PORT_1883_TCP_PROTO=tcp", "COVEY_CLUSTER_SERVICE_HOST=10.0.0.2");
}

/* With the package installed, a second node on the machine reads the first one's file. */
static void places_of_the_default_file_are_of_its_node(void **state)
{
    static const char yaml[] = "node: {data_dir: /var/lib/covey, ctl_socket: /run/ctl, pid_file: /run/pid}\n"
                               "log: {file: /var/log/covey.log}\n";
    static const char *const env[] = {"COVEY_NODE__DATA_DIR=/two", "COVEY_LOG__FILE=/mine.log", NULL};
    (void)state;
    for (int i = 0; i < 3; i++) {
        struct config_report report;
        struct config_source source = {.file = "/etc/covey/covey.yaml",
                                       .text = yaml,
                                       .text_n = sizeof yaml - 1,
                                       .env = i == 1 ? NULL : env,
                                       .is_default_file = i < 2};
        config_report_init(&report);
        struct config *conf = config_load(&source, &report);
        assert_non_null(conf);
        assert_string_equal(conf->node.pid_file, i == 0 ? "/two/covey.pid" : "/run/pid");
        assert_string_equal(conf->node.ctl_socket, i == 0 ? "/two/ctl.sock" : "/run/ctl");
        assert_string_equal(conf->log.file, i == 1 ? "/var/log/covey.log" : "/mine.log");
        config_free(conf);
        config_report_fini(&report);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(environment_overrides_the_file),
        cmocka_unit_test(environment_errors_name_the_variable),
        cmocka_unit_test(quotes_around_values_are_no_part_of_them),
        cmocka_unit_test(service_variables_are_not_ours),
        cmocka_unit_test(places_of_the_default_file_are_of_its_node),
    };
    modules_set(covey_modules);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
