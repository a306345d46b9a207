/* SPDX-License-Identifier: Apache-2.0 */
/* What a session is after the node lost power: how long it is kept, its will, and whose the client id is. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "tests/unit/core/broker.h"

#include "node/core/session/session.h"
#include "node/core/shard_i.h"

#include "proto/record/record.h"

enum { EXPIRY_S = 4, HOUR_MS = 3600000 };

static const struct connect_how guest = {.id = "guest", .version = V5, .expiry_s = EXPIRY_S};

/* The node loses power with all that is committed, and is back after so long. */
static void power_cycle(struct broker *b, uint64_t away_ms)
{
    struct store *committed = store_mem_clone(b->store);
    b->wall_ms += away_ms;
    broker_power_cycle(b, committed);
}

/* What the store has of its only session; end with record_session_fini(). */
static void record_read(struct broker *b, struct record_session *r, uint64_t *number)
{
    static const uint8_t first = 0;
    struct store_reader *reader;
    struct bytes key, value;
    assert_int_equal(store_reader_new(&reader, b->store), OK);
    assert_int_equal(store_read_begin(reader), OK);
    assert_int_equal(store_seek(reader, STORE_SESSIONS, bytes_of(&first, 1), &key, &value), OK);
    *number = be64_get(key.p);
    assert_true(record_session_read(r, value));
    store_read_end(reader);
    store_reader_free(reader);
}

/* The record as it is without the field for the stamp. */
static void stamp_remove(struct broker *b, uint64_t offline_since_ms)
{
    struct record_session r;
    uint64_t number;
    uint8_t key[8];
    struct store_batch batch;
    const struct store_batch *p = &batch;
    record_read(b, &r, &number);
    r.stamp = 0;
    r.offline_since_ms = offline_since_ms;
    be64_put(key, number);
    store_batch_init(&batch);
    record_session_put(
        store_batch_reserve(&batch, STORE_SESSIONS, bytes_of(key, sizeof key), record_session_size(&r)), &r);
    assert_int_equal(store_commit(b->store, &p, 1), OK);
    store_batch_fini(&batch);
    record_session_fini(&r);
}

static uint64_t stamp_of(struct broker *b, const char *id)
{
    const struct session *s = session_find(b->sh, bytes_str(id));
    assert_non_null(s);
    return s->stamp;
}

/* Connected for longer than its expiry; then a message comes that the client does not acknowledge. */
static void stay_and_miss_one(struct broker *b, struct client *c)
{
    struct client s;
    open_subscribed(b, c, &guest);
    broker_wait(b, 6000);
    open_sender(b, &s, &sender);
    client_publish(&s, QOS1, 7, "t", "kept");
    broker_commit(b);
    expect_ack(&s, PUBACK, 7, 0);
    expect_publish(c, QOS1, "t", "kept");
    client_lose(&s);
}

/* Neither what it was promised nor its subscription went with the power, however long the node was away. */
static void expect_kept(struct broker *b)
{
    struct client c, s;
    broker_wait(b, 1000);
    client_open(b, &c, &guest);
    expect_connack(&c, SESSION_PRESENT);
    client_ack(&c, 0x40, expect_publish(&c, QOS1, "t", "kept"));
    open_sender(b, &s, &sender);
    client_publish(&s, 0, 0, "t", "live");
    expect_publish(&c, 0, "t", "live");
    client_lose(&s);
    client_lose(&c);
}

static void an_online_session_counts_from_the_start(void **state)
{
    (void)state;
    struct broker *b = broker_new();
    struct client c;
    stay_and_miss_one(b, &c);
    struct store *committed = store_mem_clone(b->store); /* while it is connected */
    client_lose(&c);
    b->wall_ms += HOUR_MS;
    broker_power_cycle(b, committed);
    expect_kept(b);
    broker_commit(b);
    power_cycle(b, 1000); /* offline when the power went: these seconds count */
    assert_int_equal(broker_sessions(b), 1);
    broker_wait(b, EXPIRY_S * 1000);
    assert_int_equal(broker_sessions(b), 0);
    broker_free(b);
}

