/* SPDX-License-Identifier: Apache-2.0 */
/* Covey and the code of protobuf-c rely on {0} clearing all members of a union. GCC needs a flag for that. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

struct tagged {
    int kind;
    union {
        uint8_t flag;
        uint64_t words[4];
    };
};

[[gnu::noinline]] static void tagged_init(struct tagged *t, int kind)
{
    *t = (struct tagged){kind, {0}};
}

static void the_larger_member_is_zero_too(void **state)
{
    struct tagged t;
    (void)state;
    memset(&t, 0xff, sizeof t);
    tagged_init(&t, 1);
    assert_memory_equal(t.words, (uint64_t[4]){}, sizeof t.words);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_larger_member_is_zero_too)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
