/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mail/latch.h"

#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

enum { THREADS = 4, ROUNDS = 500 };

/* What one thread does for another one, who takes the memory back at once. */
struct work {
    struct latch latch;
    uint32_t done[THREADS];
};

struct worker {
    struct work *_Atomic *next;
    uint32_t number;
};

static void *work(void *arg)
{
    const struct worker *w = arg;
    for (uint32_t i = 0; i < ROUNDS; i++) {
        struct work *now;
        while (!(now = w->next[i]))
            sched_yield(); /* not there yet */
        now->done[w->number] = i + 1;
        latch_done(&now->latch);
    }
    return NULL;
}

static void who_waits_finds_all_done_and_may_go(void **state)
{
    struct work *_Atomic next[ROUNDS] = {NULL};
    struct worker workers[THREADS];
    pthread_t threads[THREADS];
    (void)state;
    for (uint32_t k = 0; k < THREADS; k++) {
        workers[k] = (struct worker){next, k};
        assert_int_equal(pthread_create(&threads[k], NULL, work, &workers[k]), 0);
    }
    for (uint32_t i = 0; i < ROUNDS; i++) {
        struct work *w = calloc(1, sizeof *w);
        assert_non_null(w);
        latch_init(&w->latch, THREADS);
        next[i] = w;
        latch_wait(&w->latch);
        for (uint32_t k = 0; k < THREADS; k++)
            assert_int_equal(w->done[k], i + 1);
        free(w);
    }
    for (uint32_t k = 0; k < THREADS; k++)
        assert_int_equal(pthread_join(threads[k], NULL), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_waits_finds_all_done_and_may_go),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
