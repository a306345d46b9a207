/* SPDX-License-Identifier: Apache-2.0 */
/* What is written once for many subscribers is right for each of them, and how much may wait for a slow one.
 */
#include "proto/base/check.h"
#include "tests/unit/core/broker.h"

#include <stdio.h>

enum { PAYLOAD = 1000, LARGE = 700000, SUBSCRIBERS = 12 };

/* A PUBLISH of any size, with 'a' to 'z' again and again, at b; its end. */
static uint8_t *put_publish(uint8_t *b, const struct client *c, uint8_t flags, uint16_t id, size_t payload_n)
{
    size_t body_n = 3 + (flags & 6 ? 2 : 0) + (c->version == V5 ? 1 : 0) + payload_n;
    uint8_t *p = b;
    *p++ = 0x30 | flags;
    for (size_t left = body_n; left || p == b + 1; left >>= 7)
        *p++ = (uint8_t)((left & 127) | (left > 127 ? 128 : 0));
    p = put_text(p, "t");
    if (flags & 6)
        p = be16_put(p, id);
    if (c->version == V5)
        *p++ = 0;
    for (size_t i = 0; i < payload_n; i++)
        *p++ = (uint8_t)('a' + i % 26);
    return p;
}

static void publish_of(struct client *c, uint8_t flags, uint16_t id, size_t payload_n)
{
    uint8_t *b = malloc(payload_n + 20), *p;
    assert_non_null(b);
    p = put_publish(b, c, flags, id, payload_n);
    assert_int_equal(conn_feed(&c->conn, b, (size_t)(p - b)), p - b);
    free(b);
    client_pull(c);
}

static void expect_large(struct client *c, uint8_t flags, size_t payload_n)
{
    uint8_t got;
    uint16_t id = 0;
    struct bytes topic;
    struct cursor body = expect_packet(c, 3, &got);
    assert_int_equal(got, flags);
    assert_true(cursor_lenbytes(&body, &topic) && bytes_eq(topic, bytes_str("t")));
    if (flags & 6)
        assert_true(cursor_u16(&body, &id) && id);
    skip_props(c, &body);
    assert_int_equal(cursor_left(&body), payload_n);
    for (size_t i = 0; i < payload_n; i++)
        assert_int_equal(body.p[i], 'a' + i % 26);
    if (id)
        client_ack(c, 0x40, id);
}

/* Versions, QoS, packet ids and the retain flag differ; between two messages some are sent something else. */
static void each_has_its_own(void **state)
{
    (void)state;
    struct broker *b = broker_new();
    struct client p, s[SUBSCRIBERS];
    char id[8];
    open_sender(b, &p, &sender5);
    for (unsigned i = 0; i < SUBSCRIBERS; i++) {
        snprintf(id, sizeof id, "s%u", i);
        client_open(b, &s[i], &(struct connect_how){.id = id, .version = i & 1 ? V5 : V311, .clean = true});
        expect_connack(&s[i], SESSION_NEW);
        uint8_t as_published = (i & 5) == 5 ? 8 : 0;
        client_subscribe(&s[i], 1, "t", (uint8_t)((i >> 1 & 1) | as_published));
        expect_suback(&s[i], 1, i >> 1 & 1);
    }
    static const size_t sizes[] = {10, PAYLOAD, 20000};
    for (unsigned k = 0; k < array_len(sizes); k++) {
        publish_of(&p, QOS1 | RETAIN, (uint16_t)(k + 1), sizes[k]);
        client_send(&s[k], 0xc0, NULL, NULL); /* PINGREQ */
        publish_of(&p, 0, 0, sizes[k]);
        for (unsigned i = 0; i < SUBSCRIBERS; i++) {
            uint8_t retain = (i & 5) == 5 ? RETAIN : 0;
            expect_large(&s[i], (uint8_t)((i >> 1 & 1 ? QOS1 : 0) | retain), sizes[k]);
            if (i == k)
                expect_packet(&s[i], 13, NULL);
            expect_large(&s[i], 0, sizes[k]);
            expect_nothing(&s[i]);
        }
    }
    for (unsigned i = 0; i < SUBSCRIBERS; i++)
        client_lose(&s[i]);
    client_lose(&p);
    broker_free(b);
}

