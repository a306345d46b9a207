/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/blobs.h"

#include "node/core/partition/state.h"
#include "node/core/roam/roster.h"
#include "node/core/session/queue_chunk.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"
#include "storage/walk.h"

enum {
    CHUNK_OF_BLOB = 2, /* in the place of CHUNK_VERSION */
    CHUNK_KEY_N = 16,
    PREFIX_N = 9,
    BLOB_KEY_MAX = PREFIX_N + BLOB_ID_N + 4,
    PIECE_BYTES = 32000, /* eight pages of LMDB */
    REFERENCES_MIN = 4,  /* a message for one queue may have three */
    SWEEP_INTERVAL_MS = 1000,
    SWEEP_READS = 1024,
};

enum blob_row { BLOB_HEAD, BLOB_PIECE };

struct blob {
    const struct msg *msg; /* its slots keep it while the batch is sealed */
    uint8_t id[BLOB_ID_N];
    struct buffer head;
};

/* The key of the head, or the prefix of the pieces. */
static struct bytes blob_key(uint8_t out[BLOB_KEY_MAX], enum blob_row row, const uint8_t *id)
{
    *be64_put(out, 0) = (uint8_t)row;
    memcpy(out + PREFIX_N, id, BLOB_ID_N);
    return bytes_of(out, PREFIX_N + BLOB_ID_N);
}

static struct bytes blob_piece_key(uint8_t out[BLOB_KEY_MAX], const uint8_t *id, size_t offset)
{
    be32_put(out + blob_key(out, BLOB_PIECE, id).n, (uint32_t)(offset / PIECE_BYTES));
    return bytes_of(out, BLOB_KEY_MAX);
}

/* ---- writing ---- */

bool blob_is_wanted(const struct partition *p, const struct slot *slot)
{
    return p->blobs.is_allowed && slot->msg->payload_n >= p->shard->node->conf.partitions.blob_bytes &&
           __atomic_load_n(&slot->msg->refs, __ATOMIC_RELAXED) >= REFERENCES_MIN;
}

static struct blob *blob_get(struct partition *p, const struct msg *msg)
{
    struct blobs *all = &p->blobs;
    for (uint32_t i = 0; i < all->n; i++)
        if (all->v[i].msg == msg)
            return &all->v[i];
    all->v = mem_room(all->v, all->n, &all->cap, sizeof *all->v);
    struct blob *blob = &all->v[all->n++];
    *blob = (struct blob){.msg = msg};
    be64_put(be64_put(blob->id, p->lead.epoch), shard_random(p->shard));
    be32_put(buffer_add(&blob->head, 4), (uint32_t)msg_record_size(msg));
    return blob;
}

void blob_chunk_put(struct partition *p, struct store_batch *b, struct bytes key, uint64_t seq,
                    const struct slot *slot)
{
    struct blob *blob = blob_get(p, slot->msg);
    uint8_t *at = store_batch_reserve(b, STORE_QUEUE, key, (uint32_t)(1 + BLOB_ID_N + chunk_head_size(slot)));
    *at++ = CHUNK_OF_BLOB;
    chunk_head_put(bytes_put(at, bytes_of(blob->id, BLOB_ID_N)), seq, slot);
    buffer_put(&blob->head, key);
    p->blobs.chunks_written++;
}

static void blob_put(const struct partition *p, struct store_batch *b, const struct blob *blob)
{
    uint8_t key[BLOB_KEY_MAX];
    const size_t n = msg_record_size(blob->msg);
    uint8_t *record = mem_alloc(n);
    msg_record_put_ahead(record, blob->msg, p->time_offset);
    store_batch_put(b, STORE_QUEUE, blob_key(key, BLOB_HEAD, blob->id), buffer_bytes(&blob->head));
    for (size_t at = 0; at < n; at += PIECE_BYTES)
        store_batch_put(b, STORE_QUEUE, blob_piece_key(key, blob->id, at),
                        bytes_of(record + at, n - at < PIECE_BYTES ? n - at : PIECE_BYTES));
    free(record);
}

void blobs_seal(struct partition *p, struct store_batch *b)
{
    struct blobs *all = &p->blobs;
    for (uint32_t i = 0; i < all->n; i++) {
        blob_put(p, b, &all->v[i]);
        buffer_fini(&all->v[i].head);
        COUNT(p->shard, BLOBS_STORED);
        all->are_absent = false;
    }
    free(all->v);
    all->v = NULL;
    all->n = all->cap = 0;
}

