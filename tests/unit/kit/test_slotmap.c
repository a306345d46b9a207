/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "node/kit/slotmap.h"
#include "proto/base/hash.h"

enum { OBJECTS = 200 };

static void each_pointer_keeps_its_index(void **state)
{
    struct slotmap m = {0};
    uint32_t index[OBJECTS], held = 0, held_max = 0;
    bool is_in[OBJECTS] = {false};
    (void)state;
    for (uint64_t step = 0; step < 5000; step++) {
        const uint64_t i = hash_u64(step, 1) % OBJECTS;
        if (is_in[i])
            slotmap_del(&m, index[i]);
        else
            index[i] = slotmap_add(&m, &index[i]);
        is_in[i] = !is_in[i];
        held = is_in[i] ? held + 1 : held - 1;
        held_max = held > held_max ? held : held_max;
        uint32_t found = 0;
        for (uint32_t at = 0; at <= m.n; at++) {
            const uint32_t *p = slotmap_at(&m, at);
            assert_true(!p || (is_in[p - index] && *p == at));
            found += p != NULL;
        }
        assert_int_equal(found, held);
        assert_int_equal(m.n, held_max); /* free indexes are used again */
    }
    slotmap_fini(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_pointer_keeps_its_index)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
