/* SPDX-License-Identifier: Apache-2.0 */
/* The rules of mirrors, and of an edge beside its leader, that random runs seldom reach. The node leads the
 * only partition, which has its own mirror and that of one peer. */
#include "tests/unit/core/broker.h"

#include "node/core/partition/mirror/mirror.h"
#include "node/core/partition/mirror/interim.h"
#include "node/core/partition/mirror/piece.h"
#include "node/core/partition/dispatch.h"
#include "node/core/partition/message.h"
#include "node/core/partition/partition.h"
#include "node/core/partition/stream/receipts.h"
#include "node/core/retain/delayed.h"
#include "proto/base/mem.h"
#include "proto/mqtt/msg.h"
#include "storage/walk.h"

enum { PEER = 0, FORWARD_MS = 2000, TAKEOVER_MS = 10000, KEY_N = 17, HOUR_MS = 3600 * 1000 };

static struct leadership lead = {.group_id = 1, .epoch = 1};

static struct {
    struct broker *b;
    struct store *rows;
    struct store_batch *batch; /* under way */
    bool is_stuck;             /* the partition commits nothing */
    uint32_t tombstones;       /* in the last answer to the peer */
} t;

static void on_submit(void *ctx, const struct leadership *by, struct store_batch *batch)
{
    (void)ctx, (void)by;
    t.batch = batch;
}

static void commit(struct store *store, struct store_batch *batch)
{
    const struct store_batch *list = batch;
    assert_int_equal(store_commit(store, &list, 1), OK);
    store_batch_fini(batch);
}

static bool partition_commit(void)
{
    struct store_batch *batch = t.batch;
    if (!batch || t.is_stuck)
        return false;
    t.batch = NULL;
    commit(t.rows, batch);
    free(batch);
    partition_on_stored(t.b->sh, &lead);
    return true;
}

static void frame_note(const struct shard_frame *f)
{
    struct shard_message m;
    for (struct cursor c = cursor_of(bytes_of(f->body, f->n)); message_take(&c, &m);)
        t.tombstones =
            m.kind == MESSAGE_MIRRORED && message_decode(&m) ? m.mirrored.tombstones.n / 16 : t.tombstones;
}

/* Runs the shard and both stores until they rest. */
static void turn(void)
{
    for (bool is_busy = true; is_busy;) {
        assert_int_equal(broker_commit(t.b), OK);
        broker_turn_end(t.b->sh);
        struct mailbag *own = shard_outbox_take(t.b->sh, 0),
                       *sent = shard_outbox_take(t.b->sh, MAIL_TO_CLUSTER);
        for (uint32_t i = 0; sent && i < sent->n; i++)
            if (sent->items[i].kind == MAIL_FRAME)
                frame_note(sent->items[i].arg);
        if (sent)
            mailbag_free(sent);
        if (own)
            shard_on_mail(t.b->sh, own);
        is_busy = partition_commit() || own;
    }
}

static void run(uint64_t ms)
{
    for (uint64_t gone = 0; gone < ms; gone += WHEEL_TICK_MS) {
        broker_wait(t.b, WHEEL_TICK_MS);
        turn();
    }
}

static void link_set(enum peer_link_state state)
{
    static uint64_t generation;
    const struct peer_link link = {.peer = PEER, .state = state, .member = 1, .generation = ++generation};
    partitions_on_link(t.b->sh, mem_dup(&link, sizeof link));
    turn();
}

/* Commits requests, or their deletions, as a thread other than the shard's does. */
static void requests_change(uint32_t from, uint32_t to, bool is_put)
{
    struct store_batch b;
    uint8_t key[KEY_N] = {1};
    store_batch_init(&b);
    for (uint32_t i = from; i < to; i++) {
        be64_put(key + 9, i);
        if (is_put)
            store_batch_put(&b, STORE_REQUESTS, bytes_of(key, sizeof key), bytes_str("request"));
        else
            store_batch_del(&b, STORE_REQUESTS, bytes_of(key, sizeof key));
    }
    commit(t.b->store, &b);
}

