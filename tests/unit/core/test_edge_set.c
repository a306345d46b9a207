/* SPDX-License-Identifier: Apache-2.0 */
/* Edges reopen their tunnels within a window. */
#include "tests/unit/core/partition_peer.h"

enum { CLIENTS = 8 };

static struct client edges[CLIENTS];

/* The node is the edge of clients of partition 1, whose leader has just changed. The window is one tunnel. */
static int edges_setup(void **state)
{
    char id[] = "e!";
    setup(state);
    t.b->node->conf.partitions.slice_size = 2;
    peer_lead();
    t.b->sh->partitions->links[PEER].features |= RPC_FEATURE_VERDICTS;
    for (struct client *c = edges; c < edges + CLIENTS; c++, id[1]++) {
        while (node_partition(t.b->node, bytes_str(id)) != 1)
            id[1]++;
        client_open(t.b, c, &(struct connect_how){.id = id, .version = V311});
        turn();
        const uint64_t tunnel = sent_take(MESSAGE_ASK, 0).id;
        PEER_SEND(named, tunnel, 0);
        PEER_SEND(packets, tunnel, .packets = bytes_of("\x20\2\0\0", 4));
        expect_connack(c, 0);
    }
    t.sent_n = 0;
    PEER_SEND(routes, 2, .partition = 1, .announcement = 1, .group_id = 1);
    return 0;
}

static int edges_teardown(void **state)
{
    for (struct client *c = edges; c < edges + CLIENTS; c++)
        client_lose(c);
    return teardown(state);
}

static uint64_t only_reopen_take(void)
{
    const uint64_t tunnel = sent_take(MESSAGE_REOPEN, 0).id;
    assert_int_not_equal(tunnel, 0);
    assert_int_equal(sent_take(MESSAGE_REOPEN, 0).id, 0);
    return tunnel;
}

static void edges_wait_for_the_window_as_long_as_it_moves(void **state)
{
    (void)state;
    for (unsigned i = 1; i <= CLIENTS; i++) {
        time_pass(TUNNEL_GRACE_MS / 2);
        assert_int_equal(sent_take(MESSAGE_NOTED, 0).id != 0, i == CLIENTS);
        PEER_SEND(packets, only_reopen_take(), 0);
    }
    time_pass(2 * TUNNEL_GRACE_MS);
    assert_int_equal(t.b->sh->counters.v[C_TUNNELS_GIVEN_UP], 0);
}

static void edges_give_up_when_the_window_stops(void **state)
{
    (void)state;
    PEER_SEND(packets, only_reopen_take(), 0);
    time_pass(TUNNEL_GRACE_MS + WHEEL_TICK_MS);
    assert_int_equal(t.b->sh->counters.v[C_TUNNELS_GIVEN_UP], CLIENTS - 1);
}

static void a_disconnect_does_not_wait_for_the_window(void **state)
{
    (void)state;
    only_reopen_take();
    client_send(&edges[CLIENTS - 1], PACKET_DISCONNECT << 4, NULL, NULL);
    turn();
    assert_int_equal(sent_take(MESSAGE_PACKET, 0).id, only_reopen_take());
}

#define EDGES_TEST(name) cmocka_unit_test_setup_teardown(name, edges_setup, edges_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        EDGES_TEST(edges_wait_for_the_window_as_long_as_it_moves),
        EDGES_TEST(edges_give_up_when_the_window_stops),
        EDGES_TEST(a_disconnect_does_not_wait_for_the_window),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
