/* SPDX-License-Identifier: Apache-2.0 */
/* A blob that later batches find by its content, and the sweep that runs between those batches. */
#include "tests/unit/core/broker.h"

#include "node/core/session/blobs.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "storage/walk.h"

#include <stdio.h>

enum { ROWS_OF_BLOB = 2 /* a head and one piece */, SWEEP_MS = 1500 };

static const char firmware[] = "the firmware, version 1";

static void firmware_retain(struct broker *b)
{
    struct client publisher;
    open_sender(b, &publisher, &sender5);
    client_publish(&publisher, QOS1 | RETAIN, 1, "firmware", firmware);
    broker_commit(b);
    client_disconnect(&publisher);
}

static int broker_begin(void **state)
{
    struct broker *b = *state = broker_new();
    b->conf.blob_bytes = 8;
    b->conf.local_blob_bytes = 1 << 20;
    broker_power_cycle(b, store_new_mem());
    firmware_retain(b);
    return 0;
}

static int broker_end(void **state)
{
    broker_free(*state);
    return 0;
}

static void device_open(struct broker *b, struct client *c, unsigned number, uint8_t present)
{
    char id[16];
    snprintf(id, sizeof id, "device%u", number);
    client_open(b, c, &(struct connect_how){.id = id, .version = V311});
    if (present)
        broker_commit(b);
    expect_connack(c, present);
}

/* The device subscribes, and leaves without acknowledging the retained message. Nothing is committed, so it
 * takes an UNSUBSCRIBE to put the message into the queue. */
static void device_subscribes(struct broker *b, unsigned number)
{
    struct client c;
    uint8_t packet[16];
    device_open(b, &c, number, SESSION_NEW);
    client_subscribe(&c, 1, "firmware", 1);
    client_send(&c, 0xa2, packet, put_text(be16_put(packet, 2), "firmware"));
    client_lose(&c);
}

static void device_takes(struct broker *b, unsigned number)
{
    struct client c;
    uint8_t flags = 0;
    device_open(b, &c, number, SESSION_PRESENT);
    const size_t at = c.at;
    expect_packet(&c, 3, &flags);
    c.at = at;
    client_ack(&c, PUBACK << 4, expect_publish(&c, (flags & DUP) | QOS1 | RETAIN, "firmware", firmware));
    client_disconnect(&c);
    broker_commit(b);
}

static void broker_sweep(struct broker *b)
{
    broker_wait(b, SWEEP_MS);
    broker_commit(b);
}

static void broker_restart(struct broker *b)
{
    broker_power_cycle(b, store_mem_clone(b->store));
}

static const uint8_t *queued_payload(struct broker *b, const char *id)
{
    const struct sendq *q = session_find(b->sh, bytes_str(id))->q;
    return msg_payload(sendq_find(q, sendq_low(q))->msg).p;
}

/* Leaves a stored blob whose only chunk is gone. */
static void blob_abandon(struct broker *b)
{
    device_subscribes(b, 0);
    broker_commit(b);
    device_takes(b, 0);
    assert_int_equal(store_count(b->store, STORE_QUEUE), 0);
    assert_int_equal(store_count(b->store, STORE_BLOBS), ROWS_OF_BLOB);
}

static void later_batches_and_later_starts_use_one_blob(void **state)
{
    struct broker *b = *state;
    for (unsigned i = 0; i < 4; i++) {
        device_subscribes(b, i);
        broker_sweep(b);
        if (i == 1)
            broker_restart(b);
    }
    assert_int_equal(store_count(b->store, STORE_QUEUE), 4);
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(store_count(b->store, STORE_BLOBS), ROWS_OF_BLOB);
        device_takes(b, i);
        broker_sweep(b);
    }
    assert_int_equal(store_count(b->store, STORE_BLOBS), 0);
}

static void memory_has_one_copy_until_the_last_message_is_gone(void **state)
{
    struct broker *b = *state;
    struct client devices[2];
    device_subscribes(b, 0);
    broker_sweep(b);
    device_subscribes(b, 1);
    assert_ptr_equal(queued_payload(b, "device0"), queued_payload(b, "device1"));
    broker_commit(b);
    broker_restart(b);
    for (unsigned i = 0; i < 2; i++)
        device_open(b, &devices[i], i, SESSION_PRESENT);
    assert_ptr_equal(queued_payload(b, "device0"), queued_payload(b, "device1"));
    for (unsigned i = 0; i < 2; i++) {
        client_lose(&devices[i]);
        device_takes(b, i);
    }
    broker_sweep(b);
    assert_int_equal(b->sh->payloads.by_content.n, 0);
}

static void a_sweep_keeps_the_blob_of_a_batch_in_flight(void **state)
{
    struct broker *b = *state;
    struct store_batch batch;
    const struct store_batch *p = &batch;
    blob_abandon(b);
    device_subscribes(b, 1);
    store_batch_init(&batch);
    assert_true(shard_seal(b->sh, &batch));
    broker_wait(b, SWEEP_MS);
    assert_int_equal(store_commit(b->store, &p, 1), OK);
    store_batch_fini(&batch);
    shard_on_stored(b->sh, OK);
    broker_commit(b);
    assert_int_equal(broker_count(b, C_BLOBS_STORED), 1);
    broker_restart(b);
    device_takes(b, 1);
}

static void a_blob_that_the_batch_deletes_gets_no_chunk(void **state)
{
    struct broker *b = *state;
    blob_abandon(b);
    broker_wait(b, SWEEP_MS);
    assert_true(broker_count(b, C_BLOBS_DELETED) > 0);
    device_subscribes(b, 1);
    broker_commit(b);
    broker_restart(b);
    device_takes(b, 1);
}

