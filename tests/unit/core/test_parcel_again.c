/* SPDX-License-Identifier: Apache-2.0 */
/* A session moves once more, after a move that broke off: nothing is lost by it, and nothing comes twice. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include "tests/unit/core/pair_texts.h"

/* The link begins a new conversation, as this node finds out: what was on its way is lost. */
static void conversation_ends(struct pair *p, uint32_t at)
{
    struct node_id *other = malloc(sizeof *other);
    assert_non_null(other);
    *other = pair_id(1 - at);
    node_peers(p->b[at]->node)->link_changes++;
    parcel_peer_gone(p->b[at]->sh, other);
}

/* The holder hands over once more, to the CONNECT that still waits. */
static void move_again(struct pair *p, bool both_know)
{
    conversation_ends(p, H);
    if (both_know)
        conversation_ends(p, A);
    p->stop = 0;
    pair_release(p, H, bytes_str("keeper"), false);
    pair_run(p);
}

/* What is in flight with QoS 2 is neither lost nor doubled by it, and keeps its id. */
static void check_it_begins_again(bool both_know)
{
    struct pair *p = pair_new();
    struct client a;
    uint16_t ids[4];
    pair_subscribed(p, H, &a, &keeper5);
    for (unsigned i = 0; i < 4; i++)
        pair_arrive(p, H, i + 1, i == 2 ? 1 : 2, (const char *const[]){"1", "2", "3", "4"}[i]);
    pair_run(p);
    for (unsigned i = 0; i < 4; i++)
        ids[i] = expect_publish(&a, i == 2 ? QOS1 : QOS2, "t", (const char *const[]){"1", "2", "3", "4"}[i]);
    client_ack(&a, 0x50, ids[0]);
    pair_run(p);
    expect_ack(&a, PUBREL, ids[0], 0);
    client_lose(&a);
    pair_arrive(p, H, 5, 2, "5");
    pair_run(p);
    p->stop = STOP_CUT;
    client_open(p->b[A], &a, &keeper5);
    pair_run(p);
    expect_nothing(&a);
    pair_arrive(p, H, 6, 2, "6");
    pair_run(p);
    move_again(p, both_know);
    expect_connack(&a, SESSION_PRESENT);
    broker_commit(p->b[A]);
    assert_int_equal(expect_publish(&a, QOS2 | DUP, "t", "2"), ids[1]);
    assert_int_equal(expect_publish(&a, QOS1 | DUP, "t", "3"), ids[2]);
    assert_int_equal(expect_publish(&a, QOS2 | DUP, "t", "4"), ids[3]);
    expect_publish(&a, QOS2, "t", "5");
    expect_publish(&a, QOS2, "t", "6");
    expect_ack(&a, PUBREL, ids[0], 0);
    expect_nothing(&a);
    expect_settled(p, A, "keeper");
    client_lose(&a);
    pair_free(p);
}

static void the_move_begins_again(void **state)
{
    (void)state;
    check_it_begins_again(true);
    check_it_begins_again(false);
}