static int setup(void **state)
{
    static const struct replicator replicator = {.submit = on_submit};
    (void)state;
    t = (typeof(t)){.b = broker_new(), .rows = store_new_mem()};
    t.b->settings.delayed_available = true;
    t.b->conf.is_clustered = true;
    t.b->conf.partitions = (struct partition_conf){
        .count = 1, .forward_ms = FORWARD_MS, .takeover_ms = TAKEOVER_MS, .replicator = &replicator};
    node_free(t.b->node);
    broker_boot(t.b);
    partition_open(t.b->sh, &lead, t.rows, ROWS_UNCHECKED, 4 << 20);
    run(FORWARD_MS + WHEEL_TICK_MS);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    t.is_stuck = false;
    turn();
    broker_free(t.b);
    return 0;
}

static void a_publisher_waits_for_the_copy_and_no_longer_than_the_timeout(void **state)
{
    struct client c;
    (void)state;
    client_open(t.b, &c, &sender5);
    turn();
    expect_connack(&c, SESSION_NEW);
    t.is_stuck = true;
    client_publish(&c, QOS1, 1, "$delayed/3600/t", "first");
    run(FORWARD_MS / 2);
    expect_nothing(&c);
    assert_true(mirror_is_behind(t.b->sh));
    t.is_stuck = false;
    turn();
    expect_ack(&c, PUBACK, 1, 0);
    assert_false(mirror_is_behind(t.b->sh));
    t.is_stuck = true;
    client_publish(&c, QOS1, 2, "$delayed/3600/t", "second");
    run(FORWARD_MS + 2 * WHEEL_TICK_MS);
    expect_ack(&c, PUBACK, 2, 0x80);
    client_lose(&c);
}

/* More changes than are kept, and more stale copies than one batch deletes. */
static void a_comparison_makes_up_for_an_overflow(void **state)
{
    (void)state;
    requests_change(0, 30000, true);
    run(500);
    assert_int_equal(store_count(t.rows, STORE_REQUESTS), 30000);
    requests_change(10, 29990, false);
    requests_change(30000, 30100, true);
    requests_change(100000, 500000, false);
    assert_true(mirror_is_behind(t.b->sh));
    run(1000);
    assert_int_equal(store_count(t.rows, STORE_REQUESTS), 120);
    assert_false(mirror_is_behind(t.b->sh));
}

static void a_full_partition_takes_deletions_and_gets_the_rest_later(void **state)
{
    (void)state;
    requests_change(0, 10, true);
    run(500);
    partition_set_room(t.b->sh, &lead, PARTITION_IS_FULL);
    requests_change(10, 30, true);
    requests_change(0, 5, false);
    run(3000);
    assert_int_equal(store_count(t.rows, STORE_REQUESTS), 5);
    assert_true(mirror_is_behind(t.b->sh));
    partition_set_room(t.b->sh, &lead, PARTITION_HAS_ROOM);
    run(2000);
    assert_int_equal(store_count(t.rows, STORE_REQUESTS), 25);
    assert_false(mirror_is_behind(t.b->sh));
}

/* Sends a piece of the peer, whose clock is an hour ahead. due_ms: of a delayed message, by that clock. */
static void peer_piece(enum piece_op op, uint64_t due_ms)
{
    struct msg *m = msg_new(&(struct message_in){.topic = bytes_str("t"),
                                                 .payload = bytes_str("late"),
                                                 .qos = 1,
                                                 .has_expiry = true,
                                                 .expiry_s = 5},
                            due_ms, 0);
    uint8_t key[16] = {0}, record[128];
    struct buffer body = {0};
    be64_put(key, due_ms);
    uint8_t *head = buffer_add(&body, 22 + 17 + 8);
    memset(head, 0, body.n);
    head[0] = MESSAGE_MIRROR;
    be64_put(head + 2, 1);
    be64_put(be64_put(be64_put(head + 23, lead.group_id), lead.epoch), t.b->wall_ms + HOUR_MS);
    piece_entry_add(&body,
                    &(struct piece_entry){op, STORE_DELAYED, bytes_of(key, sizeof key),
                                          bytes_of(record, (size_t)(msg_record_put(record, m) - record))});
    be32_put(body.p + 18, (uint32_t)body.n - 22);
    struct shard_frame *f = mem_zalloc(sizeof *f + body.n);
    f->n = (uint32_t)body.n;
    bytes_put(f->body, buffer_bytes(&body));
    partitions_on_frame(t.b->sh, f);
    turn();
    buffer_fini(&body);
    msg_unref(m);
}

