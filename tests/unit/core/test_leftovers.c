/* SPDX-License-Identifier: Apache-2.0 */
/* What is over leaves the disk, and what is not stays, whatever came between: restarts, failures, another
 * expiry.
 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "tests/unit/core/broker.h"

/* From a publisher that is gone afterwards; each message in a commit of its own. */
static void publish_stored(struct broker *b, uint8_t flags, uint16_t n)
{
    struct client s;
    open_sender(b, &s, &sender5);
    for (uint16_t id = 1; id <= n; id++) {
        client_publish(&s, flags, id, "t", "x");
        broker_commit(b);
        expect_ack(&s, flags & QOS2 ? PUBREC : PUBACK, id, 0);
    }
    client_lose(&s);
}

static void keeper_leaves(struct broker *b)
{
    struct client a;
    open_subscribed(b, &a, &keeper);
    client_lose(&a);
    broker_commit(b);
}

static void keeper_returns(struct broker *b, struct client *a)
{
    client_open(b, a, &keeper);
    expect_connack(a, SESSION_PRESENT);
    broker_commit(b);
}

static void acknowledged_out_of_turn(void **state)
{
    (void)state;
    struct broker *b = broker_new();
    struct client a;
    uint16_t ids[3];
    keeper_leaves(b);
    publish_stored(b, QOS1, 3);
    keeper_returns(b, &a);
    for (unsigned i = 0; i < 3; i++)
        ids[i] = expect_publish(&a, QOS1, "t", "x");
    client_ack(&a, 0x40, ids[1]);
    client_ack(&a, 0x40, ids[2]);
    broker_commit(b);
    client_lose(&a);
    broker_power_cycle(b, store_mem_clone(b->store));
    keeper_returns(b, &a);
    client_ack(&a, 0x40, expect_publish(&a, QOS1 | DUP, "t", "x"));
    expect_nothing(&a);
    broker_commit(b);
    assert_int_equal(store_count(b->store, STORE_QUEUE), 0);
    client_lose(&a);
    broker_free(b);
}

static void released_before_a_restart(void **state)
{
    (void)state;
    struct broker *b = broker_new();
    struct client a;
    keeper_leaves(b);
    publish_stored(b, QOS2, 1);
    keeper_returns(b, &a);
    client_ack(&a, 0x50, expect_publish(&a, QOS2, "t", "x"));
    broker_commit(b);
    expect_ack(&a, PUBREL, 1, 0);
    client_lose(&a);
    broker_power_cycle(b, store_mem_clone(b->store));
    keeper_returns(b, &a);
    expect_ack(&a, PUBREL, 1, 0);
    client_ack(&a, 0x70, 1);
    broker_commit(b);
    assert_int_equal(store_count(b->store, STORE_QUEUE), 0);
    client_lose(&a);
    broker_free(b);
}

/* Its messages are on disk only when its client comes back, and wants it to end with this connection. */
static void resumed_without_an_expiry(void **state)
{
    (void)state;
    enum { MANY = 200 };
    struct broker *b = broker_new();
    struct client a;
    keeper_leaves(b);
    publish_stored(b, QOS1, MANY);
    broker_power_cycle(b, store_mem_clone(b->store));
    client_open(b, &a, &(struct connect_how){.id = "keeper", .version = V5});
    broker_commit(b);
    expect_connack(&a, SESSION_PRESENT);
    for (unsigned i = 0; i < MANY; i++) {
        client_ack(&a, 0x40, expect_publish(&a, QOS1, "t", "x"));
        broker_commit(b);
    }
    expect_nothing(&a);
    publish_stored(b, QOS1, 1); /* this one need not be stored */
    expect_publish(&a, QOS1, "t", "x");
    struct store *committed = store_mem_clone(b->store);
    client_lose(&a);
    broker_commit(b);
    static const enum store_table tables[] = {STORE_SESSIONS, STORE_STATE, STORE_SUBS, STORE_QUEUE};
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(store_count(b->store, tables[i]), 0);
    /* A crash ends the connection, too. */
    broker_power_cycle(b, committed);
    client_open(b, &a, &keeper);
    broker_commit(b);
    expect_connack(&a, SESSION_NEW);
    client_lose(&a);
    broker_free(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(acknowledged_out_of_turn),
        cmocka_unit_test(released_before_a_restart),
        cmocka_unit_test(resumed_without_an_expiry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
