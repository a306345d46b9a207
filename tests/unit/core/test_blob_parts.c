/* SPDX-License-Identifier: Apache-2.0 */
/* A blob in parts: how a stream sends and receives it, and how a publisher's own partition stores it. */
#include "tests/unit/core/partition_peer.h"

#include "node/core/partition/stream/entry.h"
#include "node/core/partition/tunnel/state.h"
#include "node/core/session/blobs.h"
#include "proto/rpc/version.h"

enum { PARTS = 3, IMAGE_BYTES = PARTS * BLOB_PIECE_BYTES, ROWS_OF_BLOB = 1 + PARTS, SWEEP_MS = 1500 };

static uint8_t image[IMAGE_BYTES];

static int parts_setup(void **state)
{
    setup(state);
    t.b->node->conf.partitions.piece_bytes = BLOB_PIECE_BYTES;
    t.b->node->conf.blob_bytes = 4096;
    t.b->node->conf.partitions.blob_window_bytes = BLOB_PIECE_BYTES;
    t.b->sh->partitions->links[PEER].features = RPC_FEATURE_BLOB_PARTS;
    for (size_t i = 0; i < IMAGE_BYTES; i++)
        image[i] = (uint8_t)(i % 251);
    peer_lead();
    tunnel_subscribe('t', 1);
    commit();
    time_pass(BARRIER_MS + WHEEL_TICK_MS);
    t.sent_n = 0;
    return 0;
}

/* As a changed packet it is one of MQTT 5, and so can have an expiry. */
static void image_publish(char topic, uint8_t qos, uint8_t expiry_s)
{
    enum { BODY = 11 + IMAGE_BYTES };
    const uint8_t header[] = {PACKET_PUBLISH << 4 | qos << 1, 0x80 | (BODY & 0x7f), 0x80 | (BODY >> 7 & 0x7f),
                              BODY >> 14};
    const uint8_t fields[] = {0, 1, (uint8_t)topic, 0, 1, 5, 2, 0, 0, 0, expiry_s};
    struct buffer packet = {0};
    buffer_put(&packet, bytes_of(header, sizeof header));
    buffer_put(&packet, bytes_of(fields, sizeof fields));
    buffer_put(&packet, bytes_of(image, IMAGE_BYTES));
    for (uint32_t at = 0; at < packet.n; at += BLOB_PIECE_BYTES)
        PEER_SEND(packet_part, TUNNEL, .size = (uint32_t)packet.n, .offset = at,
                  .judged = {.packet.packet = blob_piece_of(buffer_bytes(&packet), at),
                             .verdict = bytes_str("\3")});
    buffer_fini(&packet);
}

static uint64_t rows_after_sweep(void)
{
    time_pass(SWEEP_MS);
    commit();
    return store_count(t.rows, STORE_BLOBS);
}

/* ---- sending ---- */

static void part_ack(bool is_refused)
{
    const struct shard_message m = sent_take(MESSAGE_BLOB_PART, 0);
    assert_int_equal(m.blob_part.part.n, BLOB_PIECE_BYTES);
    PEER_SEND(blob_ack, m.id, .number = m.blob_part.number, .is_refused = is_refused);
}

static void each_part_renews_the_timeout(void **state)
{
    (void)state;
    image_publish('u', 1, 100);
    for (int i = 0; i < PARTS; i++) {
        time_pass(FORWARD_MS * 2 / 3);
        part_ack(false);
    }
    assert_true(sent_take(MESSAGE_PUBLISH, 0).publish.has_blob);
    assert_int_equal(broker_count(t.b, C_STREAM_SPILLED), 0);
}

static void after_a_refused_part_the_message_goes_whole(void **state)
{
    (void)state;
    image_publish('u', 1, 100);
    part_ack(true);
    assert_int_equal(sent_take(MESSAGE_PUBLISH, 0).publish.envelope.payload.n, IMAGE_BYTES);
}

static void an_expired_message_cancels_its_blob(void **state)
{
    (void)state;
    image_publish('u', 1, 1);
    part_ack(false);
    t.sent_n = 0;
    time_pass(2000);
    const struct shard_message m = sent_take(MESSAGE_BLOB_PART, 0);
    assert_true(m.id && !m.blob_part.part.n);
    assert_int_equal(sent_take(MESSAGE_PUBLISH, 0).id, 0);
    assert_int_equal(broker_count(t.b, C_DROPPED_EXPIRED), 1);
    assert_true(packet_was_sent(PACKET_PUBACK));
}

/* ---- receiving ---- */