static void a_dead_peers_message_is_published_at_its_time_and_the_peer_is_told(void **state)
{
    const uint64_t soon_ms = t.b->wall_ms + HOUR_MS + 2 * (uint64_t)TAKEOVER_MS;
    struct client c;
    (void)state;
    client_open(t.b, &c, &sender5);
    turn();
    expect_connack(&c, SESSION_NEW);
    client_subscribe(&c, 1, "t", 0);
    turn();
    expect_suback(&c, 1, 0);
    link_set(PEER_LINK_UP);
    peer_piece(PIECE_PUT, soon_ms);
    peer_piece(PIECE_PUT, soon_ms + HOUR_MS);
    link_set(PEER_LINK_DEAD);
    run(2 * TAKEOVER_MS - WHEEL_TICK_MS);
    expect_nothing(&c);
    run(3 * (uint64_t)WHEEL_TICK_MS);
    expect_publish(&c, 0, "t", "late");
    run(TAKEOVER_MS);
    assert_int_equal(broker_count(t.b, C_TAKEN_OVER), 1);
    assert_int_equal(store_count(t.rows, STORE_DELAYED), 1);

    link_set(PEER_LINK_UP);
    peer_piece(PIECE_FROM, 0);
    assert_int_equal(t.tombstones, 1);
    peer_piece(PIECE_DELETE, soon_ms);
    assert_int_equal(t.tombstones, 0);
    client_lose(&c);
}

/* Puts a message with QoS 2 that is due, as a takeover does. */
static void due_put(uint64_t id, uint64_t ago_ms, const char *payload)
{
    struct msg *m =
        msg_new(&(struct message_in){.topic = bytes_str("t"), .payload = bytes_str(payload), .qos = 2},
                t.b->wall_ms, 0);
    uint8_t key[16], record[128];
    be64_put(be64_put(key, t.b->wall_ms - ago_ms), id);
    assert_true(delayed_restore(t.b->sh, bytes_of(key, sizeof key),
                                bytes_of(record, (size_t)(msg_record_put(record, m) - record))));
    msg_unref(m);
}

static void keeper_subscribe(void)
{
    struct client c;
    client_open(t.b, &c, &keeper5);
    run(500);
    client_subscribe(&c, 1, "t", 2);
    run(500);
    client_lose(&c);
    run(500);
}

static void partition_reopen(void)
{
    t.rows = store_mem_clone(t.rows);
    lead.epoch++;
    partition_open(t.b->sh, &lead, t.rows, ROWS_UNCHECKED, 4 << 20);
}

static void a_delayed_message_that_is_published_again_is_queued_once(void **state)
{
    struct client c;
    (void)state;
    keeper_subscribe();
    due_put(1, 1, "one");
    due_put(1, 2, "one"); /* in the same batch */
    run(500);
    partition_reopen();
    due_put(1, 1, "one");
    due_put(2, 1, "two");
    run(500);
    assert_int_equal(store_count(t.b->store, STORE_DELAYED), 0);
    client_open(t.b, &c, &keeper5);
    run(500);
    expect_connack(&c, SESSION_PRESENT);
    expect_publish(&c, QOS2, "t", "one");
    expect_publish(&c, QOS2, "t", "two");
    expect_nothing(&c);
    client_lose(&c);
}

