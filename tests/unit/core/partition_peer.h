/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TESTS_UNIT_CORE_PARTITION_PEER_H
#define COVEY_TESTS_UNIT_CORE_PARTITION_PEER_H

/* A node that leads partition 0. The test plays one peer, which is the edge of all clients and the leader of
 * partition 1. */

#include "node/core/session/queue_state.h"
#include "storage/walk.h"
#include "tests/unit/core/broker.h"

#include "node/core/partition/tunnel/hello.h"
#include "node/core/partition/message.h"
#include "node/core/partition/dispatch.h"
#include "node/core/partition/partition.h"
#include "node/core/session/session.h"
#include "proto/base/mem.h"
#include "proto/rpc/publish_entry.h"

enum { PEER = 0, BARRIER_MS = 250, FORWARD_MS = 5000, TUNNEL = 1, STREAM = 9, SENT_MAX = 64 };

static const struct leadership lead = {.partition = 0, .group_id = 1, .epoch = 1};

static struct {
    struct broker *b;
    struct store *rows;
    struct store_batch *batch; /* under way */
    struct sent {
        struct shard_message m; /* its views have ended */
        unsigned packet_type;   /* of its first packet */
    } sent[SENT_MAX];           /* to the peer, and not looked at yet */
    struct buffer frame;        /* that the peer is writing */
    unsigned sent_n;
    size_t largest_batch_bytes;
} t;

static inline void on_submit(void *ctx, const struct leadership *by, struct store_batch *batch)
{
    (void)ctx, (void)by;
    t.batch = batch;
    t.largest_batch_bytes = batch->n > t.largest_batch_bytes ? batch->n : t.largest_batch_bytes;
}

static inline void frame_note(const struct shard_frame *f)
{
    struct shard_message m;
    for (struct cursor c = cursor_of(bytes_of(f->body, f->n)); message_take(&c, &m);) {
        assert_true(t.sent_n < SENT_MAX);
        assert_true(message_decode(&m));
        const bool has_packet = m.kind == MESSAGE_PACKETS && m.packets.packets.n;
        t.sent[t.sent_n++] = (struct sent){m, has_packet ? m.packets.packets.p[0] >> 4u : 0};
    }
}

/* Runs the shard until it rests; nothing is committed. */
static inline void turn(void)
{
    for (struct mailbag *own = NULL;; shard_on_mail(t.b->sh, own)) {
        broker_turn_end(t.b->sh);
        struct mailbag *bag = shard_outbox_take(t.b->sh, MAIL_TO_CLUSTER);
        for (uint32_t i = 0; bag && i < bag->n; i++)
            if (bag->items[i].kind == MAIL_FRAME)
                frame_note(bag->items[i].arg);
        if (bag)
            mailbag_free(bag);
        own = shard_outbox_take(t.b->sh, 0);
        if (!own)
            return;
    }
}

static inline void time_pass(uint64_t ms)
{
    for (uint64_t passed = 0; passed < ms; passed += WHEEL_TICK_MS) {
        broker_wait(t.b, WHEEL_TICK_MS);
        turn();
    }
}

static inline void commit(void)
{
    for (struct store_batch *batch; (batch = t.batch); turn()) {
        const struct store_batch *committed = batch;
        t.batch = NULL;
        assert_int_equal(store_commit(t.rows, &committed, 1), OK);
        store_batch_fini(batch);
        free(batch);
        partition_on_stored(t.b->sh, &lead);
    }
}

/* Takes the oldest message of a kind out of those that were sent. Its id is 0 if there is none. */
static inline struct shard_message sent_take(enum message_kind kind, unsigned packet_type)
{
    for (struct sent *m = t.sent; m < t.sent + t.sent_n; m++) {
        const struct shard_message found = m->m;
        if (found.kind != kind || m->packet_type != packet_type)
            continue;
        memmove(m, m + 1, (size_t)(t.sent + --t.sent_n - m) * sizeof *m);
        return found;
    }
    return (struct shard_message){0};
}

static inline bool packet_was_sent(enum packet_type type)
{
    return sent_take(MESSAGE_PACKETS, type).id != 0;
}