/* Returns false if the part is refused. */
static bool part_send(uint64_t stream, uint32_t index)
{
    const uint32_t offset = index * BLOB_PIECE_BYTES;
    if (!index)
        PEER_SEND(stream_open, stream, .to = lead, .source = stream);
    PEER_SEND(blob_part, stream, .number = 1, .hash = 1, .payload_n = IMAGE_BYTES, .offset = offset,
              .part = bytes_of(image + offset, BLOB_PIECE_BYTES));
    commit();
    const struct shard_message m = sent_take(MESSAGE_BLOB_ACK, 0);
    assert_int_equal(m.id, stream);
    return !m.blob_ack.is_refused;
}

static void a_cancelled_blob_is_deleted(void **state)
{
    (void)state;
    assert_true(part_send(STREAM, 0));
    assert_int_equal(rows_after_sweep(), 2);
    PEER_SEND(blob_part, STREAM, .part = bytes_str(""));
    assert_int_equal(rows_after_sweep(), 0);
}

static void a_full_store_refuses_the_part_and_deletes_the_blob(void **state)
{
    (void)state;
    assert_true(part_send(STREAM, 0));
    partition_set_room(t.b->sh, &lead, PARTITION_IS_FULL);
    assert_false(part_send(STREAM, 1));
    assert_int_equal(rows_after_sweep(), 0);
}

static void payloads_with_the_same_hash_keep_their_own_bytes(void **state)
{
    struct partition *p = t.b->sh->partitions->led[0];
    (void)state;
    for (uint64_t stream = STREAM; stream < STREAM + 2; stream++) {
        image[IMAGE_BYTES / 2]++;
        for (uint32_t i = 0; i < PARTS; i++)
            assert_true(part_send(stream, i));
        assert_true(blob_writer_finish(p->persist.blobs.writers, p));
        assert_memory_equal(p->persist.blobs.writers->owner->data, image, IMAGE_BYTES);
    }
}

/* ---- the publisher's own partition ---- */

static void no_batch_has_more_than_a_part(void **state)
{
    (void)state;
    image_publish('t', 1, 100);
    tunnel_publish('u', 1);
    assert_int_equal(sent_take(MESSAGE_PUBLISH, 0).id, 0);
    commit();
    assert_in_range(t.largest_batch_bytes, BLOB_PIECE_BYTES, BLOB_PIECE_BYTES + 1000);
    assert_int_not_equal(sent_take(MESSAGE_PUBLISH, 0).id, 0);
    assert_int_equal(store_count(t.rows, STORE_QUEUE), 1);
    assert_int_equal(rows_after_sweep(), ROWS_OF_BLOB);
}

static void the_blob_of_a_broken_tunnel_is_deleted(void **state)
{
    (void)state;
    image_publish('t', 1, 100);
    PEER_SEND(edge_reset, TUNNEL, 0);
    commit();
    assert_int_equal(store_count(t.rows, STORE_BLOBS), 2);
    assert_int_equal(rows_after_sweep(), 0);
}

static void a_packet_waits_for_room_without_its_blob(void **state)
{
    (void)state;
    image_publish('t', 1, 100);
    partition_set_room(t.b->sh, &lead, PARTITION_IS_FULL);
    commit();
    assert_int_equal(rows_after_sweep(), 0);
    assert_int_equal(store_count(t.rows, STORE_QUEUE), 0);
    partition_set_room(t.b->sh, &lead, PARTITION_HAS_ROOM);
    turn();
    commit();
    assert_int_equal(store_count(t.rows, STORE_QUEUE), 1);
}

/* ---- the outbox ---- */

static void leader_change(void)
{
    t.rows = store_mem_clone(t.rows);
    partition_open(t.b->sh, &lead, t.rows, ROWS_UNCHECKED, 4 << 20);
    t.sent_n = 0;
    turn();
    commit();
}

static void the_next_leader_sends_a_record_that_was_stored_in_parts(void **state)
{
    (void)state;
    image_publish('u', 2, 100);
    commit();
    assert_in_range(t.largest_batch_bytes, BLOB_PIECE_BYTES, BLOB_PIECE_BYTES + 1000);
    leader_change();
    const struct stream_message *loaded =
        entry_of(t.b->sh->partitions->led[0]->source.send_queues[1]->unsent.next)->m;
    assert_true(bytes_eq(msg_payload(loaded->msg), bytes_of(image, IMAGE_BYTES)));
    assert_false(loaded->is_repeat || loaded->delayed_id);
    part_ack(true);
    const struct shard_message m = sent_take(MESSAGE_PUBLISH, 0);
    PEER_SEND(answer, m.id, .number = m.publish.number);
    commit();
    assert_int_equal(store_count(t.rows, STORE_HANDOFF) + store_count(t.rows, STORE_PIECES), 0);
}

