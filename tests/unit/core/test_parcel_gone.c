/* SPDX-License-Identifier: Apache-2.0 */
/* A session that was on its way twice, as when its client connects once more while it comes: the holder
 * deletes it when the first attempt is stored. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "node/core/roam/parcel_i.h"
#include "tests/unit/core/pair_texts.h"

/* The first attempt is stored after the second one has begun. Steps of that one in `stop` do not come. */
static struct pair *pair_gone(uint32_t stop)
{
    struct pair *p = pair_queued(3);
    struct client a;
    p->stop = STOP_FINISH | STOP_STORED;
    pair_open(p, A, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    expect_texts_of(&a, "1", "2", "3");
    client_lose(&a);
    uint64_t number = p->number;
    p->token = 1000;
    p->stamp++;
    p->claimant = A;
    p->stop = stop;
    pair_release(p, H, bytes_str("keeper"), false);
    pair_carry_all(p);
    assert_int_equal(pair_session(p, A, "keeper")->parcel->state, PARCEL_ARRIVING);
    parcel_stored(p->b[H]->sh, pair_order(bytes_str("keeper"), A, number));
    broker_commit(p->b[H]);
    pair_carry_all(p);
    assert_null(pair_session(p, H, "keeper"));
    return p;
}

/* The end of the second attempt does not come, and is not waited for: what reaches the session meanwhile
 * would be held back so long, and its publishers. */
static void its_end_is_not_waited_for(void **state)
{
    (void)state;
    struct pair *p = pair_gone(STOP_READY);
    assert_int_equal(pair_session(p, A, "keeper")->parcel->state, PARCEL_ARRIVED);
    pair_free(p);
}

/* Not all of it had been sent when the holder deleted it. The CONNECT goes on. */
static void its_client_does_not_wait(void **state)
{
    (void)state;
    struct pair *p = pair_gone(STOP_CUT);
    assert_int_equal(p->token, 1000);
    broker_commit(p->b[A]);
    pair_carry_all(p);
    assert_int_equal(p->token, 0);
    pair_free(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(its_end_is_not_waited_for),
                                       cmocka_unit_test(its_client_does_not_wait)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
