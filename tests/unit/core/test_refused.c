/* SPDX-License-Identifier: Apache-2.0 */
/* Messages that are refused for as long as others want it so: a client of MQTT 3 cannot be told, and sends
 * again what its connection ended with. So it goes on. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "tests/unit/core/two_shards.h"

/* Publishes with QoS 1 and 2, and is told that it was done. */
static void publish_acked(struct client *s, uint8_t flags, const char *topic, const char *payload)
{
    client_publish(s, flags | QOS1, 7, topic, payload);
    broker_commit(s->broker);
    expect_ack(s, PUBACK, 7, 0);
    client_publish(s, flags | QOS2, 8, topic, payload);
    broker_commit(s->broker);
    expect_ack(s, PUBREC, 8, 0);
    client_ack(s, 0x62, 8);
    broker_commit(s->broker);
    expect_ack(s, PUBCOMP, 8, 0);
    assert_int_equal(s->conn.state, CONN_OPEN);
}

static void a_full_queue_ends_no_publisher(void **state)
{
    (void)state;
    struct broker *b = broker_new();
    struct client a, s;
    b->settings.queue_len_max = 1;
    open_subscribed(b, &a, &keeper);
    client_lose(&a);
    open_sender(b, &s, &sender);
    client_publish(&s, QOS1, 1, "t/1", "kept");
    broker_commit(b);
    expect_ack(&s, PUBACK, 1, 0);
    publish_acked(&s, 0, "t/1", "dropped");
    assert_int_equal(broker_count(b, C_DROPPED_QUEUE_FULL), 2);
    client_lose(&s);
    client_open(b, &a, &keeper);
    expect_connack(&a, SESSION_PRESENT);
    client_ack(&a, 0x40, expect_publish(&a, QOS1, "t/1", "kept"));
    expect_nothing(&a);
    client_lose(&a);
    broker_free(b);
}

/* Who has subscribed gets it all the same, and once, though the publisher sends it again. */
static void a_limit_of_retained_messages_ends_no_publisher(void **state)
{
    (void)state;
    struct broker *b = broker_new();
    struct client a, s;
    b->settings.retained_payload_max = 3;
    b->settings.retained_count_max = 1;
    client_open(b, &a, &(struct connect_how){.id = "reader", .version = V311, .clean = true});
    expect_connack(&a, SESSION_NEW);
    client_subscribe(&a, 1, "r/#", 0);
    expect_suback(&a, 1, 0);
    open_sender(b, &s, &sender);
    publish_acked(&s, RETAIN, "r/1", "long");
    publish_acked(&s, RETAIN, "r/1", "1");
    publish_acked(&s, RETAIN, "r/2", "2");
    assert_int_equal(broker_count(b, C_RETAINED_REFUSED), 4);
    for (unsigned i = 0; i < 6; i++)
        expect_publish(&a, 0, i < 2 ? "r/1" : i < 4 ? "r/1" : "r/2", i < 2 ? "long" : i < 4 ? "1" : "2");
    client_publish(&s, QOS2 | RETAIN, 9, "r/1", "long");
    expect_ack(&s, PUBREC, 9, 0);
    client_publish(&s, QOS2 | RETAIN | DUP, 9, "r/1", "long");
    expect_ack(&s, PUBREC, 9, 0);
    expect_publish(&a, 0, "r/1", "long");
    expect_nothing(&a);
    client_lose(&a);
    client_lose(&s);
    broker_free(b);
}

static void a_limit_of_delayed_messages_ends_no_publisher(void **state)
{
    (void)state;
    struct broker *b = broker_new();
    struct client s;
    b->settings.delayed_available = true;
    b->settings.delayed_count_max = 1;
    open_sender(b, &s, &sender);
    client_publish(&s, QOS1, 1, "$delayed/60/t", "kept");
    broker_commit(b);
    expect_ack(&s, PUBACK, 1, 0);
    publish_acked(&s, 0, "$delayed/60/t", "dropped");
    assert_int_equal(broker_count(b, C_DELAYED_REFUSED), 2);
    client_lose(&s);
    broker_free(b);
}

/* ---- the log -------------------------------------------------------------------------------------- */

static unsigned queue_lines, limit_lines;

