/* SPDX-License-Identifier: Apache-2.0 */
/* What concerns thousands of sessions is done piece by piece, and nobody is passed over. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include "node/core/points.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "node/core/session/wave.h"
#include "tests/unit/core/broker.h"
#include "tests/unit/series.h"

enum { MANY = 4500, ENDS_EARLY = 3, ENDS_LATE = 4400, PIECES_MAX = 100, TURN_MAX = 1000 };

static void member_open(struct broker *b, struct client *c, unsigned i, bool is_clean)
{
    char id[16];
    snprintf(id, sizeof id, "m%u", i);
    client_open(b, c, &(struct connect_how){.id = id, .version = V5, .clean = is_clean, .expiry_s = 100});
}

/* n sessions that are away, each subscribed to a filter, or to two. */
static struct broker *broker_of(unsigned n, const char *filter, const char *other, uint8_t qos)
{
    struct broker *b = broker_new();
    for (unsigned i = 0; i < n; i++) {
        struct client c;
        member_open(b, &c, i, false);
        client_subscribe(&c, 1, filter, qos);
        if (other)
            client_subscribe(&c, 2, other, 0);
        client_lose(&c);
    }
    broker_commit(b);
    return b;
}

static struct broker *broker_of_many(void)
{
    return broker_of(MANY, "all", NULL, 1);
}

/* How many sessions have got a message, in this turn and in the longest one. */
static struct {
    unsigned now, most, all;
} served;

static void on_queued(struct shard *sh, const struct told_queued *t)
{
    (void)sh, (void)t;
    served.now++;
    served.all++;
}

static void served_count(struct broker *b)
{
    served.now = served.most = served.all = 0;
    points_on_queued(b->sh, FEATURE_RULES, on_queued);
}

static void turn_ends(void)
{
    served.most = served.now > served.most ? served.now : served.most;
    served.now = 0;
}

/* Turns and commits, until so many sessions have got something. */
static void serve_all(struct broker *b, unsigned n)
{
    turn_ends();
    for (unsigned i = 0; served.all < n && i < 4 * n / TURN_MAX + PIECES_MAX; i++) {
        broker_commit(b);
        turn_ends();
        broker_wait(b, WHEEL_TICK_MS);
        turn_ends();
    }
    assert_int_equal(served.all, n);
}

static const struct connect_how stayer = {.id = "stayer", .version = V5, .expiry_s = 100};

static void publish_exactly_once(struct broker *b, struct client *s, const char *payload)
{
    client_open(b, s, &stayer);
    expect_connack(s, SESSION_NEW);
    client_publish(s, QOS2, 1, "all", payload);
    expect_nothing(s);
    broker_commit(b);
    expect_ack(s, PUBREC, 1, 0);
}

/* Whoever speaks to the same worker waits for one turn. */
static void no_turn_is_long(void **state)
{
    (void)state;
    const unsigned sessions = series_size(10000, 100000);
    struct broker *b = broker_of(sessions, "all", "+", 2);
    struct client s;
    served_count(b);
    publish_exactly_once(b, &s, "1");
    serve_all(b, sessions);
    print_message("sessions=%u served in a turn=%u\n", sessions, served.most);
    assert_in_range(served.most, 1, TURN_MAX);
    client_lose(&s);
    broker_free(b);
}

static void expect_one_each(struct broker *b, uint8_t flags)
{
    for (unsigned i = 0; i < MANY; i++) {
        struct client c;
        member_open(b, &c, i, false);
        expect_connack(&c, SESSION_PRESENT);
        expect_publish(&c, flags, "all", "1");
        expect_nothing(&c);
        client_lose(&c);
    }
}

/* The publisher was told that it is kept when some had it. A commit fails, then the node loses its power. */
static void exactly_once_through_a_crash(void **state)
{
    (void)state;
    struct broker *b = broker_of(MANY, "all", NULL, 2);
    struct client s;
    served_count(b);
    publish_exactly_once(b, &s, "1");
    broker_wait(b, WHEEL_TICK_MS);
    broker_commit_fails(b, ERR_IO);
    broker_wait(b, 1000 + WHEEL_TICK_MS);
    broker_commit(b);
    waves_give(session_find(b->sh, bytes_str("m4499"))); /* as if it left for another node */
    broker_commit(b);
    client_lose(&s);
    assert_in_range(served.all, 1, MANY - 1);
    assert_true(store_count(b->store, STORE_HANDOFF) > 1);
    broker_power_cycle(b, store_mem_clone(b->store));
    assert_int_equal(store_count(b->store, STORE_HANDOFF), 0);
    expect_one_each(b, QOS2);
    broker_free(b);
}

