/* SPDX-License-Identifier: Apache-2.0 */
/* The budget of tunnels. The node is the edge of its own partition, and the budget is two images. */
#include <errno.h>
#include <stdio.h>

#include "node/admin/env.h"
#include "node/admin/module.h"
#include "node/core/clock/own_time.h"
#include "node/core/partition/tunnel/payload_budget.h"
#include "node/core/partition/tunnel/transfer.h"
#include "tests/sim/memory_spool.h"
#include "tests/unit/core/partition_peer.h"

enum { DEVICES = 5, IMAGE_BYTES = 10000, SMALL_BYTES = 3000, ALL = '*' };

static struct client devices[DEVICES];
static struct spool_ops spool;
static uint8_t published;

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

/* Device n subscribes to the topic 'a' + n, and to ALL. It reads only in device_read(). The spool fails until
 * spool_repair(). */
static int devices_setup(void **state)
{
    char id[] = "d0";
    setup(state);
    t.b->node->conf.partitions.payloads = (struct payload_conf){IMAGE_BYTES, 1000, 2000, 2 * IMAGE_BYTES};
    spool = (struct spool_ops){.submit = memory_spool_submit, .error = ENOSPC};
    t.b->node->conf.partitions.spool = &spool;
    published = 0;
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
    assert_int_equal(payload_budget_figures(t.b->node).used_bytes, 0);
    assert_true(list_is_empty(&t.b->sh->partitions->cached.all));
    return teardown(state);
}

/* One message to each of these topics. Byte 100 of the packet numbers them, and the hash does not read it. */
static void messages_publish(const char *topics, uint32_t payload_n, uint8_t qos)
{
    const uint32_t body_n = (qos ? 5 : 3) + payload_n;
    uint8_t packet[8 + IMAGE_BYTES] = {(uint8_t)(PACKET_PUBLISH << 4 | qos << 1),
                                       (uint8_t)(body_n % 128 | 128),
                                       (uint8_t)(body_n / 128),
                                       0,
                                       1,
                                       0,
                                       0,
                                       1};
    for (; *topics; topics++) {
        packet[5] = (uint8_t)*topics;
        packet[100] = ++published;
        PEER_SEND(packet, TUNNEL, .packet = bytes_of(packet, 3 + body_n));
        settle_for(qos ? WHEEL_TICK_MS : 0);
    }
}

static void images_publish(const char *topics)
{
    messages_publish(topics, IMAGE_BYTES, 1);
}

static void spool_repair(void)
{
    spool.error = 0;
    settle_for(6 * PAYLOAD_STALL_MS);
}

static const struct sendq *queue_of(const struct client *c)
{
    return session_find_in(t.b->sh, t.b->sh->partitions->led[0], session_id(c->conn.session))->q;
}

/* The devices that have an image to read. */
static const char *holders(void)
{
    static char text[DEVICES + 1];
    for (int i = 0; i < DEVICES; i++)
        text[i] = (char)(devices[i].conn.out.seg_bytes ? 'a' + i : '-');
    return text;
}

/* Reads all of the output, and returns the numbers of its messages as digits. */
static const char *device_read(struct client *c)
{
    static char numbers[16];
    struct buffer all = {0};
    struct iovec iov[2];
    struct frame f;
    while (outbuf_iov(&c->conn.out, iov, 2)) {
        buffer_put(&all, bytes_of(iov->iov_base, iov->iov_len));
        outbuf_consume(&c->conn.out, shard_outpool(t.b->sh), iov->iov_len);
    }
    memset(numbers, 0, sizeof numbers);
    for (size_t at = 0; at < all.n; at += f.header_n + f.body_n) {
        assert_int_equal(frame_peek(all.p + at, all.n - at, &f), FRAME_OK);
        if (f.first >> 4 == PACKET_PUBLISH)
            numbers[strlen(numbers)] = (char)('0' + all.p[at + 100]);
    }
    buffer_fini(&all);
    c->conn.write_blocked = 0;
    conn_on_writable(&c->conn);
    c->conn.write_blocked = 1;
    settle_for(WHEEL_TICK_MS);
    return numbers;
}

extern const struct admin_module queues_module;

/* A stub: the module has no threads to ask about long queues. */
uint32_t io_workers(const struct io *io)
{
    (void)io;
    return 0;
}

/* The names of the alarms that hold now. The module takes the spool's error, which repairs the spool. */
static const char *alarm_names(void)
{
    static char names[256];
    struct admin_env *env = mem_zalloc(sizeof *env);
    env->conf.node = t.b->node;
    queues_module.tick(env, own_time_clock(t.b->sh));
    names[0] = 0;
    for (uint32_t i = 0; i < env->alarms.active_n; i++)
        snprintf(names + strlen(names), sizeof names - strlen(names), "%.40s;", env->alarms.active[i].name);
    free(env);
    return names;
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
    const struct sendq *q = queue_of(&devices[4]);
    assert_int_equal(q->queued, 1);
    assert_null(sendq_find(q, q->sent)->msg);
    device_read(&devices[0]);
    assert_string_equal(holders(), "-b--e");
    assert_string_equal(device_read(&devices[4]), "3");
    assert_string_equal(holders(), "-b-d-");
}