/* A message that comes behind one that was lost does not hide it. */
static void a_gap_is_filled(void **state)
{
    (void)state;
    struct pair *p = pair_queued(1);
    struct client a;
    p->stop = STOP_FINISH;
    pair_open(p, A, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    expect_texts_of(&a, "1");
    p->is_apart = true;
    pair_arrive(p, H, 2, 2, "2");
    pair_run(p);
    p->is_apart = false;
    conversation_ends(p, A);
    pair_arrive(p, H, 3, 2, "3"); /* the holder's shard has not heard of it */
    pair_run(p);
    conversation_ends(p, H);
    p->stop = 0;
    p->token = 0; /* the arbiter finds out where its client is */
    pair_release(p, H, bytes_str("keeper"), false);
    pair_run(p);
    expect_texts_of(&a, "2", "3");
    expect_settled(p, A, "keeper");
    client_lose(&a);
    pair_free(p);
}

/* A move has failed half way, and the client has gone on with its session where that was: what it has
 * finished there is over, and what it has not comes along with the next move. */
static void used_after_half_a_move(void **state)
{
    (void)state;
    struct pair *p = pair_queued(3);
    struct client a;
    uint16_t ids[3];
    p->stop = STOP_CUT;
    client_open(p->b[A], &a, &keeper5);
    pair_run(p);
    client_lose(&a);
    conversation_ends(p, A);
    conversation_ends(p, H);
    p->is_apart = true;
    pair_open(p, H, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    for (unsigned i = 0; i < 3; i++)
        ids[i] = expect_publish(&a, QOS2, "t", (const char *const[]){"1", "2", "3"}[i]);
    client_ack(&a, 0x50, ids[0]);
    pair_run(p);
    expect_ack(&a, PUBREL, ids[0], 0);
    client_ack(&a, 0x70, ids[0]);
    pair_run(p);
    client_lose(&a);
    p->is_apart = false;
    p->stop = 0;
    pair_open(p, A, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    assert_int_equal(expect_publish(&a, QOS2 | DUP, "t", "2"), ids[1]);
    assert_int_equal(expect_publish(&a, QOS2 | DUP, "t", "3"), ids[2]);
    expect_nothing(&a);
    expect_settled(p, A, "keeper");
    client_lose(&a);
    pair_free(p);
}

/* The client goes to the other node and leaves again at once; then the link breaks before the move is
 * through. Both nodes have the session. */
static void half_a_move(struct pair *p, uint32_t to)
{
    struct client a;
    p->stop = STOP_FINISH;
    pair_open(p, to, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    client_lose(&a);
    conversation_ends(p, A);
    conversation_ends(p, H);
    p->stop = 0;
}

static void expect_all_at(struct pair *p, uint32_t at, const char *const *texts)
{
    struct client a;
    pair_open(p, at, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    expect_texts(&a, texts);
    expect_settled(p, at, "keeper");
    client_lose(&a);
}

/* Each node knows that the other one has had its messages: one of them keeps these. */
static void each_has_had_what_the_other_has(void **state)
{
    (void)state;
    struct pair *p = pair_queued(3);
    half_a_move(p, A);
    half_a_move(p, H);
    p->token = 0; /* the arbiter finds out that there are two */
    pair_release(p, H, bytes_str("keeper"), false);
    pair_run(p);
    expect_all_at(p, A, (const char *const[]){"1", "2", "3", NULL});
    pair_free(p);
}

/* What is left where the session was sends on what it catches. That says nothing of what had gone back with
 * the session. */
static void an_address_ends_nothing(void **state)
{
    (void)state;
    struct pair *p = pair_queued(3);
    struct client a;
    half_a_move(p, A);
    p->stop = STOP_FINISH;
    pair_open(p, H, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    client_lose(&a);
    struct parcel_order *o = pair_order(bytes_str("keeper"), H, pair_session(p, A, "keeper")->number);
    o->members = 2; /* one of them is away, and may still send there */
    pair_finish(p->b[A]->sh, o);
    pair_run(p);
    assert_true(session_is_leaving(pair_session(p, A, "keeper")));
    p->stop = 0;
    pair_arrive(p, A, 4, 2, "4");
    pair_wait(p, 3000);
    expect_all_at(p, H, (const char *const[]){"1", "2", "3", "4", NULL});
    pair_free(p);
}

/* What was sent on has been answered, and the old place has not heard of it when the session comes back. */
static void what_was_sent_on_and_answered_is_over(void **state)
{
    (void)state;
    struct pair *p = pair_queued(0);
    struct client a;
    p->stop = STOP_FINISH;
    pair_open(p, A, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    struct parcel_order *o = pair_order(bytes_str("keeper"), A, p->number);
    o->members = 1 << 3; /* one of them is away, and may still send there */
    pair_finish(p->b[H]->sh, o);
    pair_run(p);
    p->stop = STOP_STORED;
    pair_arrive(p, H, 4, 1, "4");
    pair_wait(p, 1100);
    client_ack(&a, 0x40, expect_publish(&a, QOS1, "t", "4"));
    pair_run(p);
    client_lose(&a);
    conversation_ends(p, A);
    conversation_ends(p, H);
    p->stop = 0;
    pair_open(p, H, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    expect_nothing(&a);
    client_lose(&a);
    pair_free(p);
}

/* The session goes from here to a third node, which has all of it. Its address stays, since the fourth one is
 * away. */
static void gone_on(struct pair *p, uint32_t at)
{
    struct peers *peers = node_peers(p->b[at]->node);
    struct parcel_order *orders[3];
    for (unsigned i = 0; i < 3; i++) {
        orders[i] = pair_order(bytes_str("keeper"), 2, pair_session(p, at, "keeper")->number);
        orders[i]->members = 1 << 3;
    }
    peers->ids[1] = pair_id(2);
    peers->live |= 2;
    parcel_release(p->b[at]->sh, orders[0]);
    pair_finish(p->b[at]->sh, orders[1]);
    parcel_stored(p->b[at]->sh, orders[2]);
    peers->live &= ~2ull;
    mailbag_free(shard_outbox_take(p->b[at]->sh, MAIL_TO_CLUSTER));
    assert_true(session_is_leaving(pair_session(p, at, "keeper")));
}

static bool has_caught(struct pair *p, uint32_t at)
{
    const struct session *s = pair_session(p, at, "keeper");
    return s && s->q && sendq_low(s->q) < s->q->next;
}

/* Two addresses: what one has caught does not end at the other one. */
static void an_address_takes_nothing(void **state)
{
    (void)state;
    struct pair *p = pair_queued(3);
    struct client a;
    p->stop = STOP_FINISH;
    pair_open(p, A, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    client_lose(&a);
    struct parcel_order *o = pair_order(bytes_str("keeper"), A, p->number);
    o->members = 1 << 3;
    pair_finish(p->b[H]->sh, o);
    pair_run(p);
    assert_false(has_caught(p, H));
    p->stop = 0;
    gone_on(p, A);
    pair_arrive(p, H, 4, 2, "4");
    pair_release(p, H, bytes_str("keeper"), false); /* it was here a moment ago */
    pair_run(p);
    assert_true(has_caught(p, H));
    pair_free(p);
}

/* The client has a new session, and its subscriptions are in one that is still to come. */
static void what_comes_before_its_subscription(void **state)
{
    (void)state;
    struct pair *p = pair_queued(0);
    struct client a;
    gone_on(p, H);
    node_peers(p->b[A]->node)->absent = 1;
    p->is_apart = true;
    pair_open(p, A, &a, &keeper5);
    expect_connack(&a, SESSION_NEW);
    p->is_apart = false;
    pair_arrive(p, H, 1, 2, "1");
    pair_release(p, H, bytes_str("keeper"), false);
    pair_run(p);
    expect_texts_of(&a, "1");
    client_lose(&a);
    pair_free(p);
}

/* With QoS 0 a message is lost where its client is away. It still comes from where it was kept. */
static void what_was_lost_was_not_had(void **state)
{
    (void)state;
    struct pair *p = pair_queued(0);
    struct client a;
    p->b[A]->settings.queue_qos0 = false;
    node_peers(p->b[A]->node)->absent = 1;
    p->is_apart = true;
    pair_open(p, A, &a, &keeper5);
    expect_connack(&a, SESSION_NEW);
    client_subscribe(&a, 1, "t", 0);
    pair_run(p);
    expect_suback(&a, 1, 0);
    client_lose(&a);
    pair_arrive(p, A, 1, 2, "1");
    pair_arrive(p, H, 1, 2, "1");
    pair_run(p);
    p->is_apart = false;
    pair_release(p, H, bytes_str("keeper"), false);
    pair_run(p);
    expect_all_at(p, A, (const char *const[]){"1", NULL});
    pair_free(p);
}

/* A node has not answered in time, while its link counted as up. What the client had here is not taken from
 * there as well. */
static void had_where_nobody_answered(void **state)
{
    (void)state;
    struct pair *p = pair_queued(0);
    struct client a;
    p->is_apart = true;
    pair_subscribed(p, A, &a, &keeper5);
    pair_arrive(p, A, 1, 1, "1");
    pair_arrive(p, H, 1, 1, "1");
    pair_run(p);
    client_ack(&a, 0x40, expect_publish(&a, QOS1, "t", "1"));
    p->is_apart = false;
    pair_release(p, H, bytes_str("keeper"), false);
    pair_run(p);
    expect_nothing(&a);
    expect_settled(p, A, "keeper");
    client_lose(&a);
    pair_free(p);
}

/* The client has received a message of QoS 2 here, and then gone on with another copy of its session, which
 * comes. It may still wait for the PUBREL: the id must not be used before. */
static void an_id_is_released_first(void **state)
{
    (void)state;
    struct pair *p = pair_queued(1);
    struct client a;
    pair_open(p, H, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    uint16_t id = expect_publish(&a, QOS2, "t", "1");
    client_lose(&a);
    p->stamp = pair_session(p, H, "keeper")->stamp;
    p->is_apart = true;
    pair_open(p, A, &a, &keeper5);
    expect_connack(&a, SESSION_NEW);
    client_lose(&a);
    p->is_apart = false;
    node_peers(p->b[H]->node)->link_changes++;
    pair_open(p, H, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    expect_ack(&a, PUBREL, id, 0);
    expect_nothing(&a);
    client_lose(&a);
    pair_free(p);
}

/* The client was last at the holder. A message has come here before the session did, and to the holder after
 * that had sent all that it had. */
static void comes_here_first_and_there_last(void **state)
{
    (void)state;
    struct pair *p = pair_new();
    struct client a;
    pair_subscribed(p, A, &a, &keeper5);
    client_lose(&a);
    p->is_apart = true;
    pair_subscribed(p, H, &a, &keeper5);
    client_lose(&a);
    p->is_apart = false;
    pair_arrive(p, A, 1, 2, "1");
    pair_run(p);
    p->stop = STOP_FINISH;
    node_peers(p->b[A]->node)->link_changes++;
    pair_open(p, A, &a, &keeper5);
    expect_connack(&a, SESSION_PRESENT);
    expect_texts_of(&a, "1");
    pair_arrive(p, H, 1, 2, "1");
    pair_run(p);
    expect_nothing(&a);
    client_lose(&a);
    pair_free(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_move_begins_again),
        cmocka_unit_test(a_gap_is_filled),
        cmocka_unit_test(used_after_half_a_move),
        cmocka_unit_test(each_has_had_what_the_other_has),
        cmocka_unit_test(what_was_sent_on_and_answered_is_over),
        cmocka_unit_test(an_address_ends_nothing),
        cmocka_unit_test(an_address_takes_nothing),
        cmocka_unit_test(what_comes_before_its_subscription),
        cmocka_unit_test(what_was_lost_was_not_had),
        cmocka_unit_test(had_where_nobody_answered),
        cmocka_unit_test(comes_here_first_and_there_last),
        cmocka_unit_test(an_id_is_released_first),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
