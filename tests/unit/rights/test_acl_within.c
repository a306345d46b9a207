/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rights/acl_within.h"

#include "proto/base/check.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ANNA "allow user anna all a/#\n"
#define DENY "deny all all a/secret\n"
#define ALL  "allow all subscribe a/#\n"

static void only_withdrawals_are_within(void **state)
{
    static const struct {
        const char *text;
        bool is_within;
    } cases[] = {
        {ANNA DENY ALL, true},
        {DENY, true},
        {DENY ALL ANNA, true},
        {"deny user ben all #\n" ANNA DENY ALL, true},
        {"allow user anna publish a/b/+\n" DENY "allow user ben subscribe a/${clientid}\n", true},
        {ANNA ALL, false},
        {ANNA, false},
        {ANNA ALL DENY, false},
        {"allow user ben all a/#\n" DENY, false},
        {"allow client anna all a/#\n" DENY, false},
        {DENY "allow all all a/#\n", false},
        {DENY "allow all subscribe #\n", false},
        {DENY "allow all publish a/secret\n", false},
    };
    struct acl_fault fault;
    struct acl *old = acl_parse(bytes_str(ANNA DENY ALL), ACL_DENY, &fault);
    (void)state;
    for (size_t i = 0; i < array_len(cases); i++) {
        struct acl *next = acl_parse(bytes_str(cases[i].text), ACL_DENY, &fault);
        if (!next || acl_is_within(next, old) != cases[i].is_within)
            fail_msg("%s%s", cases[i].text, next ? "" : fault.what);
        acl_unref(next);
    }
    acl_unref(old);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_withdrawals_are_within)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
