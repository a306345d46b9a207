/* SPDX-License-Identifier: Apache-2.0 */
/* What queues and publishers meet near the memory limit. */
#include "tests/unit/core/broker.h"

#include "node/core/memory/queue_memory.h"
#include "node/kit/memory_budget.h"

enum { LIMIT_BYTES = 1000000, WINDOW = 2, TEXT_BYTES = 200 };

static int broker_make(void **state)
{
    struct broker *b = *state = broker_new();
    b->settings.inflight_max = WINDOW;
    b->settings.queue_len_max = 1000;
    return 0;
}

static int broker_end(void **state)
{
    broker_free(*state);
    return 0;
}

static void use_percent(struct broker *b, uint64_t percent)
{
    b->sh->node->memory.limit_bytes = LIMIT_BYTES;
    memory_use_set(&b->sh->node->memory, LIMIT_BYTES / 100 * percent);
    shard_tick(b->sh);
}

static bool has_alarm(const struct broker *b)
{
    return b->sh->now_ms < b->sh->node->memory.alarm_until_ms;
}

static const char *text_of(unsigned number)
{
    static char text[TEXT_BYTES + 1];
    return memset(text, 'A' + (int)number, TEXT_BYTES);
}

/* Publishes the messages [from, to) without a commit. */
static void publish(struct broker *b, uint8_t flags, unsigned from, unsigned to)
{
    struct client c;
    open_sender(b, &c, &sender);
    for (unsigned i = from; i < to; i++)
        client_publish(&c, flags, (uint16_t)(i + 1), "t", text_of(i));
    client_lose(&c);
}

static void take(struct client *c, uint8_t flags, unsigned from, unsigned to)
{
    for (unsigned i = from; i < to; i++) {
        broker_commit(c->broker);
        client_ack(c, PUBACK << 4, expect_publish(c, flags, "t", text_of(i)));
    }
}

static void subscribe_clean(struct broker *b, struct client *c, const char *id)
{
    open_sender(b, c, &(struct connect_how){.id = id, .version = V5, .clean = true});
    client_subscribe(c, 1, "t", 1);
    expect_suback(c, 1, 1);
}

static void come_back(struct broker *b, struct client *c, const struct connect_how *how)
{
    client_open(b, c, how);
    broker_commit(b);
    expect_connack(c, SESSION_PRESENT);
}

static unsigned in_memory(struct broker *b)
{
    const struct sendq *q = session_find(b->sh, bytes_str(keeper.id))->q;
    unsigned n = 0;
    for (uint64_t seq = sendq_low(q); seq < q->next; seq++)
        n += !sendq_is_on_disk(q, seq);
    return n;
}

static void stored_messages_leave_the_memory_and_keep_their_order(void **state)
{
    struct broker *b = *state;
    struct client c;
    b->settings.queue_qos0 = true;
    open_subscribed(b, &c, &keeper);
    publish(b, QOS1, 0, 4);
    broker_commit(b);
    client_lose(&c);
    publish(b, 0, 4, 5);
    publish(b, QOS1, 5, 7);
    use_percent(b, 49);
    assert_int_equal(in_memory(b), 7);
    use_percent(b, 50);
    assert_int_equal(in_memory(b), 3);
    broker_commit(b);
    assert_int_equal(in_memory(b), 1);
    come_back(b, &c, &keeper);
    take(&c, QOS1 | DUP, 0, WINDOW);
    take(&c, QOS1, WINDOW, 4);
    expect_publish(&c, 0, "t", text_of(4));
    take(&c, QOS1, 5, 7);
    expect_nothing(&c);
    assert_false(has_alarm(b));
    client_lose(&c);
}

static void a_session_that_stops_being_persistent_keeps_its_messages(void **state)
{
    struct broker *b = *state;
    struct client c;
    open_subscribed(b, &c, &keeper5);
    client_lose(&c);
    use_percent(b, 50);
    for (unsigned i = 0; i < 8; i++) {
        publish(b, QOS1, i, i + 1);
        broker_commit(b);
    }
    come_back(b, &c, &(struct connect_how){.id = keeper.id, .version = V5});
    take(&c, QOS1, 0, 8);
    client_lose(&c);
}