static inline void frame_send(void)
{
    struct shard_frame *f = mem_zalloc(sizeof *f + t.frame.n);
    f->n = (uint32_t)t.frame.n;
    bytes_put(f->body, buffer_bytes(&t.frame));
    buffer_fini(&t.frame);
    partitions_on_frame(t.b->sh, f);
    turn();
}

#define PEER_SEND(name, id, ...) \
    (message_##name##_put(&t.frame, id, &(MESSAGE_TYPE(name)){__VA_ARGS__}), frame_send())

/* The peer announces that it leads a partition, which has a subscriber of u. */
static inline void peer_lead_of(uint32_t partition)
{
    static const char route[] = "\0\0\0\0\0\0\1u\0\0";
    PEER_SEND(routes, 1, .partition = partition, .announcement = 1, .group_id = 1,
              .routes = bytes_of(route, sizeof route - 1));
}

static inline void peer_lead(void)
{
    peer_lead_of(1);
}

/* The client's packets have topics of one letter, and the packet id 1. */
static inline void tunnel_subscribe(char topic, uint8_t qos)
{
    const uint8_t packet[] = {PACKET_SUBSCRIBE << 4 | 2, 6, 0, 1, 0, 1, (uint8_t)topic, qos};
    PEER_SEND(packet, TUNNEL, .packet = bytes_of(packet, sizeof packet));
}

static inline void tunnel_publish(char topic, uint8_t qos)
{
    const uint8_t packet[] = {PACKET_PUBLISH << 4 | qos << 1, qos ? 5 : 3, 0, 1, (uint8_t)topic, 0, 1};
    PEER_SEND(packet, TUNNEL, .packet = bytes_of(packet, 2u + packet[1]));
}

static inline void tunnel_pubrec(void)
{
    const uint8_t packet[] = {PACKET_PUBREC << 4, 2, 0, 1};
    PEER_SEND(packet, TUNNEL, .packet = bytes_of(packet, sizeof packet));
}

/* The Hello of a client of partition 0, with MQTT 3.1.1 and a persistent session; from malloc(). */
static inline struct bytes hello_of(uint64_t client, uint64_t connection)
{
    uint8_t body[] = "\0\4MQTT\4\0\0\0\0\2?a";
    const struct bytes whole = bytes_of(body, sizeof body - 1);
    body[12] = (uint8_t)('0' + client);
    while (node_partition(t.b->node, bytes_of(body + 12, 2)) != 0)
        body[13]++;
    struct connect k;
    struct fault fault;
    assert_true(decode_connect(body, whole.n, &k, &fault));
    return hello_new(&(struct conn){.shard = t.b->sh, .settings = &t.b->settings}, &k, whole,
                     &(struct hello_decided){.connection = connection});
}

/* last: the connection that the client's session had before; 0: none. */
static inline void tunnel_open_for(uint64_t client, uint64_t id, uint64_t last)
{
    const struct bytes hello = hello_of(client, id);
    PEER_SEND(open, id, .to = lead, .hello = hello, .last_connection = last);
    free((void *)(uintptr_t)hello.p);
    assert_false(packet_was_sent(PACKET_CONNACK));
    commit();
    assert_true(packet_was_sent(PACKET_CONNACK));
}

static inline void tunnel_open(uint64_t id)
{
    tunnel_open_for(id, id, 0);
}

static inline int setup(void **state)
{
    static const struct replicator replicator = {.submit = on_submit};
    const struct peer_link link = {.peer = PEER, .state = PEER_LINK_UP, .member = 1, .generation = 1};
    (void)state;
    t = (typeof(t)){.b = broker_new(), .rows = store_new_mem()};
    t.b->conf.is_clustered = true;
    t.b->conf.partitions = (struct partition_conf){
        .count = 2, .barrier_ms = BARRIER_MS, .forward_ms = FORWARD_MS, .replicator = &replicator};
    node_free(t.b->node);
    broker_boot(t.b);
    partitions_on_link(t.b->sh, mem_dup(&link, sizeof link));
    partition_open(t.b->sh, &lead, t.rows, ROWS_UNCHECKED, 4 << 20);
    turn();
    commit();
    broker_wait(t.b, FORWARD_MS + WHEEL_TICK_MS); /* so long it waits for the routes of partition 1 */
    tunnel_open(TUNNEL);
    return 0;
}

static inline int teardown(void **state)
{
    (void)state;
    commit();
    broker_free(t.b);
    return 0;
}

#endif
