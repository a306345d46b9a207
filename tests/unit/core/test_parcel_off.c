/* SPDX-License-Identifier: Apache-2.0 */
/* A session that has left for another node is still where it was: it stays after all, or has ended there. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include "tests/unit/core/pair_texts.h"

enum { MANY = 5000 };

/* Its client comes back before all of it was sent, and does not wait for the other node. What had come there
 * does not come back; what only that node got does. */
static void its_client_comes_back(void **state)
{
    (void)state;
    struct pair *p = pair_queued(3);
    struct client a;
    p->stop = STOP_CUT;
    client_open(p->b[A], &a, &keeper5);
    pair_run(p);
    client_lose(&a);
    pair_arrive(p, A, 4, 2, "4");
    client_open(p->b[H], &a, &keeper5);
    pair_run(p);
    expect_nothing(&a);
    pair_answer(p);
    p->stop = 0;
    pair_run(p);
    expect_connack(&a, SESSION_PRESENT);
    expect_texts_of(&a, "1", "2", "3");
    pair_wait(p, 1100);
    expect_texts_of(&a, "4");
    expect_settled(p, H, "keeper");
    client_lose(&a);
    pair_free(p);
}

static void leave(struct pair *p, uint32_t from, uint64_t claim)
{
    struct parcel_order *o = pair_order(bytes_str("keeper"), 1 - from, 0);
    o->stamp = claim;
    parcel_release(p->b[from]->sh, o);
}

/* Each of two nodes has a session of the client, and is told to hand it to the other one. */
static void two_that_cross_meet_at_the_newer_claim(void **state)
{
    (void)state;
    for (uint32_t to = H; to <= A; to++) {
        struct pair *p = pair_queued(3);
        struct client a;
        p->is_apart = true;
        pair_open(p, A, &a, &keeper5);
        expect_connack(&a, SESSION_NEW);
        client_lose(&a);
        pair_run(p);
        p->is_apart = false;
        uint64_t claim = pair_session(p, A, "keeper")->stamp + pair_session(p, H, "keeper")->stamp;
        leave(p, to, claim);
        leave(p, 1 - to, claim + 1);
        pair_run(p);
        pair_wait(p, 1100);
        expect_settled(p, to, "keeper");
        pair_open(p, to, &a, &keeper5);
        expect_connack(&a, SESSION_PRESENT);
        expect_texts_of(&a, "1", "2", "3");
        client_lose(&a);
        pair_free(p);
    }
}

static uint32_t waiting(struct pair *p, uint32_t at)
{
    const struct session *s = pair_session(p, at, "keeper");
    return s->q ? s->q->queued : 0;
}

/* The other node has had no room in memory for all that came. */
static void a_long_queue_stays(void **state)
{
    (void)state;
    struct pair *p = pair_queued(0);
    p->b[H]->settings.queue_len_max = p->b[A]->settings.queue_len_max = MANY;
    for (unsigned i = 1; i <= MANY; i++)
        pair_arrive(p, H, i, 1 + i % 2, "x");
    pair_run(p);
    pair_release(p, H, bytes_str("keeper"), false);
    pair_carry_all(p);
    assert_int_not_equal(waiting(p, A), 0);
    broker_commit(p->b[A]);
    parcel_is_outdated(pair_session(p, H, "keeper"));
    pair_run(p);
    assert_int_equal(waiting(p, H), MANY);
    assert_int_equal(waiting(p, A), 0);
    pair_release(p, A, bytes_str("keeper"), false);
    pair_wait(p, 600); /* for what might come anew */
    expect_settled(p, H, "keeper");
    assert_int_equal(waiting(p, H), MANY);
    pair_free(p);
}

/* Its former home is silent, and the session is wanted elsewhere. That another member has heard of the new
 * home meanwhile makes nobody wait longer. */