/* Its publisher has heard that it is not kept, and may send it again. */
static void a_message_that_is_not_stored_reaches_nobody(void **state)
{
    (void)state;
    struct broker *b = broker_of(MANY, "all", NULL, 2);
    struct client s;
    served_count(b);
    client_open(b, &s, &stayer);
    expect_connack(&s, SESSION_NEW);
    client_publish(&s, QOS2, 1, "all", "0");
    broker_commit_fails(b, ERR_IO);
    expect_ack(&s, PUBREC, 1, 0x83);
    broker_wait(b, 1000 + WHEEL_TICK_MS);
    client_publish(&s, QOS2, 1, "all", "1");
    broker_commit(b);
    expect_ack(&s, PUBREC, 1, 0);
    serve_all(b, MANY);
    broker_commit(b);
    assert_int_equal(store_count(b->store, STORE_HANDOFF), 0);
    client_lose(&s);
    expect_one_each(b, QOS2);
    broker_free(b);
}

static void client_unsubscribe(struct client *c, const char *filter)
{
    uint8_t buf[PACKET_MAX];
    uint8_t *p = be16_put(buf, 9);
    *p++ = 0;
    client_send(c, 0xa2, buf, put_text(p, filter));
}

/* Who leaves one of the lists while the message is on its way gets it once all the same. */
static void overlapping_filters(void **state)
{
    (void)state;
    struct broker *b = broker_of(MANY, "all", "+", 1);
    struct client s, c;
    b->sh->waves.number = WAVE_NUMBER_MAX;
    served_count(b);
    open_sender(b, &s, &sender5);
    client_publish(&s, QOS1, 1, "all", "1");
    for (unsigned i = 0; i < MANY; i += 100) {
        member_open(b, &c, i, false);
        client_unsubscribe(&c, i % 200 ? "+" : "all");
        client_lose(&c);
        if (i % 1000 == 0) {
            broker_commit(b);
            broker_wait(b, WHEEL_TICK_MS);
        }
    }
    for (unsigned i = 0; !client_has_packet(&s) && i < PIECES_MAX; i++) {
        broker_commit(b);
        broker_wait(b, WHEEL_TICK_MS);
    }
    expect_ack(&s, PUBACK, 1, 0);
    client_lose(&s);
    for (unsigned i = 0; i < MANY; i++) {
        member_open(b, &c, i, false);
        expect_connack(&c, SESSION_PRESENT);
        if (i % 200 != 0 || client_has_packet(&c)) /* else QoS 0 was left when its turn came */
            expect_publish(&c, QOS1, "all", "1");
        expect_nothing(&c);
        client_lose(&c);
    }
    broker_free(b);
}

/* More messages than may wait: the publisher is not read for a while, and nobody else waits longer for that.
 */
static void a_publisher_that_is_faster(void **state)
{
    (void)state;
    enum { MESSAGES = 25 };
    struct broker *b = broker_of_many();
    struct client s;
    unsigned pauses = 0;
    char text[8];
    served_count(b);
    open_sender(b, &s, &sender5);
    for (unsigned i = 1; i <= MESSAGES; i++) {
        snprintf(text, sizeof text, "%u", i);
        client_publish(&s, QOS1, (uint16_t)i, "all", text);
        turn_ends();
        pauses += s.conn.read_paused;
        for (unsigned k = 0; s.conn.read_paused && k < PIECES_MAX; k++) {
            broker_commit(b);
            turn_ends();
            broker_wait(b, WHEEL_TICK_MS);
            turn_ends();
        }
        assert_false(s.conn.read_paused);
    }
    serve_all(b, MANY * MESSAGES);
    broker_commit(b);
    assert_in_range(pauses, 1, MESSAGES - 1);
    assert_in_range(served.most, 1, TURN_MAX);
    for (unsigned i = 1; i <= MESSAGES; i++)
        expect_ack(&s, PUBACK, (uint16_t)i, 0);
    client_lose(&s);
    for (unsigned i = 0; i < MANY; i += 100) {
        struct client c;
        member_open(b, &c, i, false);
        expect_connack(&c, SESSION_PRESENT);
        for (unsigned k = 1; k <= MESSAGES; k++) {
            snprintf(text, sizeof text, "%u", k);
            expect_publish(&c, QOS1, "all", text);
        }
        client_lose(&c);
    }
    broker_free(b);
}