/* ---- reading ---- */

bool blob_chunk_expand(struct store_reader *r, struct bytes *chunk, struct buffer *room)
{
    uint8_t key[BLOB_KEY_MAX];
    struct bytes value;
    if (!chunk->n || chunk->p[0] != CHUNK_OF_BLOB)
        return true;
    const uint8_t *id = chunk->p + 1;
    if (chunk->n < 1 + BLOB_ID_N || store_get(r, STORE_QUEUE, blob_key(key, BLOB_HEAD, id), &value) != OK ||
        value.n < 4)
        return false;
    const size_t n = be32_get(value.p);
    *buffer_add(room, 1) = CHUNK_VERSION;
    buffer_put(room, bytes_of(id + BLOB_ID_N, chunk->n - 1 - BLOB_ID_N));
    for (size_t at = 0; at < n; at += PIECE_BYTES) {
        if (store_get(r, STORE_QUEUE, blob_piece_key(key, id, at), &value) != OK)
            return false;
        buffer_put(room, value);
    }
    *chunk = buffer_bytes(room);
    return true;
}

/* ---- sweeping ---- */

/* OK: one of the blob's chunks is stored. ERR_NOTFOUND: none is. */
static enum err blob_chunk_find(struct store_reader *r, struct bytes head, uint64_t *reads)
{
    enum err e = head.n % CHUNK_KEY_N == 4 ? ERR_NOTFOUND : ERR_CORRUPT;
    struct bytes chunk;
    for (size_t at = 4; e == ERR_NOTFOUND && at < head.n; at += CHUNK_KEY_N, ++*reads)
        e = store_get(r, STORE_QUEUE, bytes_of(head.p + at, CHUNK_KEY_N), &chunk);
    return e;
}

static enum err blobs_sweep(struct partition *p)
{
    struct blobs *all = &p->blobs;
    uint8_t from[BLOB_KEY_MAX], key[BLOB_KEY_MAX];
    const struct bytes behind = blob_key(from, BLOB_HEAD, all->swept);
    struct store_walk w = {
        .reader = p->reader, .table = STORE_QUEUE, .prefix = bytes_of(from, PREFIX_N), .behind = behind};
    const bool is_from_start = !be64_get(all->swept); /* no epoch is 0 */
    uint64_t reads = 0;
    while (reads < SWEEP_READS + 2 * all->chunks_written && store_walk_next(&w)) {
        const enum err e = w.key.n == behind.n ? blob_chunk_find(p->reader, w.value, &reads) : ERR_CORRUPT;
        if (e != OK && e != ERR_NOTFOUND)
            return e;
        memcpy(all->swept, w.key.p + PREFIX_N, BLOB_ID_N);
        if (e == OK)
            continue;
        COUNT(p->shard, BLOBS_DELETED);
        store_batch_del(&p->persist.ops, STORE_QUEUE, w.key);
        store_batch_del_prefix(&p->persist.ops, STORE_QUEUE, blob_key(key, BLOB_PIECE, all->swept));
    }
    if (w.result != ERR_NOTFOUND)
        return w.result;
    memset(all->swept, 0, BLOB_ID_N);
    all->are_absent = is_from_start && !reads && !p->persist.in_flight;
    return OK;
}

/* A member that has not been heard of since this node's start may be of any release. */
static bool members_read_blobs(const struct shard *sh)
{
    for (uint32_t i = 0; i < PEERS_MAX; i++) {
        const struct peer_link *link = &sh->partitions->links[i];
        const bool is_member = link->member || !node_id_is_zero(&node_roster(sh->node, i)->id);
        if (is_member && !link->is_forgotten && !(link->features & RPC_FEATURE_BLOBS))
            return false;
    }
    return true;
}

void blobs_tick(struct partition *p)
{
    struct blobs *all = &p->blobs;
    if (p->shard->now_ms < all->sweep_ms || p->failure != OK)
        return;
    all->sweep_ms = p->shard->now_ms + SWEEP_INTERVAL_MS;
    all->is_allowed = p->shard->node->conf.partitions.blob_bytes && members_read_blobs(p->shard);
    if (all->are_absent || (p->failure = store_read_begin(p->reader)) != OK)
        return;
    p->failure = blobs_sweep(p);
    store_read_end(p->reader);
    all->chunks_written = 0;
}