/* A resumed session's record has no old offline time either. */
static void a_resumed_session_counts_from_the_start(void **state)
{
    (void)state;
    struct broker *b = broker_new();
    struct client c;
    open_subscribed(b, &c, &guest);
    client_lose(&c);
    broker_commit(b);
    broker_wait(b, 3000);
    client_open(b, &c, &guest);
    expect_connack(&c, SESSION_PRESENT);
    broker_commit(b);
    broker_wait(b, 3000);
    struct store *committed = store_mem_clone(b->store);
    client_lose(&c);
    broker_power_cycle(b, committed);
    broker_wait(b, 3000);
    assert_int_equal(broker_sessions(b), 1);
    broker_free(b);
}

static void a_record_without_a_stamp_counts_from_the_start(void **state)
{
    (void)state;
    struct broker *b = broker_new();
    struct client c;
    uint64_t created_ms = b->wall_ms;
    stay_and_miss_one(b, &c);
    struct store *committed = store_mem_clone(b->store);
    client_lose(&c);
    broker_power_cycle(b, committed);
    stamp_remove(b, created_ms);
    power_cycle(b, HOUR_MS);
    /* Another node to which the client went later has the better claim. */
    assert_int_equal(stamp_of(b, "guest"), created_ms << 16);
    expect_kept(b);
    broker_free(b);
}

/* The will of a client that was online waits its delay from the start on: the client may be back before. */
static void a_will_waits_its_delay_from_the_start(void **state)
{
    (void)state;
    struct broker *b = broker_new();
    struct client c, w;
    const struct connect_how how = {
        .id = "guest", .version = V5, .expiry_s = 100, .will_topic = "w", .will_delay_s = 5};
    client_open(b, &c, &how);
    expect_connack(&c, SESSION_NEW);
    broker_commit(b);
    broker_wait(b, 10000);
    struct store *committed = store_mem_clone(b->store);
    client_lose(&c);
    broker_power_cycle(b, committed);
    open_sender(b, &w, &sender5);
    client_subscribe(&w, 1, "w", 0);
    expect_suback(&w, 1, 0);
    broker_wait(b, 4000);
    expect_nothing(&w);
    broker_wait(b, 1100);
    expect_publish(&w, 0, "w", "bye");
    client_lose(&w);
    broker_free(b);
}

/* A will that came with a clean start, or with MQTT 3, is kept for it too: the node has promised it. */
static void the_will_of_a_clean_session_outlives_the_node(void **state)
{
    (void)state;
    for (int how = 0; how < 3; how++) {
        struct broker *b = broker_new();
        struct client c, w;
        client_open(b, &c,
                    &(struct connect_how){
                        .id = "guest", .version = how ? V311 : V5, .clean = true, .will_topic = "w"});
        expect_connack(&c, SESSION_NEW);
        broker_commit(b);
        if (how == 2) /* it has said goodbye */
            client_disconnect(&c);
        broker_commit(b);
        struct store *committed = store_mem_clone(b->store);
        if (how < 2)
            client_lose(&c);
        broker_power_cycle(b, committed);
        open_sender(b, &w, &sender5);
        client_subscribe(&w, 1, "w", 0);
        expect_suback(&w, 1, 0);
        broker_wait(b, 200);
        if (how < 2)
            expect_publish(&w, 0, "w", "bye");
        expect_nothing(&w);
        broker_commit(b);
        assert_int_equal(store_count(b->store, STORE_SESSIONS), 0);
        assert_int_equal(broker_sessions(b), 1);
        client_lose(&w);
        broker_free(b);
    }
}

/* The client is back before the will is looked at: the old session has ended, and "offline" comes first. */
static void a_client_that_is_back_is_mourned_before(void **state)
{
    (void)state;
    const struct connect_how guest5 = {.id = "guest", .version = V5, .will_topic = "w"};
    struct broker *b = broker_new();
    struct client c, w;
    client_open(b, &c, &guest5);
    expect_connack(&c, SESSION_NEW);
    broker_commit(b);
    struct store *committed = store_mem_clone(b->store);
    client_lose(&c);
    broker_power_cycle(b, committed);
    open_sender(b, &w, &sender5);
    client_subscribe(&w, 1, "w", 0);
    expect_suback(&w, 1, 0);
    client_open(b, &c, &guest5);
    expect_publish(&w, 0, "w", "bye");
    broker_commit(b);
    expect_connack(&c, SESSION_NEW);
    broker_wait(b, 200);
    expect_nothing(&w);
    client_disconnect(&c);
    client_lose(&w);
    broker_free(b);
}