static void the_next_leader_deletes_a_draft(void **state)
{
    (void)state;
    t.b->sh->partitions->holds_tunnels = true;
    image_publish('u', 2, 100);
    commit();
    assert_int_equal(store_count(t.rows, STORE_PIECES), 1 + PARTS + 1);
    leader_change();
    assert_int_equal(sent_take(MESSAGE_STREAM_OPEN, 0).id, 0);
    assert_int_equal(store_count(t.rows, STORE_HANDOFF) + store_count(t.rows, STORE_PIECES), 0);
}

/* ---- a handover ---- */

static void on_resign(void *ctx, const struct leadership *by, enum err cause)
{
    (void)ctx, (void)by;
    assert_int_equal(cause, OK);
}

static void notice_give(void)
{
    static const struct replicator replicator = {.submit = on_submit, .resign = on_resign};
    t.b->node->conf.partitions.replicator = &replicator;
    partition_hand_over(t.b->sh, &lead);
    turn();
}

/* The client has published an image for partitions 1 and 2, which answer no part. */
static void a_handover_leaves_one_record_for_all_unfinished_blobs(void **state)
{
    (void)state;
    t.b->node->conf.partitions.count = 3;
    peer_lead_of(2);
    image_publish('u', 1, 100);
    commit();
    notice_give();
    assert_false(packet_was_sent(PACKET_PUBACK));
    assert_non_null(t.batch);
    struct store *rows = store_mem_clone(t.rows); /* the leader closes its own */
    assert_int_equal(store_commit(rows, &(const struct store_batch *){t.batch}, 1), OK);
    commit();
    assert_true(packet_was_sent(PACKET_PUBACK));
    assert_int_equal(broker_count(t.b, C_PARTITIONS_HANDED_OVER), 1);
    assert_int_equal(store_count(rows, STORE_HANDOFF), 1);

    t.rows = rows;
    leader_change();
    store_close(rows);
    for (int i = 0; i < 2 * PARTS; i++)
        part_ack(false);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(store_count(t.rows, STORE_HANDOFF), 1);
        const struct shard_message m = sent_take(MESSAGE_PUBLISH, 0);
        assert_true(m.publish.has_blob && m.publish.envelope.once);
        PEER_SEND(answer, m.id, .number = m.publish.number);
        commit();
    }
    assert_int_equal(store_count(t.rows, STORE_HANDOFF), 0);
}

static void a_handover_does_not_wait_for_the_window_of_a_transfer(void **state)
{
    struct partitions *all = t.b->sh->partitions;
    (void)state;
    t.b->node->conf.partitions.payloads = PAYLOAD_CONF_DEFAULT;
    t.b->node->conf.partitions.payloads.window_bytes = BLOB_PIECE_BYTES;
    all->links[PEER].features |= RPC_FEATURE_SHARED_PAYLOADS;
    container_of(all->tunnels.all.next, struct tunnel, end.link)->conn.is_delegated = 1;
    image_publish('t', 1, 100);
    commit();
    assert_int_not_equal(sent_take(MESSAGE_PAYLOAD_PIECE, 0).id, 0);
    assert_int_equal(sent_take(MESSAGE_SHARED_PUBLISH, 0).id, 0);
    notice_give();
    commit();
    assert_int_equal(sent_take(MESSAGE_SHARED_PUBLISH, 0).id, TUNNEL);
    assert_int_equal(broker_count(t.b, C_PARTITIONS_HANDED_OVER), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_part_renews_the_timeout, parts_setup, teardown),
        cmocka_unit_test_setup_teardown(after_a_refused_part_the_message_goes_whole, parts_setup, teardown),
        cmocka_unit_test_setup_teardown(an_expired_message_cancels_its_blob, parts_setup, teardown),
        cmocka_unit_test_setup_teardown(a_cancelled_blob_is_deleted, parts_setup, teardown),
        cmocka_unit_test_setup_teardown(a_full_store_refuses_the_part_and_deletes_the_blob, parts_setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(payloads_with_the_same_hash_keep_their_own_bytes, parts_setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(no_batch_has_more_than_a_part, parts_setup, teardown),
        cmocka_unit_test_setup_teardown(the_blob_of_a_broken_tunnel_is_deleted, parts_setup, teardown),
        cmocka_unit_test_setup_teardown(a_packet_waits_for_room_without_its_blob, parts_setup, teardown),
        cmocka_unit_test_setup_teardown(the_next_leader_sends_a_record_that_was_stored_in_parts, parts_setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(the_next_leader_deletes_a_draft, parts_setup, teardown),
        cmocka_unit_test_setup_teardown(a_handover_leaves_one_record_for_all_unfinished_blobs, parts_setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_handover_does_not_wait_for_the_window_of_a_transfer, parts_setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