static void devices_that_wait_for_one_image_take_one_turn(void **state)
{
    (void)state;
    images_publish("ab*");
    assert_string_equal(holders(), "ab---");
    device_read(&devices[0]);
    assert_string_equal(holders(), "abcde");
}

static void devices_that_read_nothing_stay_connected_and_hold_up_nobody(void **state)
{
    (void)state;
    images_publish("abcde");
    settle_for(PAYLOAD_OVERDUE_MS);
    assert_string_equal(holders(), "ab---");
    assert_int_equal(payload_budget_figures(t.b->node).waits, 3);
    assert_int_not_equal(payload_budget_figures(t.b->node).overdue_ms, 0);
    spool_repair();
    assert_string_equal(device_read(&devices[4]), "5");
    assert_int_equal(payload_budget_figures(t.b->node).used_bytes, 0);
    assert_string_equal(device_read(&devices[0]), "1");
    assert_int_equal(devices[1].conn.state, CONN_EDGE);
}

static void a_failed_spool_raises_alarms_and_loses_nothing(void **state)
{
    (void)state;
    images_publish("abcde");
    settle_for(PAYLOAD_OVERDUE_MS / 2);
    assert_string_equal(alarm_names(), "spool_failed;");
    spool.error = ENOSPC;
    settle_for(PAYLOAD_OVERDUE_MS / 2);
    assert_string_equal(alarm_names(), "deliveries_waiting;spool_failed;");
    spool.error = ENOSPC;
    for (int i = 0; i < DEVICES; i++)
        assert_string_equal(device_read(&devices[i]), ((char[]){(char)('1' + i), 0}));
    spool_repair();
    settle_for(PAYLOAD_OVERDUE_MS / 2);
    assert_string_equal(alarm_names(), "");
}

static void stalled_devices_get_half_of_the_budget_at_most(void **state)
{
    (void)state;
    images_publish("ab");
    spool_repair();
    images_publish("abab");
    assert_int_equal(payload_budget_figures(t.b->node).used_bytes, IMAGE_BYTES);
    assert_string_equal(device_read(&devices[1]), "2");
    assert_string_equal(device_read(&devices[1]), "4");
}

static void an_image_in_flight_leaves_the_queue_and_is_sent_again(void **state)
{
    (void)state;
    char id[3] = "";
    images_publish("a");
    settle_for(1000);
    const struct sendq *q = queue_of(devices);
    assert_null(sendq_find(q, sendq_low(q))->msg);
    memcpy(id, session_id(devices->conn.session).p, 2);
    client_lose(devices);
    settle_for(1000);
    client_open(t.b, devices, &(struct connect_how){.id = id, .version = V311});
    settle_for(1000);
    assert_string_equal(device_read(devices), "1");
}

static void small_messages_beyond_the_budget_wait_for_their_own_device(void **state)
{
    (void)state;
    messages_publish("aaaaaab", SMALL_BYTES, 1);
    assert_int_equal(queue_of(devices)->queued, 3);
    assert_string_equal(device_read(&devices[1]), "7");
    spool_repair();
    assert_int_equal(payload_budget_figures(t.b->node).used_bytes, 0);
    assert_null(devices->conn.out.buf);
    assert_string_equal(device_read(devices), "123");
    assert_string_equal(device_read(devices), "456");
}

static void qos0_is_dropped_beyond_twice_the_budget(void **state)
{
    (void)state;
    messages_publish("abcde", IMAGE_BYTES, 0);
    assert_string_equal(holders(), "abcd-");
    assert_int_equal(t.b->sh->counters.v[C_DROPPED_SLOW_READER], 1);
    messages_publish("eeeeeeeeeeeee", SMALL_BYTES, 0); /* eleven make 32 KiB */
    assert_int_equal(t.b->sh->counters.v[C_DROPPED_SLOW_READER], 3);
}

#define DEVICES_TEST(name) cmocka_unit_test_setup_teardown(name, devices_setup, devices_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        DEVICES_TEST(devices_share_one_copy),
        DEVICES_TEST(images_beyond_the_budget_wait_on_disk_for_their_turns),
        DEVICES_TEST(devices_that_wait_for_one_image_take_one_turn),
        DEVICES_TEST(devices_that_read_nothing_stay_connected_and_hold_up_nobody),
        DEVICES_TEST(a_failed_spool_raises_alarms_and_loses_nothing),
        DEVICES_TEST(stalled_devices_get_half_of_the_budget_at_most),
        DEVICES_TEST(an_image_in_flight_leaves_the_queue_and_is_sent_again),
        DEVICES_TEST(small_messages_beyond_the_budget_wait_for_their_own_device),
        DEVICES_TEST(qos0_is_dropped_beyond_twice_the_budget),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