static void member_ends(struct broker *b, unsigned i)
{
    struct client c;
    member_open(b, &c, i, true);
    client_lose(&c);
}

static void expect_both(struct broker *b, unsigned i)
{
    struct client c;
    member_open(b, &c, i, false);
    expect_connack(&c, SESSION_PRESENT);
    expect_publish(&c, QOS1, "all", "1");
    expect_publish(&c, QOS1, "all", "2");
    expect_nothing(&c);
    client_lose(&c);
}

/* Two messages; meanwhile one who has the first and one who has not are gone. */
static void a_message_to_many(void **state)
{
    (void)state;
    struct broker *b = broker_of_many();
    struct client s;
    unsigned pieces = 0;
    open_sender(b, &s, &sender5);
    client_publish(&s, QOS1, 1, "all", "1");
    client_publish(&s, QOS1, 2, "all", "2");
    for (; !client_has_packet(&s) && pieces < PIECES_MAX; pieces++) {
        broker_wait(b, WHEEL_TICK_MS);
        if (pieces == 1) {
            member_ends(b, ENDS_EARLY);
            member_ends(b, ENDS_LATE);
        }
        broker_commit(b);
    }
    assert_true(pieces > 2 && pieces < PIECES_MAX);
    expect_ack(&s, PUBACK, 1, 0);
    while (!client_has_packet(&s) && pieces++ < PIECES_MAX) {
        broker_wait(b, WHEEL_TICK_MS);
        broker_commit(b);
    }
    expect_ack(&s, PUBACK, 2, 0);
    client_lose(&s);
    for (unsigned i = 0; i < MANY; i++) {
        if (i != ENDS_EARLY && i != ENDS_LATE)
            expect_both(b, i);
    }
    broker_free(b);
}

static void the_end_of_many(void **state)
{
    (void)state;
    struct broker *b = broker_of_many();
    struct client c;
    b->mono_ms += 101000;
    b->wall_ms += 101000;
    broker_clock_set(b);
    shard_tick(b->sh);
    assert_in_range(broker_sessions(b), 1, MANY - 1);
    member_open(b, &c, MANY - 1, false); /* whose turn has not come yet */
    broker_commit(b);
    expect_connack(&c, SESSION_NEW);
    client_lose(&c);
    for (unsigned i = 0; i < PIECES_MAX; i++) {
        broker_wait(b, WHEEL_TICK_MS);
        broker_commit(b);
    }
    assert_int_equal(broker_sessions(b), 1);
    assert_int_equal(store_count(b->store, STORE_SUBS), 0);
    broker_free(b);
}

static void the_end_of_many_subscriptions(void **state)
{
    (void)state;
    struct broker *b = broker_new();
    struct client c, s;
    client_open(b, &c, &(struct connect_how){.id = "greedy", .version = V5, .clean = true});
    for (unsigned i = 0; i < MANY; i++) {
        char filter[16];
        snprintf(filter, sizeof filter, "t/%u", i);
        client_subscribe(&c, 1, filter, 1);
    }
    client_lose(&c);
    assert_int_equal(broker_sessions(b), 0);
    assert_in_range(inspect_routes(b->sh), 1, MANY - 1);
    open_sender(b, &s, &sender5);
    client_publish(&s, QOS1, 1, "t/1", "x");
    expect_ack(&s, PUBACK, 1, 0x10);
    client_open(b, &c, &(struct connect_how){.id = "greedy", .version = V5, .clean = true});
    client_subscribe(&c, 1, "t/1", 0);
    broker_wait(b, PIECES_MAX * WHEEL_TICK_MS);
    assert_int_equal(inspect_routes(b->sh), 1);
    client_lose(&s);
    client_lose(&c);
    broker_free(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_turn_is_long),
        cmocka_unit_test(a_message_to_many),
        cmocka_unit_test(exactly_once_through_a_crash),
        cmocka_unit_test(a_message_that_is_not_stored_reaches_nobody),
        cmocka_unit_test(overlapping_filters),
        cmocka_unit_test(a_publisher_that_is_faster),
        cmocka_unit_test(the_end_of_many),
        cmocka_unit_test(the_end_of_many_subscriptions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
