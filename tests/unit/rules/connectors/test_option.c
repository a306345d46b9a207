/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how the options of connectors and actions are read and validated. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "node/rules/connectors/connector.h"
#include "node/rules/connectors/keys.h"

/* A NULL `host` expects the server to be refused. */
static void expect_server(const char *text, const char *host, uint16_t port)
{
    char error[CONNECTOR_ERROR_MAX] = "", found[OPTION_HOST_MAX];
    uint16_t number;
    json_t *o = json_pack("{ss}", "server", text);
    if (option_server_validate(o, error) != (host != NULL))
        fail_msg("%s: %s", text, error);
    option_server_split(o, 5432, found, &number);
    if (host) {
        assert_string_equal(found, host);
        assert_int_equal(number, port);
    }
    json_decref(o);
}

static void servers(void **state)
{
    static const char *const bad[] = {"",          ":1883", "db:",      "db:x",  "db:54 32",
                                      "db:70000",  "db:0",  "db:1883x", "db:-1", "[::1:5432",
                                      "pg://db:1", "u@db",  "${host}:1"};
    (void)state;
    expect_server("db", "db", 5432);
    expect_server("db.plant:6000", "db.plant", 6000);
    expect_server("::1", "::1", 5432);
    expect_server("[::1]", "::1", 5432);
    expect_server("[::1]:65535", "::1", 65535);
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        expect_server(bad[i], NULL, 0);
}

static void lists_of_servers(void **state)
{
    static const char *const bad[] = {"a,", ",a", "a,,b", "a,b:x", "a, "};
    char error[CONNECTOR_ERROR_MAX];
    json_t *o = json_pack("{ss}", "server", "a:1, [::1]:2,c"), *found = option_servers_split(o);
    json_t *expected = json_pack("[{ss} {ss} {ss}]", "server", "a:1", "server", "[::1]:2", "server", "c");
    (void)state;
    assert_true(option_servers_validate(o, error));
    assert_true(json_equal(found, expected));
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        json_object_set_new(o, "server", json_string(bad[i]));
        assert_false(option_servers_validate(o, error));
    }
    json_decref(o);
    json_decref(found);
    json_decref(expected);
}

/* Expects record_normalize() to turn `given` into `expected`. */
static void expect_normalized(enum record_kind kind, const char *type, const char *given,
                              const char *expected)
{
    json_t *o = json_loads(given, 0, NULL), *read = record_normalize(kind, type, o);
    char *text = json_dumps(read, JSON_COMPACT);
    assert_string_equal(text, expected);
    free(text);
    json_decref(read);
    json_decref(o);
}

static void normalization(void **state)
{
    (void)state;
    expect_normalized(RECORD_CONNECTOR, "mysql",
                      "{\"username\":7,\"password\":123456,\"database\":2024,\"pool_size\":8}",
                      "{\"username\":\"7\",\"password\":\"123456\",\"database\":\"2024\",\"pool_size\":8}");
    expect_normalized(RECORD_CONNECTOR, "redis", "{\"database\":3,\"password\":true}",
                      "{\"database\":3,\"password\":\"true\"}");
    expect_normalized(
        RECORD_ACTION, "http",
        "{\"headers\":{\"x\":1.5},\"parameters\":{\"body\":null,\"path\":5,\"batch_size\":9}}",
        "{\"headers\":{\"x\":\"1.5\"},\"parameters\":{\"body\":null,\"path\":\"5\",\"batch_size\":9}}");
    expect_normalized(RECORD_ACTION, "redis",
                      "{\"parameters\":{\"command_template\":[\"SETEX\",\"k\",60,\"v\"]}}",
                      "{\"parameters\":{\"command_template\":[\"SETEX\",\"k\",\"60\",\"v\"]}}");
    expect_normalized(RECORD_CONNECTOR, "mqtt",
                      "{\"enable\":\"off\",\"ssl\":{\"enable\":\"Yes\",\"password\":1234}}",
                      "{\"enable\":false,\"ssl\":{\"enable\":true,\"password\":\"1234\"}}");
    expect_normalized(RECORD_ACTION, "mqtt", "{\"parameters\":{\"retain\":\"${retain}\",\"payload\":\"on\"}}",
                      "{\"parameters\":{\"retain\":\"${retain}\",\"payload\":\"on\"}}");
}

static void numbers(void **state)
{
    static const struct {
        const char *json;
        int64_t bytes;
    } rows[] = {{"8", 8},
                {"\"12\"", 12},
                {"\"64MB\"", 64 << 20},
                {"\"1.5KB\"", 1536},
                {"\"${x}\"", 256 << 20},
                {"\"99999999999GB\"", 256 << 20}};
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        json_t *o = json_pack("{ss s{so}}", "type", "http", "resource_opts", "max_buffer_bytes",
                              json_loads(rows[i].json, JSON_DECODE_ANY, NULL));
        json_t *resolved = record_resolve(RECORD_ACTION, o);
        assert_int_equal(option_int(json_object_get(resolved, "resource_opts"), "max_buffer_bytes"),
                         rows[i].bytes);
        json_decref(resolved);
        json_decref(o);
    }
}

/* Checks the keys of a PostgreSQL connector as the API does. Expects the error `wrong`, or none if it is
 * NULL. */
static void expect_validation(const char *given, const char *wrong)
{
    struct schema_report report = {.refuses_from = SCHEMA_BAD_VALUE};
    json_t *o = json_loads(given, 0, NULL);
    json_object_update_new(o, json_pack("{ss ss ss}", "type", "pgsql", "server", "db", "database", "plant"));
    assert_int_equal(record_check(RECORD_CONNECTOR, o, &report), wrong == NULL);
    assert_string_equal(report.refusal, wrong ? wrong : "");
    json_decref(o);
}

static void misspelt_options(void **state)
{
    (void)state;
    expect_validation("{\"enable\":true,\"ssl\":{\"enable\":null},\"tags\":[],\"pool_type\":\"random\"}",
                      NULL);
    expect_validation("{\"headers\":{\"pasword\":\"x\"}}", NULL);
    expect_validation("{\"ssl\":{\"enable\":\"maybe\"}}", "ssl.enable: \"maybe\" is not true or false");
    expect_validation("{\"enabled\":false}", "enabled: unknown key; did you mean enable?");
    expect_validation("{\"pasword\":\"x\"}", "pasword: unknown key; did you mean password?");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(servers), cmocka_unit_test(lists_of_servers),
                                       cmocka_unit_test(normalization), cmocka_unit_test(numbers),
                                       cmocka_unit_test(misspelt_options)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