static void a_queue_waits_on_disk_until_there_is_room(void **state)
{
    struct broker *b = *state;
    struct client c;
    open_subscribed(b, &c, &keeper);
    client_lose(&c);
    use_percent(b, 82);
    publish(b, QOS1, 0, 40);
    broker_commit(b);
    come_back(b, &c, &keeper);
    use_percent(b, 82);
    expect_nothing(&c);
    assert_true(has_alarm(b));
    use_percent(b, 76);
    for (unsigned i = 0; i < 40; i++) {
        take(&c, QOS1, i, i + 1);
        use_percent(b, 76);
    }
    broker_wait(b, 4000);
    assert_false(has_alarm(b));
    client_lose(&c);
}

static void a_stuck_clean_session_stops_growing_and_then_ends(void **state)
{
    struct broker *b = *state;
    struct client stuck, quick;
    subscribe_clean(b, &stuck, "stuck");
    publish(b, QOS1, 0, 20);
    use_percent(b, 86);
    subscribe_clean(b, &quick, "quick");
    publish(b, QOS1, 0, WINDOW + 1);
    take(&quick, QOS1, 0, WINDOW + 1);
    assert_int_equal(broker_count(b, C_DROPPED_QUEUE_FULL), WINDOW + 1);
    broker_wait(b, 29000);
    assert_int_equal(broker_sessions(b), 2);
    broker_wait(b, 2000);
    assert_int_equal(broker_count(b, C_DROPPED_OVERLOAD), 20 - WINDOW);
    for (unsigned i = 0; i < WINDOW; i++)
        expect_publish(&stuck, QOS1, "t", text_of(i));
    expect_disconnect(&stuck, RC_QUOTA_EXCEEDED);
    use_percent(b, 95);
    publish(b, 0, 0, 1);
    expect_nothing(&quick);
    assert_int_equal(broker_count(b, C_DROPPED_OVERLOAD), 20 - WINDOW + 1);
    client_lose(&stuck);
    client_lose(&quick);
}

static void retained_messages_with_qos_0_wait_for_the_store(void **state)
{
    struct broker *b = *state;
    struct client c;
    open_sender(b, &c, &sender);
    memory_budgets_scale(1 << 20, 1);
    for (unsigned i = 0; i < 100 && !c.conn.read_paused; i++)
        client_publish(&c, RETAIN, 0, "t", text_of(i));
    memory_budgets_scale(0, 1);
    assert_true(c.conn.read_paused);
    broker_commit(b);
    assert_false(c.conn.read_paused);
    client_lose(&c);
}

static void a_large_retained_message_waits_until_there_is_room(void **state)
{
    enum { BODY_BYTES = 5000 };
    static uint8_t packet[3 + BODY_BYTES] = {PACKET_PUBLISH << 4 | RETAIN};
    struct broker *b = *state;
    struct client c;
    put_text(varint_put(packet + 1, BODY_BYTES), "t");
    open_sender(b, &c, &sender);
    assert_int_equal(conn_feed(&c.conn, packet, sizeof packet), sizeof packet);
    broker_commit(b);
    use_percent(b, 82);
    client_subscribe(&c, 1, "t", 0);
    broker_wait(b, 500);
    expect_suback(&c, 1, 0);
    expect_nothing(&c);
    use_percent(b, 60);
    assert_true(client_has_packet(&c));
    client_lose(&c);
}

static void budgets_shrink_with_the_limit(void **state)
{
    (void)state;
    memory_budgets_scale(512 << 20, 4);
    assert_int_equal(memory_budget(256 << 20), 64 << 20);
    assert_int_equal(memory_budget_of_worker(256 << 20), 16 << 20);
    memory_budgets_scale(64ull << 30, 4);
    assert_int_equal(memory_budget_of_worker(256 << 20), 256 << 20);
    memory_budgets_scale(0, 4);
    assert_int_equal(memory_budget(256 << 20), 256 << 20);
}

#define BROKER_TEST(test) cmocka_unit_test_setup_teardown(test, broker_make, broker_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        BROKER_TEST(stored_messages_leave_the_memory_and_keep_their_order),
        BROKER_TEST(a_session_that_stops_being_persistent_keeps_its_messages),
        BROKER_TEST(a_queue_waits_on_disk_until_there_is_room),
        BROKER_TEST(a_stuck_clean_session_stops_growing_and_then_ends),
        BROKER_TEST(retained_messages_with_qos_0_wait_for_the_store),
        BROKER_TEST(a_large_retained_message_waits_until_there_is_room),
        cmocka_unit_test(budgets_shrink_with_the_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