/* Two would fill its buffer; a link that takes one after the other needs more than that to wait. */
static void a_few_large_ones_may_wait(void **state)
{
    (void)state;
    struct broker *b = broker_new();
    struct client p, s;
    open_sender(b, &p, &sender5);
    open_sender(b, &s, &(struct connect_how){.id = "slow", .version = V311, .clean = true});
    client_subscribe(&s, 1, "t", 0);
    expect_suback(&s, 1, 0);
    s.conn.write_blocked = 1;
    for (unsigned i = 0; i < 6; i++)
        publish_of(&p, 0, 0, LARGE);
    assert_int_equal(broker_count(b, C_MESSAGES_QOS0_SENT), 4);
    assert_int_equal(broker_count(b, C_DROPPED_SLOW_READER), 2);
    s.conn.write_blocked = 0;
    for (unsigned i = 0; i < 4; i++)
        expect_large(&s, 0, LARGE);
    expect_nothing(&s);
    client_lose(&s);
    client_lose(&p);
    broker_free(b);
}

static void large_ones_leave_room_for_small_ones(void **state)
{
    (void)state;
    struct broker *b = broker_new();
    struct client p, s;
    const unsigned fitting = b->settings.outbuf_bytes_max / PAYLOAD;
    open_sender(b, &p, &sender5);
    open_sender(b, &s, &(struct connect_how){.id = "slow", .version = V311, .clean = true});
    client_subscribe(&s, 1, "t", 0);
    expect_suback(&s, 1, 0);
    s.conn.write_blocked = 1;
    for (unsigned i = 0; i < 4; i++) {
        publish_of(&p, 0, 0, LARGE);
        publish_of(&p, 0, 0, 2);
    }
    assert_int_equal(broker_count(b, C_DROPPED_SLOW_READER), 0);
    for (unsigned i = 0; i < 2 * fitting; i++)
        publish_of(&p, 0, 0, PAYLOAD);
    assert_in_range(broker_count(b, C_DROPPED_SLOW_READER), fitting, fitting + 10); /* headers count too */
    for (unsigned i = 0; i < 4; i++) {
        expect_large(&s, 0, LARGE);
        expect_large(&s, 0, 2);
    }
    client_lose(&s);
    client_lose(&p);
    broker_free(b);
}

/* A worker reads into a buffer that can be sent from: one subscriber more is no copy more. Who is behind does
 * not hold the buffer up. */
static void what_was_read_is_sent_from_there(void **state)
{
    (void)state;
    enum { EACH = 5000 };
    struct broker *b = broker_new();
    struct outpool *pool = shard_outpool(b->sh);
    struct client p, s[3];
    struct iovec iov[4];
    open_sender(b, &p, &sender5);
    for (unsigned i = 0; i < array_len(s); i++) {
        char id[] = {(char)('0' + i), 0};
        open_sender(b, &s[i], &(struct connect_how){.id = id, .version = i ? V5 : V311, .clean = true});
        client_subscribe(&s[i], 1, "t", i == 1);
        expect_suback(&s[i], 1, i == 1);
    }
    s[2].conn.write_blocked = 1;
    struct outshare *in = pool->input = outpool_room(pool, 4 * EACH);
    uint8_t *end = put_publish(put_publish(in->b, &p, 0, 0, EACH), &p, QOS1 | RETAIN, 1, EACH);
    assert_int_equal(conn_feed(&p.conn, in->b, (size_t)(end - in->b)), end - in->b);
    pool->input = NULL;
    assert_int_equal(outbuf_iov(&s[1].conn.out, iov, 4), 3);
    assert_ptr_equal(iov[0].iov_base, in->b); /* the whole packet; of the next one the payload */
    assert_ptr_equal((uint8_t *)iov[2].iov_base + iov[2].iov_len, end);
    assert_int_equal(s[0].conn.out.segs_n, 2); /* of another version: payloads */
    assert_int_equal(s[2].conn.out.segs_n, 0);
    assert_int_equal(in->n, end - in->b);
    outbuf_own(&s[0].conn.out, pool); /* its socket takes no more */
    assert_int_equal(s[0].conn.out.segs_n, 0);
    client_pull(&s[1]);
    assert_int_equal(in->refs, 1);
    memset(in->b, 0, in->cap);
    outshare_unref(pool, in);
    for (unsigned i = 0; i < array_len(s); i++) {
        s[i].conn.write_blocked = 0;
        client_pull(&s[i]);
        expect_large(&s[i], 0, EACH);
        expect_large(&s[i], i == 1 ? QOS1 : 0, EACH);
        expect_nothing(&s[i]);
        client_lose(&s[i]);
    }
    client_pull(&p);
    client_lose(&p);
    broker_free(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_has_its_own),
        cmocka_unit_test(a_few_large_ones_may_wait),
        cmocka_unit_test(large_ones_leave_room_for_small_ones),
        cmocka_unit_test(what_was_read_is_sent_from_there),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
