/* SPDX-License-Identifier: Apache-2.0 */
/* Which waits extend the Keep Alive, and for how long. */
#include "tests/unit/core/partition_peer.h"

#include "node/core/conn_i.h"

enum { KEEP_ALIVE_MS = 6000, MARGIN_MS = 500, UNREAD_MS = 300000 };

static struct client client;
static uint64_t tunnel;

static void keep_alive_start(struct conn *c)
{
    c->keep_alive_ms = KEEP_ALIVE_MS;
    conn_timer_set(c, c->rx_ms + KEEP_ALIVE_MS);
}

/* The node is the edge of a client whose leader is the peer. */
static int edge_setup(void **state)
{
    char id[] = "e!";
    setup(state);
    peer_lead();
    t.b->sh->partitions->links[PEER].features |= RPC_FEATURE_VERDICTS;
    while (node_partition(t.b->node, bytes_str(id)) != 1)
        id[1]++;
    client_open(t.b, &client, &(struct connect_how){.id = id, .version = V311});
    turn();
    tunnel = sent_take(MESSAGE_ASK, 0).id;
    PEER_SEND(named, tunnel, 0);
    PEER_SEND(packets, tunnel, .packets = bytes_of("\x20\2\0\0", 4));
    expect_connack(&client, SESSION_NEW);
    keep_alive_start(&client.conn);
    return 0;
}

static int edge_teardown(void **state)
{
    client_lose(&client);
    return teardown(state);
}

/* A PUBLISH with QoS 1 that is larger than the window of a tunnel. */
static struct bytes large_publish(void)
{
    static uint8_t packet[4 + TUNNEL_WINDOW_BYTES] = {PACKET_PUBLISH << 4 | QOS1};
    be16_put(put_text(varint_put(packet + 1, TUNNEL_WINDOW_BYTES), "u"), 1);
    return bytes_of(packet, sizeof packet);
}

static void client_fill_window(void)
{
    const struct bytes packet = large_publish();
    assert_int_equal(conn_feed(&client.conn, (uint8_t *)(uintptr_t)packet.p, packet.n), packet.n);
    assert_true(client.conn.read_paused);
}

static void client_stop_reading(void)
{
    client.conn.write_blocked = 1;
    PEER_SEND(packets, tunnel, .packets = large_publish());
}

static void client_ping_leader(void)
{
    client_publish(&client, 0, 0, "u", "");
    client_send(&client, PACKET_PINGREQ << 4, NULL, NULL);
    assert_int_equal(client.conn.extra->edge->pings, 1);
}

static void expect_open_for(uint64_t ms)
{
    for (uint64_t passed = 0; passed < ms; passed += WHEEL_TICK_MS) {
        time_pass(WHEEL_TICK_MS);
        t.sent_n = 0;
    }
    assert_int_equal(client.conn.end, CONN_END_NONE);
}

static void expect_end_after(uint64_t ms)
{
    expect_open_for(ms - MARGIN_MS);
    time_pass(2 * MARGIN_MS);
    assert_int_equal(sent_take(MESSAGE_END, 0).end.conn_end, CONN_END_KEEP_ALIVE);
}

static void a_pingresp_that_the_client_holds_up_extends_nothing(void **state)
{
    (void)state;
    client_stop_reading();
    client_ping_leader();
    expect_end_after(KEEP_ALIVE_MS);
}

static void acknowledgements_that_the_client_holds_up_extend_nothing(void **state)
{
    (void)state;
    client_stop_reading();
    client_fill_window();
    expect_end_after(KEEP_ALIVE_MS);
}

static void the_wait_for_a_pingresp_is_bounded(void **state)
{
    (void)state;
    client_ping_leader();
    expect_open_for(TUNNEL_GRACE_MS);
    PEER_SEND(leader_credit, tunnel, .bytes = 5); /* the leader still reads what came before the PINGREQ */
    expect_end_after(KEEP_ALIVE_MS + TUNNEL_GRACE_MS);
}

static void the_wait_for_a_leader_that_does_not_read_is_bounded(void **state)
{
    (void)state;
    client_fill_window();
    expect_end_after(KEEP_ALIVE_MS + UNREAD_MS);
}

static void a_client_has_its_keep_alive_to_read_the_burst_after_a_pause(void **state)
{
    (void)state;
    client_fill_window();
    expect_open_for(3 * KEEP_ALIVE_MS);
    client_stop_reading();
    expect_end_after(KEEP_ALIVE_MS);
}

static void a_leader_that_slows_a_client_down_gives_credit_at_each_pause(void **state)
{
    (void)state;
    t.b->settings.messages_rate_max = 1;
    tunnel_open_for(TUNNEL, TUNNEL + 1, TUNNEL);
    for (unsigned i = 0; i < 2; i++)
        PEER_SEND(packet, TUNNEL + 1, .packet = bytes_of("\x30\3\0\1u", 5));
    assert_int_equal(sent_take(MESSAGE_LEADER_CREDIT, 0).leader_credit.bytes, 10);
}

static void a_publisher_that_is_not_read_for_a_slow_disk_stays(void **state)
{
    struct broker *b = broker_new();
    (void)state;
    open_sender(b, &client, &sender);
    keep_alive_start(&client.conn);
    for (uint16_t id = 1; id && !client.conn.read_paused; id++)
        client_publish(&client, QOS1 | RETAIN, id, "t", "x");
    broker_wait(b, 3 * KEEP_ALIVE_MS);
    broker_commit(b);
    broker_wait(b, KEEP_ALIVE_MS - MARGIN_MS);
    assert_int_equal(client.conn.end, CONN_END_NONE);
    broker_wait(b, 2 * MARGIN_MS);
    assert_int_equal(client.conn.end, CONN_END_KEEP_ALIVE);
    client_lose(&client);
    broker_free(b);
}

#define EDGE_TEST(name) cmocka_unit_test_setup_teardown(name, edge_setup, edge_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        EDGE_TEST(a_pingresp_that_the_client_holds_up_extends_nothing),
        EDGE_TEST(acknowledgements_that_the_client_holds_up_extend_nothing),
        EDGE_TEST(the_wait_for_a_pingresp_is_bounded),
        EDGE_TEST(the_wait_for_a_leader_that_does_not_read_is_bounded),
        EDGE_TEST(a_client_has_its_keep_alive_to_read_the_burst_after_a_pause),
        EDGE_TEST(a_leader_that_slows_a_client_down_gives_credit_at_each_pause),
        cmocka_unit_test(a_publisher_that_is_not_read_for_a_slow_disk_stays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
