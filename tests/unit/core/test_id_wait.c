/* SPDX-License-Identifier: Apache-2.0 */
/* A client leaves one message unacknowledged, until its packet id is due again. */
#include "tests/unit/core/broker.h"

#include <stdio.h>

enum { IDS = 65535, PROTOCOL_ERROR = 0x82 };

struct pair {
    struct broker *b;
    struct client subscriber, sender;
    uint16_t held_id;
    unsigned published, received;
};

static void publish(struct pair *p, unsigned n)
{
    char payload[16];
    for (unsigned i = 0; i < n; i++) {
        snprintf(payload, sizeof payload, "%u", p->published++);
        client_publish(&p->sender, QOS1, 1, "t/1", payload);
    }
    if (p->subscriber.conn.out_waits)
        conn_on_writable(&p->subscriber.conn);
}

static uint16_t receive(struct pair *p)
{
    char payload[16];
    snprintf(payload, sizeof payload, "%u", p->received++);
    if (!client_has_packet(&p->subscriber))
        broker_commit(p->b);
    return expect_publish(&p->subscriber, QOS1, "t/1", payload);
}

/* Goes on until so many have arrived in all. */
static void exchange(struct pair *p, unsigned total, unsigned at_once)
{
    while (p->received < total) {
        if (p->received == p->published)
            publish(p, at_once);
        const uint16_t id = receive(p);
        assert_int_not_equal(id, p->held_id);
        client_ack(&p->subscriber, PUBACK << 4, id);
    }
}

static void pair_init(struct pair *p, const struct connect_how *how)
{
    *p = (struct pair){.b = broker_new()};
    client_open(p->b, &p->subscriber, how);
    client_subscribe(&p->subscriber, 1, "t/1", 1);
    broker_commit(p->b);
    expect_connack(&p->subscriber, SESSION_NEW);
    expect_suback(&p->subscriber, 1, 1);
    open_sender(p->b, &p->sender, &sender);
    publish(p, 1);
    p->held_id = receive(p);
    broker_commit(p->b);
}

static void pair_fini(struct pair *p)
{
    client_lose(&p->subscriber);
    client_lose(&p->sender);
    broker_free(p->b);
}

static void a_clean_session_skips_the_id_until_it_is_free(void **state)
{
    struct pair p;
    (void)state;
    pair_init(&p, &(struct connect_how){.id = "clean", .version = V311, .clean = true});
    exchange(&p, IDS + 10, 1);
    exchange(&p, 3 * IDS - 2, 100);
    client_ack(&p.subscriber, PUBACK << 4, p.held_id);
    p.held_id = 0;
    exchange(&p, 3 * IDS + 100, 100);
    broker_wait(p.b, 10000);
    assert_int_equal(p.subscriber.conn.state, CONN_OPEN);
    pair_fini(&p);
}

static void a_persistent_client_is_disconnected_and_gets_the_message_again(void **state)
{
    struct pair p;
    (void)state;
    pair_init(&p, &keeper5);
    exchange(&p, IDS, 100);
    broker_wait(p.b, 3000);
    expect_nothing(&p.subscriber);
    broker_wait(p.b, 3000);
    expect_disconnect(&p.subscriber, PROTOCOL_ERROR);
    client_lose(&p.subscriber);
    client_open(p.b, &p.subscriber, &keeper5);
    broker_commit(p.b);
    expect_connack(&p.subscriber, SESSION_PRESENT);
    assert_int_equal(expect_publish(&p.subscriber, QOS1 | DUP, "t/1", "0"), p.held_id);
    broker_wait(p.b, 3000);
    client_ack(&p.subscriber, PUBACK << 4, p.held_id);
    p.held_id = 0;
    exchange(&p, IDS + 200, 100);
    broker_wait(p.b, 10000);
    assert_int_equal(p.subscriber.conn.state, CONN_OPEN);
    pair_fini(&p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_clean_session_skips_the_id_until_it_is_free),
        cmocka_unit_test(a_persistent_client_is_disconnected_and_gets_the_message_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
