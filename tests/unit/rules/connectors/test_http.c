/* SPDX-License-Identifier: Apache-2.0 */
/* The validation of HTTP connectors. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "node/rules/connectors/action_record.h"
#include "node/outbound/client.h"
#include "node/rules/connectors/http_action.h"

#include <stdlib.h>
#include <string.h>

static void invalid_http_connectors(void **state)
{
    static const char *const bad[][2] = {
        {"{\"url\":\"ftp://a\"}", "url: must begin"},
        {"{\"url\":\"http://${clientid}/\"}", "url: placeholders"},
        {"{\"url\":\"http://u:p@a/\"}", "url: a user and password"},
        {"{\"url\":\"http://a\",\"proxy\":\"b:3128\"}", "proxy: must begin"},
        {"{\"url\":\"http://a\",\"proxy\":\"http://u:p@b\"}", "proxy: a user and password"},
        {"{\"url\":\"http://a\",\"pool_size\":0}", "pool_size: "},
        {"{\"url\":\"http://a\",\"headers\":{\"a b\":\"c\"}}", "headers: "},
        {"{\"url\":\"http://a\",\"headers\":{\"a\":\"c\\r\\nd: e\"}}", "headers: "},
    };
    (void)state;
    for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        json_t *o = json_loads(bad[i][0], 0, NULL);
        struct schema_report report = {.refuses_from = SCHEMA_FATAL};
        json_object_set_new(o, "type", json_string("http"));
        assert_false(connector_validate(o, &report));
        if (strncmp(report.refusal, bad[i][1], strlen(bad[i][1])) != 0)
            fail_msg("%s: said \"%s\"", bad[i][0], report.refusal);
        json_decref(o);
    }
}

static void urls_are_joined(void **state)
{
    static const char *const rows[][3] = {
        {"http://a", "", "http://a"},
        {"http://a/in/", "", "http://a/in/"},
        {"http://a/in/", "?n=1", "http://a/in/?n=1"},
        {"http://a/in/", "/x/", "http://a/in/x/"},
        {"http://a/in", "x", "http://a/in/x"},
        {"http://a/api?key=b/", "/in", "http://a/api/in?key=b/"},
        {"http://a?key=b#top", "in?n=1", "http://a/in?key=b&n=1"},
    };
    (void)state;
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        char *url = http_url_join(rows[i][0], bytes_str(rows[i][1]));
        assert_string_equal(url, rows[i][2]);
        free(url);
    }
}

/* Only the decision is tested: no connection is opened. */
static void a_proxy_gets_no_link_local_server(void **state)
{
    static const struct {
        const char *key, *value;
        bool uses_proxy;
    } rows[] = {{"url", "http://a.test/", true},
                {"url", "http://169.254.1.1/", false},
                {"url", "http://[fe80::1]:80", false},
                {"server", "169.254.1.1:8086", false},
                {"server", "a.test", true}};
    (void)state;
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        json_t *o = json_pack("{ss ss}", "proxy", "http://b.test:3128", rows[i].key, rows[i].value);
        assert_int_equal(client_uses_proxy(&(struct connector_conf){.connector = o}), rows[i].uses_proxy);
        assert_true(client_uses_proxy(&(struct connector_conf){.connector = o, .allows_link_local = true}));
        json_decref(o);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(invalid_http_connectors),
        cmocka_unit_test(urls_are_joined),
        cmocka_unit_test(a_proxy_gets_no_link_local_server),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