/* Returns the length of the first row of the blobs with this first byte of its key, and overwrites the row if
 * `value` is not empty. */
static size_t blob_row_visit(struct broker *b, uint8_t kind, struct bytes value)
{
    struct store_batch batch;
    const struct store_batch *p = &batch;
    struct store_walk w = {.table = STORE_BLOBS, .prefix = bytes_of(&kind, 1)};
    store_batch_init(&batch);
    assert_int_equal(store_look_begin(&w.reader, b->store), OK);
    assert_true(store_walk_next(&w));
    if (value.n)
        store_batch_put(&batch, STORE_BLOBS, w.key, value);
    store_look_end(w.reader);
    assert_int_equal(store_commit(b->store, &p, 1), OK);
    store_batch_fini(&batch);
    return w.value.n;
}

static void a_blob_with_the_same_hash_and_other_bytes_gets_no_chunk(void **state)
{
    struct broker *b = *state;
    device_subscribes(b, 0);
    broker_commit(b);
    blob_row_visit(b, 1, bytes_str("the firmware, version 2"));
    device_subscribes(b, 1);
    broker_commit(b);
    broker_restart(b);
    device_takes(b, 1);
}

/* The head lists all queues, so reading it for each of them would take quadratic time. */
static void a_queue_is_loaded_without_the_head(void **state)
{
    struct broker *b = *state;
    device_subscribes(b, 0);
    broker_commit(b);
    blob_row_visit(b, 0, bytes_str("?"));
    broker_restart(b);
    device_takes(b, 0);
}

static void a_blob_is_read_once_for_all_its_queues(void **state)
{
    struct broker *b = *state;
    struct client first;
    device_subscribes(b, 0);
    device_subscribes(b, 1);
    broker_commit(b);
    broker_restart(b);
    device_open(b, &first, 0, SESSION_PRESENT);
    blob_row_visit(b, 1, bytes_str("?"));
    device_takes(b, 1);
    client_lose(&first);
}

static void a_failed_batch_leaves_the_blob_as_it_was(void **state)
{
    struct broker *b = *state;
    device_subscribes(b, 0);
    broker_commit(b);
    device_subscribes(b, 1);
    broker_commit_fails(b, ERR_IO);
    broker_sweep(b);
    device_subscribes(b, 2);
    broker_commit(b);
    assert_int_equal(store_count(b->store, STORE_BLOBS), ROWS_OF_BLOB);
    broker_restart(b);
    device_takes(b, 2);
    broker_sweep(b);
    device_takes(b, 0);
}

static void a_head_forgets_the_chunks_that_are_gone(void **state)
{
    struct broker *b = *state;
    device_subscribes(b, 0);
    for (unsigned i = 1; i < 100; i++) {
        device_subscribes(b, i);
        broker_commit(b);
        device_takes(b, i);
    }
    assert_int_equal(blob_row_visit(b, 0, bytes_of(NULL, 0)), 4 + 2 * BLOB_CHUNK_KEY_N);
}

static void a_full_head_is_followed_by_a_second_blob(void **state)
{
    enum { DEVICES = 300 };
    struct broker *b = *state;
    for (unsigned i = 0; i < DEVICES; i++) {
        device_subscribes(b, i);
        broker_commit(b);
    }
    broker_restart(b);
    assert_int_equal(store_count(b->store, STORE_BLOBS), 2 * ROWS_OF_BLOB);
    for (unsigned i = 0; i < DEVICES; i++) {
        device_takes(b, i);
        broker_sweep(b);
    }
    assert_int_equal(store_count(b->store, STORE_BLOBS), 0);
}

/* The sweep goes by the lengths in the heads, so these blobs need no pieces. */
static void large_blobs_are_deleted_one_by_one(void **state)
{
    enum { BLOBS = 3, BLOB_BYTES = 2 << 20 };
    struct broker *b = *state;
    struct store_batch batch;
    const struct store_batch *p = &batch;
    uint8_t id[BLOB_ID_N];
    store_batch_init(&batch);
    for (unsigned i = 0; i < BLOBS; i++) {
        blob_id_make(id, bytes_str(firmware), 0, i);
        blob_head_put(&batch, id, BLOB_BYTES, bytes_str(""));
    }
    assert_int_equal(store_commit(b->store, &p, 1), OK);
    store_batch_fini(&batch);
    broker_restart(b);
    broker_sweep(b);
    assert_int_equal(store_count(b->store, STORE_BLOBS), BLOBS - 1);
    for (unsigned i = 0; i < 2 * BLOBS; i++)
        broker_sweep(b);
    assert_int_equal(store_count(b->store, STORE_BLOBS), 0);
}

#define BLOB_TEST(name) cmocka_unit_test_setup_teardown(name, broker_begin, broker_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        BLOB_TEST(later_batches_and_later_starts_use_one_blob),
        BLOB_TEST(memory_has_one_copy_until_the_last_message_is_gone),
        BLOB_TEST(a_sweep_keeps_the_blob_of_a_batch_in_flight),
        BLOB_TEST(a_blob_that_the_batch_deletes_gets_no_chunk),
        BLOB_TEST(a_blob_with_the_same_hash_and_other_bytes_gets_no_chunk),
        BLOB_TEST(a_queue_is_loaded_without_the_head),
        BLOB_TEST(a_blob_is_read_once_for_all_its_queues),
        BLOB_TEST(a_failed_batch_leaves_the_blob_as_it_was),
        BLOB_TEST(a_head_forgets_the_chunks_that_are_gone),
        BLOB_TEST(a_full_head_is_followed_by_a_second_blob),
        BLOB_TEST(large_blobs_are_deleted_one_by_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
