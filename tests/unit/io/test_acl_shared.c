/* SPDX-License-Identifier: Apache-2.0 */
/* Clients with equal rights share one ACL, whichever threads make and release it. */

#include "node/rights/acl.h"
#include "proto/base/check.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct acl *own_acl_of(const char *text, bool is_whole)
{
    struct acl_fault fault;
    return acl_parse_own(bytes_str(text), is_whole, &fault);
}

static void only_equal_acls_are_one(void **state)
{
    struct acl *v[] = {own_acl_of("allow all all a\n", false), own_acl_of("allow all all a\n", false),
                       own_acl_of("allow all all a\n", true), own_acl_of("allow all all b\n", false)};
    (void)state;
    assert_ptr_equal(v[0], v[1]);
    assert_ptr_not_equal(v[0], v[2]);
    assert_ptr_not_equal(v[0], v[3]);
    assert_null(own_acl_of("allow all all a+\n", false));
    acl_count_refusal(v[0], 0);
    for (size_t i = 0; i < array_len(v); i++)
        acl_unref(v[i]);
    struct acl *again = own_acl_of("allow all all a\n", false);
    assert_int_equal(acl_refused(again, 0), 0);
    acl_unref(again);
}

/* Often the last reference goes while another thread looks for the same text. */
static void *parser_run(void *arg)
{
    static const char *const texts[] = {"allow all all a\n", "deny all all a\n"};
    for (unsigned i = 0; i < 10000; i++) {
        struct acl *a = own_acl_of(texts[i % 2], false), *b = own_acl_of(texts[i % 2], false);
        CHECK(a == b && acl_allows(a, 0) == (i % 2 == 0));
        acl_unref(a);
        acl_unref(b);
    }
    return arg;
}

static void threads_share_it(void **state)
{
    pthread_t threads[3];
    (void)state;
    for (size_t i = 0; i < array_len(threads); i++)
        assert_int_equal(pthread_create(&threads[i], NULL, parser_run, NULL), 0);
    for (size_t i = 0; i < array_len(threads); i++)
        assert_int_equal(pthread_join(threads[i], NULL), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_equal_acls_are_one),
        cmocka_unit_test(threads_share_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
