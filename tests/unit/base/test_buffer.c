/* SPDX-License-Identifier: Apache-2.0 */
/* A buffer keeps its memory while it needs it, and no longer. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/buffer.h"

static size_t kept_after(struct buffer *b, size_t bytes)
{
    memset(buffer_add(b, bytes), 0, bytes);
    buffer_reset(b);
    assert_int_equal(b->n, 0);
    return b->cap;
}

static void a_peak_is_freed_after_a_small_content(void **state)
{
    struct buffer b = {0};
    (void)state;
    assert_true(kept_after(&b, 300000) >= 300000);
    assert_true(kept_after(&b, 100000) >= 300000);
    assert_int_equal(kept_after(&b, 200), 0);
    assert_true(kept_after(&b, 30000) >= 30000);
    assert_true(kept_after(&b, 1) >= 30000);
    assert_int_equal(kept_after(&b, 2 << 20), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_peak_is_freed_after_a_small_content)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