static void wanted_while_others_hear_of_it(void **state)
{
    (void)state;
    struct pair *p = pair_queued(1);
    struct client a;
    struct parcel_order *o[2];
    p->stop = STOP_FINISH;
    pair_open(p, A, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    client_lose(&a);
    for (unsigned i = 0; i < 2; i++) {
        o[i] = pair_order(bytes_str("keeper"), H, p->number);
        o[i]->members = 1 << 3;
        o[i]->turned = i << 3;
    }
    parcel_turned(p->b[A]->sh, o[0]);
    pair_release(p, A, bytes_str("keeper"), false);
    pair_wait(p, 900);
    assert_false(session_is_leaving(pair_session(p, A, "keeper")));
    parcel_turned(p->b[A]->sh, o[1]);
    pair_wait(p, 200);
    const struct session *s = pair_session(p, A, "keeper");
    assert_true(!s || session_is_leaving(s));
    pair_free(p);
}

/* The client has gone on at the new home, which has stored the session, and not heard yet that this is all.
 * It comes back while that one cannot be reached. */
static void what_the_new_home_has_comes_from_there_alone(void **state)
{
    (void)state;
    struct pair *p = pair_queued(2);
    struct client a;
    p->stop = STOP_FINISH;
    pair_open(p, A, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    expect_texts_of(&a, "1", "2");
    client_lose(&a);
    parcel_taken(p->b[H]->sh, pair_order(bytes_str("keeper"), A, p->number));
    p->is_apart = true;
    pair_open(p, H, &a, &keeper5);
    expect_connack(&a, SESSION_NEW);
    expect_nothing(&a);
    client_lose(&a);
    pair_free(p);
}

/* It was in flight when its node died. Its client has had another session since, and forgotten its id. */
static void what_was_in_flight_does_not_come_again(void **state)
{
    (void)state;
    struct pair *p = pair_queued(1);
    struct client a;
    pair_open(p, H, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    uint16_t id = expect_publish(&a, 2 << 1, "t", "1");
    client_lose(&a);
    pair_power_cycle(p, H);
    p->is_apart = true;
    pair_open(p, A, &a, &keeper5);
    expect_connack(&a, SESSION_NEW);
    client_lose(&a);
    p->is_apart = false;
    node_peers(p->b[H]->node)->link_changes++;
    pair_arrive(p, H, 2, 2, "2");
    client_open(p->b[H], &a, &keeper5);
    pair_run(p);
    expect_connack(&a, SESSION_PRESENT);
    expect_publish(&a, 2 << 1, "t", "2");
    expect_ack(&a, PUBREL, id, 0);
    expect_nothing(&a);
    client_lose(&a);
    pair_free(p);
}

/* What is left where the session was has sent on more than fits into a turn when its client comes there. The
 * new home may die before it has stored it, so it counts here, and comes once when both are merged. */
static void what_was_sent_on_is_not_lost(void **state)
{
    (void)state;
    struct pair *p = pair_queued(0);
    struct client a;
    p->b[H]->settings.queue_len_max = p->b[A]->settings.queue_len_max = MANY;
    p->stop = STOP_FINISH;
    pair_open(p, A, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    client_lose(&a);
    struct parcel_order *o = pair_order(bytes_str("keeper"), A, p->number);
    o->members = 1 << 3; /* one of them is away, and may still send here */
    pair_finish(p->b[H]->sh, o);
    pair_run(p);
    p->is_apart = true;
    for (unsigned i = 1; i <= MANY; i++)
        pair_arrive(p, H, i, 2, "x");
    pair_run(p);
    p->is_apart = false;
    pair_release(p, H, bytes_str("keeper"), false);
    assert_true(parcel_is_outdated(pair_session(p, H, "keeper")));
    pair_run(p);
    assert_int_equal(waiting(p, H), MANY);
    assert_int_not_equal(waiting(p, A), 0);
    pair_release(p, A, bytes_str("keeper"), false);
    pair_run(p);
    assert_int_equal(waiting(p, H), MANY);
    pair_free(p);
}

/* The session is discarded at its new node while the old one, which still has it too, is down. */
static void what_has_ended_does_not_come_back(void **state)
{
    (void)state;
    struct pair *p = pair_queued(1);
    struct client a;
    struct connect_how clean = keeper5;
    clean.clean = true;
    clean.expiry_s = 0;
    p->stop = STOP_STORED;
    pair_open(p, A, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    client_lose(&a);
    pair_open(p, A, &a, &clean);
    expect_connack(&a, SESSION_NEW);
    client_lose(&a);
    pair_power_cycle(p, A);
    pair_power_cycle(p, H);
    p->stop = 0;
    pair_run(p);
    assert_null(pair_session(p, H, "keeper"));
    pair_open(p, H, &a, &keeper5);
    expect_connack(&a, SESSION_NEW);
    client_lose(&a);
    pair_free(p);
}

/* The last message is there twice, so the new home leaves it out, and gives its number to another one. */
static void it_comes_back_with_a_double_left_out(void **state)
{
    (void)state;
    struct pair *p = pair_queued(3);
    pair_arrive(p, H, 1, 1, "1");
    p->stop = STOP_FINISH;
    leave(p, H, 0);
    pair_run(p);
    pair_wait(p, 2100); /* END does not come */
    pair_arrive(p, A, 9, 2, "9");
    pair_run(p);
    p->stop = 0;
    struct client a;
    pair_open(p, H, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    static const uint64_t uids[] = {1, 2, 3, 9};
    for (size_t i = 0; i < array_len(uids); i++)
        assert_int_equal(times_queued(pair_session(p, H, "keeper"), uids[i]), 1);
    client_lose(&a);
    pair_free(p);
}

/* No client has used what the move has left at the other node: what was in flight here is still to come. */
static void what_a_move_that_is_off_leaves_is_no_newer(void **state)
{
    (void)state;
    struct pair *p = pair_queued(1);
    struct client a;
    pair_open(p, H, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    client_lose(&a);
    pair_wait(p, 200);
    p->stop = STOP_CUT;
    client_open(p->b[A], &a, &keeper5);
    pair_run(p);
    client_lose(&a);
    parcel_is_outdated(pair_session(p, H, "keeper"));
    p->stop = 0;
    p->token = 0;
    pair_wait(p, 600); /* for what might come anew */
    pair_power_cycle(p, A);
    leave(p, A, 0);
    pair_wait(p, 1100);
    expect_settled(p, H, "keeper");
    assert_int_equal(times_queued(pair_session(p, H, "keeper"), 1), 1);
    pair_free(p);
}

/* The holder has sent a message on, and dies before it has stored it. */
static void it_comes_back_with_what_was_not_stored(void **state)
{
    (void)state;
    struct pair *p = pair_queued(1);
    struct client a;
    p->stop = STOP_FINISH;
    leave(p, H, 0);
    pair_run(p);
    pair_arrive(p, H, 2, 2, "2");
    parcels_flush(p->b[H]->sh);
    pair_carry_all(p);
    pair_power_cycle(p, H);
    p->stop = 0;
    node_peers(p->b[H]->node)->link_changes++;
    pair_open(p, H, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    expect_texts_of(&a, "1", "2");
    client_lose(&a);
    pair_free(p);
}

/* The marks that an earlier attempt has asked for come when the next one has begun, of which nothing arrives.
 */
static void marks_of_before_end_no_move(void **state)
{
    (void)state;
    struct pair *p = pair_queued(2);
    p->is_apart = true;
    leave(p, H, 0);
    parcel_end(p->b[H]->sh, pair_order(bytes_str("keeper"), A, pair_session(p, H, "keeper")->number));
    pair_run(p);
    pair_power_cycle(p, A);
    assert_non_null(pair_session(p, H, "keeper"));
    assert_int_equal(waiting(p, H), 2);
    pair_free(p);
}

/* The session that leaves H is stored at `to`, and one member has not heard of it. */
static void address_stays(struct pair *p, uint32_t to)
{
    const uint64_t number = pair_session(p, H, "keeper")->number;
    struct parcel_order *o = pair_order(bytes_str("keeper"), to, number);
    o->members = 1 << 3;
    pair_finish(p->b[H]->sh, o);
    pair_run(p);
    parcel_stored(p->b[H]->sh, pair_order(bytes_str("keeper"), to, number));
    pair_run(p);
    assert_true(session_is_leaving(pair_session(p, H, "keeper")));
}

/* The other node says once more that a session has ended there, which the client had long before. */
static void an_address_does_not_end_with_an_earlier_session(void **state)
{
    (void)state;
    struct pair *p = pair_queued(0);
    p->stop = STOP_FINISH | STOP_STORED;
    leave(p, H, 0);
    pair_run(p);
    address_stays(p, A);
    for (unsigned is_its_own = 0; is_its_own < 2; is_its_own++) {
        assert_non_null(pair_session(p, H, "keeper"));
        struct parcel_order *o = pair_order(bytes_str("keeper"), A, 0);
        o->stamp = pair_session(p, H, "keeper")->stamp - 1 + is_its_own;
        o->clean_start = true;
        parcel_release(p->b[H]->sh, o);
    }
    assert_null(pair_session(p, H, "keeper"));
    pair_free(p);
}

/* The client comes back to H while A cannot be reached, and goes on to a third node. Then that one cannot be
 * reached, and A can: what H has handed to A is not with the third one. */
static void what_went_to_an_older_home_comes_from_there(void **state)
{
    (void)state;
    enum { THIRD = 2 };
    struct pair *p = pair_queued(1);
    struct client a;
    p->stop = STOP_FINISH | STOP_STORED;
    leave(p, H, pair_session(p, H, "keeper")->stamp + 1);
    pair_run(p);
    address_stays(p, A);
    p->is_apart = true;
    pair_wait(p, 2100);
    pair_open(p, H, &a, &keeper5);
    expect_connack(&a, SESSION_NEW);
    client_lose(&a);
    node_peers(p->b[H]->node)->ids[1] = pair_id(THIRD);
    node_peers(p->b[H]->node)->live |= 2;
    parcel_release(p->b[H]->sh, pair_order(bytes_str("keeper"), THIRD, 0));
    address_stays(p, THIRD);
    p->is_apart = false;
    p->stop = 0;
    pair_wait(p, 200);
    pair_open(p, H, &a, &keeper5);
    assert_int_equal(times_queued(pair_session(p, H, "keeper"), 1), 1);
    client_lose(&a);
    pair_free(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(its_client_comes_back),
        cmocka_unit_test(two_that_cross_meet_at_the_newer_claim),
        cmocka_unit_test(a_long_queue_stays),
        cmocka_unit_test(what_the_new_home_has_comes_from_there_alone),
        cmocka_unit_test(wanted_while_others_hear_of_it),
        cmocka_unit_test(what_was_in_flight_does_not_come_again),
        cmocka_unit_test(what_was_sent_on_is_not_lost),
        cmocka_unit_test(what_has_ended_does_not_come_back),
        cmocka_unit_test(it_comes_back_with_a_double_left_out),
        cmocka_unit_test(it_comes_back_with_what_was_not_stored),
        cmocka_unit_test(marks_of_before_end_no_move),
        cmocka_unit_test(an_address_does_not_end_with_an_earlier_session),
        cmocka_unit_test(what_went_to_an_older_home_comes_from_there),
        cmocka_unit_test(what_a_move_that_is_off_leaves_is_no_newer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
