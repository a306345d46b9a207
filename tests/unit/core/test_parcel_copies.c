/* SPDX-License-Identifier: Apache-2.0 */
/* Two other nodes have a session of the client, and both arrive at once. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include "tests/unit/core/pair_texts.h"

enum { THIRD = 2, FOURTH = 3 };

static void third_take(struct pair *p, const struct parcel_piece *piece)
{
    struct parcel_in *in = malloc(sizeof *in + piece->body.n);
    assert_non_null(in);
    *in = (struct parcel_in){.from = pair_id(THIRD), .hold_ms = PAIR_HOLD_MS, .n = piece->body.n};
    memcpy(in->body, piece->body.b, piece->body.n);
    parcel_take(p->b[A]->sh, in);
}

/* What the holder of another pair sends comes to A, as from a third node. Nothing is stored. */
static void third_carry_alone(struct pair *p, struct pair *third)
{
    struct mailbag *bag;
    while ((bag = shard_outbox_take(third->b[H]->sh, MAIL_TO_CLUSTER))) {
        for (uint32_t i = 0; i < bag->n; i++)
            if (bag->items[i].kind == MAIL_PARCEL)
                third_take(p, bag->items[i].arg);
        mailbag_free(bag);
    }
}

static void third_carry(struct pair *p, struct pair *third)
{
    third_carry_alone(p, third);
    pair_run(p);
}

static struct parcel_order *order_of(struct pair *p, uint32_t claimant)
{
    return pair_order(bytes_str("keeper"), claimant, pair_session(p, H, "keeper")->number);
}

/* The client is at A. Its session arrives there from H, without END, and another copy from the third node. */
static struct pair *pair_of_copies(struct pair *third, struct client *a)
{
    struct pair *p = pair_queued(0);
    p->stop = STOP_FINISH | STOP_STORED | STOP_GONE;
    pair_open(p, A, a, &keeper5);
    expect_connack(a, SESSION_PRESENT);
    pair_arrive(p, A, 1, 2, "1");
    pair_run(p);
    parcel_release(third->b[H]->sh, pair_order(bytes_str("keeper"), A, 0));
    third_carry(p, third);
    return p;
}

/* What comes while both arrive stays in order, whichever of them is through first. */
static void what_comes_meanwhile_stays_in_order(void **state)
{
    (void)state;
    struct client a;
    struct pair *third = pair_queued(0), *p = pair_of_copies(third, &a);
    pair_arrive(p, A, 2, 2, "2");
    pair_finish(third->b[H]->sh, order_of(third, A));
    third_carry(p, third);
    pair_arrive(p, A, 3, 2, "3");
    pair_run(p);
    expect_nothing(&a);
    pair_finish(p->b[H]->sh, order_of(p, A));
    pair_run(p);
    expect_texts_of(&a, "1", "2", "3");
    client_lose(&a);
    pair_free(p);
    pair_free(third);
}

/* The first holder begins anew, and the other one is through before it. */
static void it_stays_in_order_when_one_begins_anew(void **state)
{
    (void)state;
    struct client a;
    struct pair *third = pair_queued(0), *p = pair_of_copies(third, &a);
    pair_arrive(p, A, 2, 2, "2");
    struct parcel_order *again = order_of(p, A);
    again->token = 99;
    parcel_release(p->b[H]->sh, again);
    pair_run(p);
    pair_finish(third->b[H]->sh, order_of(third, A));
    third_carry(p, third);
    pair_finish(p->b[H]->sh, order_of(p, A));
    pair_run(p);
    expect_texts_of(&a, "1", "2");
    client_lose(&a);
    pair_free(p);
    pair_free(third);
}

/* The older copy has come first. Its holder sends a message on while the newer copy, which has one from
 * before those, is on its way. */