static void the_claim_is_as_old_as_it_was(void **state)
{
    (void)state;
    struct broker *b = broker_new();
    struct client c;
    open_subscribed(b, &c, &keeper5);
    uint64_t stamp = stamp_of(b, "keeper");
    struct store *committed = store_mem_clone(b->store);
    broker_wait(b, 2000);
    client_lose(&c);
    broker_power_cycle(b, committed);
    assert_int_equal(stamp_of(b, "keeper"), stamp);
    client_open(b, &c, &keeper5);
    expect_connack(&c, SESSION_PRESENT);
    assert_true(stamp_of(b, "keeper") > stamp);
    stamp = stamp_of(b, "keeper");
    client_lose(&c);
    broker_commit(b);
    power_cycle(b, 2000);
    assert_int_equal(stamp_of(b, "keeper"), stamp);
    broker_free(b);
}

/* Other nodes know a session by its number, perhaps for longer than it lives. */
static void a_number_is_not_used_again(void **state)
{
    (void)state;
    struct broker *b = broker_new();
    struct client c;
    uint64_t numbers[2];
    for (unsigned i = 0; i < 2; i++) {
        open_subscribed(b, &c, &guest);
        numbers[i] = session_find(b->sh, bytes_str("guest"))->number;
        client_lose(&c);
        session_end(session_find(b->sh, bytes_str("guest")));
        broker_commit(b);
        b->conf.epoch++;
        power_cycle(b, 1000);
    }
    assert_true(numbers[1] > numbers[0]);
    broker_free(b);
}

static uint32_t window_slots(struct broker *b)
{
    return session_find(b->sh, bytes_str("guest"))->q->win.mask + 1;
}

/* Each start leaves a gap in the queue's numbers, and the client acknowledges nothing. */
static void restarts_do_not_bloat_the_window(void **state)
{
    enum { RESTARTS = 20 };
    struct broker *b = broker_new();
    struct client c, s;
    (void)state;
    open_subscribed(b, &c, &guest);
    client_lose(&c);
    for (int i = 0; i < RESTARTS; i++) {
        open_sender(b, &s, &sender);
        client_publish(&s, QOS1, 7, "t", "kept");
        broker_commit(b);
        client_lose(&s);
        power_cycle(b, 0);
    }
    client_open(b, &c, &guest);
    broker_commit(b);
    expect_connack(&c, 1);
    for (int i = 0; i < RESTARTS; i++)
        expect_publish(&c, QOS1, "t", "kept");
    assert_in_range(window_slots(b), RESTARTS, 2048);
    client_lose(&c);
    broker_free(b);
}

static void a_gap_behind_no_message_takes_no_slots(void **state)
{
    struct broker *b = broker_new();
    struct client c, s;
    (void)state;
    open_subscribed(b, &c, &guest);
    open_sender(b, &s, &sender);
    client_publish(&s, QOS1, 7, "t", "before");
    broker_commit(b);
    client_ack(&c, 0x40, expect_publish(&c, QOS1, "t", "before"));
    client_lose(&c);
    client_lose(&s);
    broker_commit(b);
    power_cycle(b, 0);
    client_open(b, &c, &guest);
    open_sender(b, &s, &sender);
    client_publish(&s, QOS1, 7, "t", "after");
    broker_commit(b);
    expect_connack(&c, 1);
    assert_int_equal(expect_publish(&c, QOS1, "t", "after"), 2 + SENDQ_RESERVE_MIN);
    assert_in_range(window_slots(b), 1, 8);
    client_lose(&c);
    client_lose(&s);
    broker_free(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_online_session_counts_from_the_start),
        cmocka_unit_test(a_resumed_session_counts_from_the_start),
        cmocka_unit_test(a_record_without_a_stamp_counts_from_the_start),
        cmocka_unit_test(a_will_waits_its_delay_from_the_start),
        cmocka_unit_test(the_will_of_a_clean_session_outlives_the_node),
        cmocka_unit_test(a_client_that_is_back_is_mourned_before),
        cmocka_unit_test(the_claim_is_as_old_as_it_was),
        cmocka_unit_test(a_number_is_not_used_again),
        cmocka_unit_test(restarts_do_not_bloat_the_window),
        cmocka_unit_test(a_gap_behind_no_message_takes_no_slots),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
