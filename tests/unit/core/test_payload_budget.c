/* SPDX-License-Identifier: Apache-2.0 */
/* Large payloads in tunnels. The node is the edge of its own partition, and the budget is two images. */
#include "tests/unit/core/partition_peer.h"

#include "node/core/partition/tunnel/payload_budget.h"
#include "node/core/partition/tunnel/transfer.h"

enum { DEVICES = 5, IMAGE_BYTES = 10000, ALL = '*' };

static struct client devices[DEVICES];

static void settle_for(uint64_t ms)
{
    turn();
    commit();
    for (uint64_t passed = 0; passed < ms; passed += WHEEL_TICK_MS) {
        t.sent_n = 0;
        time_pass(WHEEL_TICK_MS);
        commit();
    }
}

/* Device n subscribes to the topic 'a' + n, and to ALL. It reads only in image_read(). */
static int devices_setup(void **state)
{
    char id[] = "d0";
    setup(state);
    t.b->node->conf.partitions.payloads =
        (struct payload_conf){IMAGE_BYTES, IMAGE_BYTES, 1000, 2000, 2 * IMAGE_BYTES};
    peer_lead();
    t.b->sh->partitions->links[LINK_SELF].member = 2;
    t.b->sh->partitions->led[0]->imports.is_first = false;
    settle_for(4000);
    for (struct client *c = devices; c < devices + DEVICES; c++, id[1]++) {
        while (node_partition(t.b->node, bytes_str(id)) != 0)
            id[1]++;
        client_open(t.b, c, &(struct connect_how){.id = id, .version = V311});
        settle_for(0);
        expect_connack(c, 0);
        client_subscribe(c, 1, (char[]){(char)('a' + (c - devices)), 0}, 1);
        client_subscribe(c, 2, (char[]){ALL, 0}, 1);
        settle_for(1000);
        expect_suback(c, 1, 1);
        expect_suback(c, 2, 1);
        c->conn.write_blocked = 1;
    }
    return 0;
}

static int devices_teardown(void **state)
{
    for (struct client *c = devices; c < devices + DEVICES; c++)
        client_lose(c);
    settle_for(3000);
    assert_int_equal(transfers_bytes(t.b->sh, LINK_SELF), 0);
    assert_true(list_is_empty(&t.b->sh->partitions->cached.all));
    return teardown(state);
}

/* One image to each of these topics. Images differ in one byte, which the hash does not read. */
static void images_publish(const char *topics)
{
    enum { BODY_BYTES = 5 + IMAGE_BYTES };
    static uint8_t packet[3 + BODY_BYTES] = {
        PACKET_PUBLISH << 4 | 2, BODY_BYTES % 128 | 128, BODY_BYTES / 128, 0, 1, 0, 0, 1};
    for (; *topics; topics++) {
        packet[5] = (uint8_t)*topics;
        packet[100]++;
        PEER_SEND(packet, TUNNEL, .packet = bytes_of(packet, sizeof packet));
        settle_for(WHEEL_TICK_MS);
    }
}

/* The devices that have an image to read. */
static const char *holders(void)
{
    static char text[DEVICES + 1];
    for (int i = 0; i < DEVICES; i++)
        text[i] = (char)(devices[i].conn.out.seg_bytes ? 'a' + i : '-');
    return text;
}

static void image_read(struct client *c, uint64_t bytes_left)
{
    outbuf_consume(&c->conn.out, shard_outpool(t.b->sh), outbuf_bytes(&c->conn.out) - bytes_left);
    settle_for(WHEEL_TICK_MS);
}

static void devices_share_one_copy(void **state)
{
    (void)state;
    images_publish("a*");
    assert_string_equal(holders(), "abcde");
    assert_int_equal(transfers_bytes(t.b->sh, LINK_SELF), 2 * IMAGE_BYTES);
    assert_ptr_equal(msg_payload(devices[1].conn.out.segs->u.msg).p,
                     msg_payload(devices[4].conn.out.segs->u.msg).p);
}

static void images_beyond_the_budget_wait_on_disk_for_their_turns(void **state)
{
    (void)state;
    images_publish("abedc");
    assert_string_equal(holders(), "ab---");
    const struct sendq *q =
        session_find_in(t.b->sh, t.b->sh->partitions->led[0], session_id(devices[4].conn.session))->q;
    assert_int_equal(q->queued, 1);
    assert_null(sendq_find(q, q->sent));
    image_read(&devices[0], 0);
    assert_string_equal(holders(), "-b--e");
    image_read(&devices[4], 0);
    assert_string_equal(holders(), "-b-d-");
}

static void a_quick_device_passes_those_that_wait(void **state)
{
    (void)state;
    images_publish("e");
    image_read(&devices[4], 0);
    images_publish("abcee");
    assert_string_equal(holders(), "ab--e");
    assert_int_equal(devices[4].conn.out.seg_bytes, IMAGE_BYTES);
    image_read(&devices[4], 0);
    assert_string_equal(holders(), "ab--e");
}

static void a_device_that_reads_nothing_is_closed_only_while_others_wait(void **state)
{
    (void)state;
    images_publish("ab");
    settle_for(PAYLOAD_RECLAIM_MS + 1000);
    images_publish("c");
    image_read(&devices[1], IMAGE_BYTES / 2);
    assert_int_equal(devices[0].conn.state, CONN_EDGE);
    settle_for(PAYLOAD_RECLAIM_MS);
    assert_int_equal(devices[0].conn.state, CONN_CLOSING);
    assert_int_equal(devices[1].conn.state, CONN_EDGE);
}

#define DEVICES_TEST(name) cmocka_unit_test_setup_teardown(name, devices_setup, devices_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        DEVICES_TEST(devices_share_one_copy),
        DEVICES_TEST(images_beyond_the_budget_wait_on_disk_for_their_turns),
        DEVICES_TEST(a_quick_device_passes_those_that_wait),
        DEVICES_TEST(a_device_that_reads_nothing_is_closed_only_while_others_wait),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
