/* SPDX-License-Identifier: Apache-2.0 */
/* Tests which addresses connectors refuse. No test opens a connection. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "node/outbound/address.h"
#include "node/rules/connectors/action_manager.h"

#include <arpa/inet.h>
#include <string.h>

static bool is_link_local(const char *text)
{
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6};
    struct sockaddr_in v4 = {.sin_family = AF_INET};
    if (strchr(text, ':')) {
        assert_int_equal(inet_pton(AF_INET6, text, &v6.sin6_addr), 1);
        return address_is_link_local((const struct sockaddr *)&v6);
    }
    assert_int_equal(inet_pton(AF_INET, text, &v4.sin_addr), 1);
    return address_is_link_local((const struct sockaddr *)&v4);
}

static void link_local_addresses(void **state)
{
    static const char *const no[] = {"169.254.0.1", "169.254.255.254", "fe80::1", "febf::1",
                                     "::ffff:169.254.1.1"};
    static const char *const yes[] = {"127.0.0.1", "169.253.1.1", "10.0.0.1",       "::1",
                                      "fec0::1",   "2001:db8::1", "::ffff:10.0.0.1"};
    (void)state;
    for (unsigned i = 0; i < sizeof no / sizeof no[0]; i++)
        assert_true(is_link_local(no[i]));
    for (unsigned i = 0; i < sizeof yes / sizeof yes[0]; i++)
        assert_false(is_link_local(yes[i]));
}

static void durations_and_secrets(void **state)
{
    static const struct {
        const char *json;
        uint32_t ms;
    } rows[] = {{"\"15s\"", 15000},    {"\"250ms\"", 250}, {"7", 7},
                {"\"2 days\"", 15000}, {"\"1.5s\"", 1500}, {"null", 15000}};
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        json_t *o = json_pack("{ss so}", "type", "http", "request_timeout",
                              json_loads(rows[i].json, JSON_DECODE_ANY, NULL));
        json_t *resolved = record_resolve(RECORD_CONNECTOR, o);
        assert_int_equal(option_request_ms(resolved), rows[i].ms);
        json_decref(resolved);
        json_decref(o);
    }
    assert_true(option_is_secret("password") && option_is_secret("Authorization") &&
                option_is_secret("X-Api-Key"));
    assert_false(option_is_secret("url") || option_is_secret("Content-Type"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(link_local_addresses),
        cmocka_unit_test(durations_and_secrets),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