static void log_count(struct log_sink *s, enum log_level level, const char *line, size_t n)
{
    (void)s, (void)n;
    if (level < LOG_NOTICE)
        return;
    queue_lines += strstr(line, "queue full client_id=\"keeper\"") != NULL;
    limit_lines += strstr(line, "topic=\"r/1\" what=\"a limit of retained messages is reached\"") != NULL;
}

static void the_log_says_it_once(void **state)
{
    (void)state;
    struct broker *b = broker_new();
    struct client a, s;
    b->log.write = log_count;
    b->settings.queue_len_max = 1;
    b->settings.retained_payload_max = 1;
    open_subscribed(b, &a, &keeper);
    client_lose(&a);
    open_sender(b, &s, &sender);
    for (unsigned i = 0; i < 3; i++) {
        client_publish(&s, QOS1, 1, "t/1", "x");
        client_publish(&s, QOS1 | RETAIN, 1, "r/1", "long");
        assert_int_equal(queue_lines, i > 0);
        assert_int_equal(limit_lines, i > 0 ? 2 : 1); /* of 4 it would be the third */
    }
    client_lose(&s);
    broker_free(b);
}

/* ---- by another worker ---------------------------------------------------------------------------- */

/* A subscriber of t/# on shard 1 is away; one message is in its queue, where there is room for one. The
 * publisher is on shard 0. */
static struct broker *two_shards(struct client *s, const struct connect_how *how)
{
    struct broker *b = broker_with_two_shards();
    struct client a;
    b->settings.queue_len_max = 1;
    at_shard(b, 1);
    open_subscribed(b, &a, &keeper);
    client_lose(&a);
    at_shard(b, 0);
    open_sender(b, s, how);
    client_publish(s, QOS1, 1, "t/1", "kept");
    carry(b);
    at_shard(b, 1);
    broker_commit(b);
    carry(b);
    expect_ack(s, PUBACK, 1, 0);
    at_shard(b, 0);
    return b;
}

static void a_full_queue_of_another_worker(void **state)
{
    (void)state;
    struct client s;
    struct broker *b = two_shards(&s, &sender);
    for (uint16_t id = 2; id < 4; id++) {
        client_publish(&s, id == 2 ? QOS1 : QOS2, id, "t/1", "dropped");
        expect_nothing(&s);
        carry(b);
        carry(b);
        expect_ack(&s, id == 2 ? PUBACK : PUBREC, id, 0);
    }
    client_lose(&s);
    broker_free(b);
    b = two_shards(&s, &sender5);
    client_publish(&s, QOS1, 2, "t/1", "dropped");
    carry(b);
    carry(b);
    expect_ack(&s, PUBACK, 2, 0x97);
    client_lose(&s);
    broker_free(b);
}

/* That passes: the message comes again with the next connection, and is kept. */
static void a_full_disk_of_another_worker(void **state)
{
    (void)state;
    struct client s;
    struct broker *b = two_shards(&s, &sender);
    b->settings.queue_len_max = 2;
    client_publish(&s, QOS1, 2, "t/1", "lost");
    carry(b);
    at_shard(b, 1);
    broker_commit_fails(b, ERR_NOSPC);
    carry(b);
    broker_turn_end(s.conn.shard);
    expect_nothing(&s);
    assert_int_equal(s.conn.end, CONN_END_STORE);
    client_lose(&s);
    broker_free(b);
}

/* The refusal comes when the publisher has begun a new session, which uses the same packet id. */
static void a_late_refusal_is_not_about_a_later_session(void **state)
{
    (void)state;
    struct client s;
    struct broker *b = two_shards(&s, &sender5);
    client_publish(&s, QOS2, 2, "t/1", "refused");
    client_lose(&s);
    open_sender(b, &s, &sender5);
    client_publish(&s, QOS2, 2, "other", "accepted");
    broker_commit(b);
    expect_ack(&s, PUBREC, 2, 0x10);
    carry(b);
    carry(b);
    client_ack(&s, 0x62, 2);
    expect_ack(&s, PUBCOMP, 2, 0);
    client_lose(&s);
    broker_free(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_queue_ends_no_publisher),
        cmocka_unit_test(a_limit_of_retained_messages_ends_no_publisher),
        cmocka_unit_test(a_limit_of_delayed_messages_ends_no_publisher),
        cmocka_unit_test(the_log_says_it_once),
        cmocka_unit_test(a_full_queue_of_another_worker),
        cmocka_unit_test(a_full_disk_of_another_worker),
        cmocka_unit_test(a_late_refusal_is_not_about_a_later_session),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