static void receipts_stay_while_a_member_is_away(void **state)
{
    (void)state;
    keeper_subscribe();
    const uint64_t rows = store_count(t.rows, STORE_META);
    due_put(1, 1, "one");
    run(500);
    node_peers(t.b->node)->absent = 1 << PEER;
    run(RECEIPT_KEEP_MS + 1000);
    node_peers(t.b->node)->absent = 0;
    run(RECEIPT_KEEP_MS - 1000);
    partition_reopen(); /* a new leader does not begin the hour anew */
    assert_int_equal(store_count(t.rows, STORE_META), rows + 1);
    run(2000);
    assert_int_equal(store_count(t.rows, STORE_META), rows);
}

/* Puts the interim copy of a delayed message that is due in an hour. */
static void interim_copy_put(void)
{
    struct msg *m = msg_new(&(struct message_in){.topic = bytes_str("t"), .qos = 2}, t.b->wall_ms, 0);
    uint8_t key[OWNER_N + 16], value[SHIFT_N + 128] = {0};
    struct store_batch b;
    be64_put(be64_put(be64_put(key, owner_of_leadership(&lead)), t.b->wall_ms + HOUR_MS), 1);
    store_batch_init(&b);
    store_batch_put(&b, STORE_DELAYED, bytes_of(key, sizeof key),
                    bytes_of(value, (size_t)(msg_record_put(value + SHIFT_N, m) - value)));
    commit(t.rows, &b);
    msg_unref(m);
}

/* The next leader would take the copy over again, and the message would be published twice. */
static void a_copy_that_a_deposed_leader_has_taken_over_is_released(void **state)
{
    (void)state;
    interim_copy_put();
    partition_reopen();
    run(INTERIM_GRACE_MS - 500);
    t.is_stuck = true;
    for (int i = 0; i < 100 && !t.batch; i++)
        run(WHEEL_TICK_MS);
    assert_int_equal(store_count(t.b->store, STORE_DELAYED), 1);
    store_batch_fini(t.batch);
    free(t.batch);
    t.batch = NULL;
    t.is_stuck = false;
    partition_reopen();
    run(INTERIM_GRACE_MS / 2);
    assert_int_equal(store_count(t.rows, STORE_DELAYED), 1); /* that of the node's own mirror */
}

/* The older message has waited for the node, while a newer one was retained. */
static void a_retained_message_that_an_edge_reads_late_is_not_the_newest(void **state)
{
    struct client waited, later;
    (void)state;
    client_open(t.b, &waited, &keeper5);
    run(500);
    t.b->mono_ms += 5000;
    t.b->wall_ms += 5000;
    broker_clock_set(t.b);
    client_open(t.b, &later, &sender5);
    turn();
    expect_connack(&later, SESSION_NEW);
    client_publish(&later, RETAIN, 0, "r", "newer");
    client_publish(&waited, RETAIN, 0, "r", "older");
    run(500);
    client_lose(&waited);
    client_lose(&later);
    assert_int_equal(broker_count(t.b, C_PUBLISH_RECEIVED), 2);
    struct store_walk w = {.table = STORE_RETAINED};
    assert_int_equal(store_look_begin(&w.reader, t.b->store), OK);
    const bool has_newer = store_walk_next(&w) && memmem(w.value.p, w.value.n, "newer", 5);
    store_look_end(w.reader);
    assert_true(has_newer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_publisher_waits_for_the_copy_and_no_longer_than_the_timeout, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_comparison_makes_up_for_an_overflow, setup, teardown),
        cmocka_unit_test_setup_teardown(a_full_partition_takes_deletions_and_gets_the_rest_later, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_dead_peers_message_is_published_at_its_time_and_the_peer_is_told,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(a_delayed_message_that_is_published_again_is_queued_once, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_copy_that_a_deposed_leader_has_taken_over_is_released, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_retained_message_that_an_edge_reads_late_is_not_the_newest, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(receipts_stay_while_a_member_is_away, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