static void what_an_older_copy_sends_on_stays_in_order(void **state)
{
    (void)state;
    struct client a;
    struct pair *third = pair_queued(1), *p = pair_queued(0);
    pair_session(third, H, "keeper")->stamp++;
    pair_arrive(p, H, 2, 2, "2");
    p->stop = STOP_FINISH;
    parcel_release(p->b[H]->sh, pair_order(bytes_str("keeper"), A, 0));
    pair_run(p);
    parcel_release(third->b[H]->sh, pair_order(bytes_str("keeper"), A, 0));
    struct mailbag *bag = shard_outbox_take(third->b[H]->sh, MAIL_TO_CLUSTER);
    assert_int_equal(bag->n, 3); /* BEGIN, QUEUE, CUT */
    third_take(p, bag->items[0].arg);
    pair_arrive(p, H, 3, 2, "3");
    pair_run(p);
    third_take(p, bag->items[1].arg);
    third_take(p, bag->items[2].arg);
    mailbag_free(bag);
    p->no_release = true;
    pair_open(p, A, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    expect_texts_of(&a, "1", "2", "3");
    client_lose(&a);
    pair_free(p);
    pair_free(third);
}

/* The third node begins anew before its first END is stored here, and another copy has come between the two.
 */
static void it_may_go_on_when_all_is_stored(void **state)
{
    (void)state;
    struct pair *third = pair_queued(1), *p = pair_queued(0);
    parcel_release(third->b[H]->sh, pair_order(bytes_str("keeper"), A, 0));
    third_carry(p, third);
    p->stop = STOP_STORED;
    parcel_release(p->b[H]->sh, pair_order(bytes_str("keeper"), A, 0));
    pair_run(p);
    pair_finish(third->b[H]->sh, order_of(third, A));
    third_carry_alone(p, third);
    pair_free(third);
    third = pair_queued(1); /* as after a crash */
    parcel_release(third->b[H]->sh, pair_order(bytes_str("keeper"), A, 0));
    pair_finish(third->b[H]->sh, order_of(third, A));
    third_carry(p, third);
    parcel_release(p->b[A]->sh, pair_order(bytes_str("keeper"), FOURTH, 0));
    assert_true(session_is_leaving(pair_session(p, A, "keeper")));
    pair_free(p);
    pair_free(third);
}

/* Only the first piece has come. The client may still have the packet ids of the rest in use. */
static void ids_of_what_does_not_come_are_left_out(void **state)
{
    (void)state;
    struct pair *third = pair_queued(3), *p = pair_new();
    const struct node_id id = pair_id(THIRD);
    parcel_release(third->b[H]->sh, pair_order(bytes_str("keeper"), A, 0));
    struct mailbag *bag = shard_outbox_take(third->b[H]->sh, MAIL_TO_CLUSTER);
    third_take(p, bag->items[0].arg);
    mailbag_free(bag);
    pair_arrive(p, A, 9, 2, "9");
    parcel_peer_gone(p->b[A]->sh, mem_dup(&id, sizeof id));
    const struct slot *slot = sendq_find(pair_session(p, A, "keeper")->q, 4);
    assert_true(slot && slot->msg && slot->msg->uid == 9);
    pair_free(p);
    pair_free(third);
}

/* The session has left A for H. The copy of the third node comes to A first, then it comes back. */
static void it_has_the_subscriptions_of_both(void **state)
{
    (void)state;
    struct client a;
    struct pair *third = pair_new(), *p = pair_new();
    pair_subscribed(third, H, &a, &keeper5);
    client_subscribe(&a, 2, "other", 1);
    pair_run(third);
    client_lose(&a);
    pair_wait(p, 100);
    pair_subscribed(p, A, &a, &keeper5);
    client_lose(&a);
    p->stop = STOP_FINISH;
    pair_open(p, H, &a, &keeper5);
    client_lose(&a);
    const struct node_id id = pair_id(H);
    parcel_peer_gone(p->b[A]->sh, mem_dup(&id, sizeof id));
    p->is_apart = true;
    pair_wait(p, 2100); /* END does not come */
    parcel_release(third->b[H]->sh, pair_order(bytes_str("keeper"), A, 0));
    third_carry(p, third);
    p->is_apart = false;
    parcel_release(p->b[H]->sh, pair_order(bytes_str("keeper"), A, 0));
    pair_run(p);
    assert_true(session_is_leaving(pair_session(p, H, "keeper")));
    assert_int_equal(pair_session(p, A, "keeper")->subs_n, 2);
    pair_free(p);
    pair_free(third);
}

/* The session leaves for a fourth node while one copy of it still arrives. */
static void what_comes_both_ways_goes_on_once(void **state)
{
    (void)state;
    struct client a;
    struct pair *third = pair_queued(0), *p = pair_of_copies(third, &a);
    struct peers *peers = node_peers(p->b[A]->node);
    client_lose(&a);
    pair_finish(third->b[H]->sh, order_of(third, A));
    third_carry(p, third);
    peers->ids[1] = pair_id(FOURTH);
    peers->live |= 2;
    parcel_release(p->b[A]->sh, pair_order(bytes_str("keeper"), FOURTH, 0));
    pair_run(p);
    pair_arrive(p, A, 5, 2, "5");
    pair_arrive(p, H, 5, 2, "5");
    pair_finish(p->b[H]->sh, order_of(p, A));
    pair_wait(p, 200);
    assert_true(session_is_leaving(pair_session(p, A, "keeper")));
    assert_int_equal(times_queued(pair_session(p, A, "keeper"), 5), 1);
    pair_free(p);
    pair_free(third);
}

/* The same when it has arrived, as far as the holder has sent it: that one still sends on what it gets. */
static void what_comes_late_both_ways_goes_on_once(void **state)
{
    (void)state;
    struct client a;
    struct pair *p = pair_queued(0);
    struct peers *peers = node_peers(p->b[A]->node);
    p->stop = STOP_FINISH;
    pair_open(p, A, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    client_lose(&a);
    pair_wait(p, 2100); /* END does not come */
    peers->ids[1] = pair_id(FOURTH);
    peers->live |= 2;
    parcel_release(p->b[A]->sh, pair_order(bytes_str("keeper"), FOURTH, 0));
    pair_run(p);
    pair_arrive(p, A, 5, 2, "5");
    pair_arrive(p, H, 5, 2, "5");
    pair_run(p);
    assert_true(session_is_leaving(pair_session(p, A, "keeper")));
    assert_int_equal(times_queued(pair_session(p, A, "keeper"), 5), 1);
    pair_free(p);
}

/* Both nodes had a session when 5 was published, and the holder has not got it: nothing says that it is older
 * than the subscription here. */
static void what_only_one_has_is_not_lost(void **state)
{
    (void)state;
    struct pair *p = pair_queued(0);
    struct client a;
    p->is_apart = true;
    pair_subscribed(p, A, &a, &keeper5);
    client_lose(&a);
    p->is_apart = false;
    p->stop = STOP_FINISH;
    node_peers(p->b[A]->node)->link_changes++;
    pair_open(p, A, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    pair_arrive(p, H, 6, 2, "6");
    pair_run(p);
    pair_arrive(p, A, 5, 2, "5");
    pair_finish(p->b[H]->sh, order_of(p, A));
    pair_run(p);
    expect_texts_of(&a, "6", "5");
    client_lose(&a);
    pair_free(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_comes_meanwhile_stays_in_order),
        cmocka_unit_test(it_stays_in_order_when_one_begins_anew),
        cmocka_unit_test(what_an_older_copy_sends_on_stays_in_order),
        cmocka_unit_test(it_may_go_on_when_all_is_stored),
        cmocka_unit_test(ids_of_what_does_not_come_are_left_out),
        cmocka_unit_test(it_has_the_subscriptions_of_both),
        cmocka_unit_test(what_comes_both_ways_goes_on_once),
        cmocka_unit_test(what_comes_late_both_ways_goes_on_once),
        cmocka_unit_test(what_only_one_has_is_not_lost),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
