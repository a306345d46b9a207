/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/session/blobs.h"

#include "node/core/partition/state.h"
#include "node/core/session/payload_assembly.h"
#include "node/core/session/payloads.h"
#include "node/core/session/session.h"
#include "node/core/session/queue_chunk.h"
#include "node/core/session/queue_disk.h"
#include "node/core/shard_i.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "storage/walk.h"

enum {
    CHUNK_OF_BLOB = 2,    /* in the place of CHUNK_VERSION */
    ID_OF_PAYLOAD = 0x80, /* in the first byte of an id */
    HASH_N = 8,
    PREFIX_N = 1,
    BLOB_KEY_MAX = PREFIX_N + BLOB_ID_N + 4,
    REFERENCES_MIN = 4,    /* a message for one queue may have three */
    CANDIDATES_MAX = 32,   /* stored blobs of one hash that are looked at */
    KEYS_CHECKED_MAX = 64, /* of a blob that gets more chunks */
    SWEEP_INTERVAL_MS = 1000,
    SWEEP_READS = 1024,
    SWEEP_BYTES = 1 << 20, /* deleted in an interval, beyond what was written in it */
};

enum blob_row { BLOB_HEAD, BLOB_PIECE };

struct blob {
    struct bytes payload; /* its slots keep it while the batch is sealed */
    struct shard *shard;
    uint32_t first; /* the index of the batch's first blob with this content; only that one is written */
    const struct blob_writer *writer; /* whose blob is known to have this payload, or NULL */
    bool is_stored;                   /* already, so that only its head is written */
    uint8_t id[BLOB_ID_N];
    struct buffer chunk_keys;
};

/* The key of the head, or the prefix of the pieces. */
static struct bytes blob_key(uint8_t out[BLOB_KEY_MAX], enum blob_row row, const uint8_t *id)
{
    out[0] = (uint8_t)row;
    memcpy(out + PREFIX_N, id, BLOB_ID_N);
    return bytes_of(out, PREFIX_N + BLOB_ID_N);
}

static struct bytes blob_piece_key(uint8_t out[BLOB_KEY_MAX], const uint8_t *id, size_t offset)
{
    be32_put(out + blob_key(out, BLOB_PIECE, id).n, (uint32_t)(offset / BLOB_PIECE_BYTES));
    return bytes_of(out, BLOB_KEY_MAX);
}

static bool blob_ids_have(const struct buffer *ids, const uint8_t *id)
{
    for (size_t at = 0; at < ids->n; at += BLOB_ID_N)
        if (memcmp(ids->p + at, id, BLOB_ID_N) == 0)
            return true;
    return false;
}

/* ---- rows ---- */

static void blob_id_put(uint8_t id[BLOB_ID_N], uint64_t hash, uint8_t shard, uint64_t random)
{
    be64_put(be64_put(id, hash), random << 8 | shard);
    id[0] |= ID_OF_PAYLOAD;
}

void blob_id_make(uint8_t id[BLOB_ID_N], struct bytes payload, uint8_t shard, uint64_t random)
{
    blob_id_put(id, blob_hash(payload, shard), shard, random);
}

static void blob_part_put(struct store_batch *b, const uint8_t *id, size_t offset, struct bytes part)
{
    uint8_t key[BLOB_KEY_MAX];
    for (size_t at = 0; at < part.n; at += BLOB_PIECE_BYTES)
        store_batch_put(b, STORE_BLOBS, blob_piece_key(key, id, offset + at), blob_piece_of(part, at));
}

void blob_pieces_put(struct store_batch *b, const uint8_t *id, struct bytes payload)
{
    blob_part_put(b, id, 0, payload);
}

void blob_head_put(struct store_batch *b, const uint8_t *id, uint32_t payload_n, struct bytes chunk_keys)
{
    uint8_t key[BLOB_KEY_MAX];
    uint8_t *head = store_batch_reserve(b, STORE_BLOBS, blob_key(key, BLOB_HEAD, id), 4 + chunk_keys.n);
    bytes_put(be32_put(head, payload_n), chunk_keys);
}

uint8_t *blob_chunk_reserve(struct store_batch *b, struct bytes key, const uint8_t *id, size_t messages_n)
{
    uint8_t *at = store_batch_reserve(b, STORE_QUEUE, key, (uint32_t)(1 + BLOB_ID_N + messages_n));
    *at = CHUNK_OF_BLOB;
    return bytes_put(at + 1, bytes_of(id, BLOB_ID_N));
}

/* ---- finding a stored blob ---- */

/* Payloads may have the same hash, and a stored piece may be damaged, so all bytes are compared. */
static bool blob_equals(struct store_reader *r, const uint8_t *id, struct bytes payload)
{
    uint8_t key[BLOB_KEY_MAX];
    struct bytes piece;
    for (size_t at = 0; at < payload.n; at += BLOB_PIECE_BYTES)
        if (store_get(r, STORE_BLOBS, blob_piece_key(key, id, at), &piece) != OK ||
            !bytes_eq(piece, blob_piece_of(payload, at)))
            return false;
    return true;
}

static bool blob_is_same(const struct blob *blob, struct store_reader *r, const uint8_t *id)
{
    return (blob->writer && memcmp(blob->writer->id, id, BLOB_ID_N) == 0) ||
           blob_equals(r, id, blob->payload);
}

static const struct blob_writer *blob_writer_find(const struct blobs *all, struct bytes payload)
{
    const struct blob_writer *w = all->writers;
    while (w && (!w->owner || msg_payload(w->owner).p != payload.p))
        w = w->next;
    return w;
}

/* A head is written again with each batch that adds to it. So a head that has outgrown its payload takes no
 * more chunks: a new blob costs less. */
static bool blob_head_has_room(struct bytes head, struct bytes payload)
{
    return head.n % BLOB_CHUNK_KEY_N == 4 && be32_get(head.p) == payload.n && head.n < payload.n + 4096u;
}

/* Of the first keys, those of deleted chunks are left out and the others go to the end. So each key is
 * checked in its turn, and a head stays short while clients come and go. */
static void blob_keys_take(struct blob *blob, struct store_reader *r, struct bytes keys)
{
    const size_t most = (size_t)KEYS_CHECKED_MAX * BLOB_CHUNK_KEY_N,
                 checked_n = keys.n < most ? keys.n : most;
    struct bytes chunk;
    buffer_put(&blob->chunk_keys, bytes_of(keys.p + checked_n, keys.n - checked_n));
    for (size_t at = 0; at < checked_n; at += BLOB_CHUNK_KEY_N) {
        const struct bytes key = bytes_of(keys.p + at, BLOB_CHUNK_KEY_N);
        if (store_get(r, STORE_QUEUE, key, &chunk) != ERR_NOTFOUND)
            buffer_put(&blob->chunk_keys, key);
    }
}

/* If the store has a blob with this payload, `blob` takes its id and its chunks. No batch is in flight while
 * one is sealed, so the snapshot has all earlier chunks. */
static void blob_find_stored(struct blob *blob, const struct blobs *all, struct store_reader *r)
{
    uint8_t key[BLOB_KEY_MAX];
    const struct bytes own = blob_key(key, BLOB_HEAD, blob->id);
    struct store_walk w = {.reader = r, .table = STORE_BLOBS, .prefix = bytes_of(own.p, PREFIX_N + HASH_N)};
    if (all->are_absent || !r || store_read_begin(r) != OK)
        return;
    for (uint32_t i = 0; i < CANDIDATES_MAX && !blob->is_stored && store_walk_next(&w); i++) {
        const uint8_t *id = w.key.p + PREFIX_N;
        if (w.key.n != own.n || id[BLOB_ID_N - 1] != blob->id[BLOB_ID_N - 1] ||
            !blob_head_has_room(w.value, blob->payload) || blob_ids_have(&all->deleted, id) ||
            !blob_is_same(blob, r, id))
            continue;
        blob->is_stored = true;
        memcpy(blob->id, id, BLOB_ID_N);
        blob_keys_take(blob, r, bytes_of(w.value.p + 4, w.value.n - 4));
    }
    store_read_end(r);
}

/* ---- writing ---- */

/* A shared payload (payloads.h) is likely to come again. Release 0.2.0 does not open a store that has a blob,
 * so any other payload becomes one in the node's own store only if that saves much. */
bool blob_is_wanted(const struct session *s, const struct slot *slot)
{
    const struct node *n = s->shard->node;
    if (slot->msg->payload_n < n->conf.blob_bytes || !n->conf.blob_bytes || peers_has_old(&n->peers))
        return false;
    const uint64_t refs = __atomic_load_n(&slot->msg->refs, __ATOMIC_RELAXED);
    return slot->msg->shares_payload ||
           (refs >= REFERENCES_MIN &&
            (s->partition || refs * slot->msg->payload_n >= n->conf.local_blob_bytes));
}

static struct blob *blob_get(struct session *s, struct bytes payload)
{
    struct blobs *all = &session_persist(s)->blobs;
    for (uint32_t i = 0; i < all->n; i++)
        if (all->v[i].payload.p == payload.p)
            return &all->v[all->v[i].first];
    all->v = mem_room(all->v, all->n, &all->cap, sizeof *all->v);
    struct blob *blob = &all->v[all->n];
    *blob = (struct blob){.payload = payload, .shard = s->shard, .first = all->n++};
    const uint64_t epoch = s->partition ? session_partition(s)->lead.epoch : s->shard->node->conf.epoch;
    const uint64_t random = hash_u64(shard_random(s->shard), epoch);
    blob->writer = blob_writer_find(all, payload);
    if (blob->writer)
        blob_id_put(blob->id, be64_get(blob->writer->id), 0, random);
    else
        blob_id_make(blob->id, payload, s->partition ? 0 : (uint8_t)s->shard->number, random);
    for (struct blob *other = all->v; other < blob; other++) {
        if (memcmp(other->id, blob->id, HASH_N) == 0 && bytes_eq(other->payload, payload)) {
            blob->first = other->first;
            return other;
        }
    }
    blob_find_stored(blob, all, queue_reader(s));
    return blob;
}

void blob_chunk_put(struct session *s, struct store_batch *b, struct bytes key, uint64_t seq,
                    const struct slot *slot)
{
    struct blob *blob = blob_get(s, msg_payload(slot->msg));
    uint8_t *at = blob_chunk_reserve(b, key, blob->id, chunk_entry_size(slot) - slot->msg->payload_n);
    msg_record_head_put(chunk_head_put(at, seq, slot), slot->msg, session_time_offset(s));
    buffer_put(&blob->chunk_keys, key);
    session_persist(s)->blobs.chunks_written++;
}

static void blob_put(struct blobs *all, struct store_batch *b, struct blob *blob)
{
    blob_head_put(b, blob->id, blob->payload.n, buffer_bytes(&blob->chunk_keys));
    buffer_fini(&blob->chunk_keys);
    if (blob->is_stored) {
        buffer_put(&all->extended, bytes_of(blob->id, BLOB_ID_N));
        return;
    }
    all->written_kib += blob->payload.n / 1024 + 1;
    blob_pieces_put(b, blob->id, blob->payload);
    COUNT(blob->shard, BLOBS_STORED);
    all->are_absent = false;
}

void blobs_seal(struct persist *p, struct store_batch *b)
{
    struct blobs *all = &p->blobs;
    all->extended.n = all->deleted.n = 0;
    for (uint32_t i = 0; i < all->n; i++)
        if (all->v[i].first == i)
            blob_put(all, b, &all->v[i]);
    free(all->v);
    all->v = NULL;
    all->n = all->cap = 0;
}

/* ---- reading ---- */

/* A head grows with the number of queues, and each read verifies all of it. So it is read only for a blob of
 * 0.3.0, whose chunks do not end with its length. */
static bool blob_length_find(struct store_reader *r, struct bytes chunk, size_t *out)
{
    uint8_t key[BLOB_KEY_MAX];
    struct bytes messages, head;
    if (blob_chunk_split(chunk, &messages)) {
        *out = be32_get(messages.p + messages.n - 4);
        return true;
    }
    if (chunk.n < 1 + BLOB_ID_N ||
        store_get(r, STORE_BLOBS, blob_key(key, BLOB_HEAD, chunk.p + 1), &head) != OK || head.n < 4)
        return false;
    *out = be32_get(head.p);
    return true;
}

static bool blob_read(struct store_reader *r, const uint8_t *id, size_t n, uint8_t *out)
{
    uint8_t key[BLOB_KEY_MAX];
    struct bytes value;
    for (size_t at = 0; at < n; at += BLOB_PIECE_BYTES) {
        if (store_get(r, STORE_BLOBS, blob_piece_key(key, id, at), &value) != OK ||
            value.n != blob_piece_of(bytes_of(out, n), at).n)
            return false;
        bytes_put(out + at, value);
    }
    return true;
}

bool blob_chunk_expand(struct store_reader *r, struct bytes *chunk, struct buffer *room)
{
    if (!chunk->n || chunk->p[0] != CHUNK_OF_BLOB)
        return true;
    const uint8_t *id = chunk->p + 1;
    size_t n;
    if (!blob_length_find(r, *chunk, &n) || n > STORE_VALUE_MAX)
        return false;
    *buffer_add(room, 1) = CHUNK_VERSION;
    buffer_put(room, bytes_of(id + BLOB_ID_N, chunk->n - 1 - BLOB_ID_N));
    if (!blob_read(r, id, n, buffer_add(room, n)))
        return false;
    *chunk = buffer_bytes(room);
    return true;
}

const uint8_t *blob_chunk_split(struct bytes chunk, struct bytes *messages)
{
    if (chunk.n < 1 + BLOB_ID_N + 4 || chunk.p[0] != CHUNK_OF_BLOB || !(chunk.p[1] & ID_OF_PAYLOAD))
        return NULL;
    *messages = bytes_of(chunk.p + 1 + BLOB_ID_N, chunk.n - 1 - BLOB_ID_N);
    return chunk.p + 1;
}

/* Returns a reference to the shard's copy of the blob, or NULL. */
static struct msg *blob_load(struct shard *sh, struct store_reader *r, const uint8_t *id, uint32_t n)
{
    struct msg *owner = payload_of_blob_find(sh, id);
    if (owner || n > STORE_VALUE_MAX)
        return owner;
    owner = msg_new_owner(n);
    if (owner && blob_read(r, id, n, owner->data))
        return payload_of_blob_add(sh, id, owner);
    msg_unref(owner);
    return NULL;
}

bool blob_chunk_share(struct session *s, struct bytes *chunk, struct buffer *room, struct msg **owner)
{
    struct bytes messages;
    const uint8_t *id = blob_chunk_split(*chunk, &messages);
    *owner = id ? blob_load(s->shard, queue_reader(s), id, be32_get(messages.p + messages.n - 4)) : NULL;
    if (!*owner)
        return blob_chunk_expand(queue_reader(s), chunk, room);
    *buffer_add(room, 1) = CHUNK_VERSION;
    be32_put(bytes_put(buffer_add(room, messages.n), messages) - 4, 0);
    *chunk = buffer_bytes(room);
    return true;
}

/* ---- writing over several batches ---- */

void blob_writer_open(struct blob_writer *w, struct partition *p, uint64_t hash, uint32_t payload_n)
{
    struct blobs *all = &p->persist.blobs;
    CHECK(!w->payload_n && payload_n);
    *w = (struct blob_writer){.next = all->writers, .payload_n = payload_n};
    w->assembly = payload_assembly_join(&p->shard->payloads, hash, payload_n);
    all->writers = w;
    all->are_absent = false;
    blob_id_put(w->id, hash, 0, hash_u64(shard_random(p->shard), p->lead.epoch));
    blob_head_put(&p->persist.ops, w->id, payload_n, bytes_str(""));
    COUNT(p->shard, BLOBS_STORED);
}

bool blob_writer_append(struct blob_writer *w, struct partition *p, struct bytes part)
{
    const uint32_t left = w->payload_n - w->written;
    if (part.n > left || (part.n < left && part.n % BLOB_PIECE_BYTES))
        return false;
    blob_part_put(&p->persist.ops, w->id, w->written, part);
    if (w->assembly && !payload_assembly_put(w->assembly, w->written, part))
        payload_assembly_leave(&w->assembly);
    w->written += part.n;
    p->persist.blobs.written_kib += part.n / 1024 + 1;
    return true;
}

bool blob_writer_finish(struct blob_writer *w, struct partition *p)
{
    if (!w->payload_n || w->written < w->payload_n || w->owner)
        return w->owner != NULL;
    if (w->assembly) {
        w->owner = payload_of_blob_add(p->shard, w->id, msg_ref(w->assembly->owner));
    } else if (store_read_begin(p->reader) == OK) {
        w->owner = blob_load(p->shard, p->reader, w->id, w->payload_n);
        store_read_end(p->reader);
    }
    return w->owner != NULL;
}

bool blob_writers_have(const struct partition *p, uint32_t payload_n)
{
    const struct blob_writer *w = p->persist.blobs.writers;
    while (w && (!w->owner || w->payload_n != payload_n))
        w = w->next;
    return w != NULL;
}

void blob_writer_close(struct blob_writer *w, struct partition *p)
{
    if (!w->payload_n)
        return;
    struct blob_writer **at = &p->persist.blobs.writers;
    while (*at != w)
        at = &(*at)->next;
    *at = w->next;
    payload_assembly_leave(&w->assembly);
    msg_unref(w->owner);
    *w = (struct blob_writer){0};
}

static bool blob_has_writer(const struct blobs *all, const uint8_t *id)
{
    const struct blob_writer *w = all->writers;
    while (w && memcmp(w->id, id, BLOB_ID_N) != 0)
        w = w->next;
    return w != NULL;
}

/* ---- sweeping ---- */

/* OK: one of the blob's chunks is stored. ERR_NOTFOUND: none is. */
static enum err blob_chunk_find(struct store_reader *r, struct bytes head, uint64_t *reads)
{
    enum err e = head.n % BLOB_CHUNK_KEY_N == 4 ? ERR_NOTFOUND : ERR_CORRUPT;
    struct bytes chunk;
    for (size_t at = 4; e == ERR_NOTFOUND && at < head.n; at += BLOB_CHUNK_KEY_N, ++*reads)
        e = store_get(r, STORE_QUEUE, bytes_of(head.p + at, BLOB_CHUNK_KEY_N), &chunk);
    return e;
}

struct sweep {
    struct shard *shard;
    struct persist *persist;
    struct store_reader *reader;
    bool is_local;      /* then each shard sweeps its own, and a blob that cannot be judged stays */
    int64_t bytes_left; /* that it may delete; its last blob may overdraw them */
};

/* A store reads what it deletes, and its other commits wait meanwhile. So a sweep deletes few bytes. */
static enum err blobs_sweep(struct sweep *s)
{
    struct blobs *all = &s->persist->blobs;
    uint8_t from[BLOB_KEY_MAX], key[BLOB_KEY_MAX];
    const struct bytes behind = blob_key(from, BLOB_HEAD, all->swept);
    struct store_walk w = {
        .reader = s->reader, .table = STORE_BLOBS, .prefix = bytes_of(from, PREFIX_N), .behind = behind};
    const bool is_from_start = !be64_get(all->swept); /* no id begins with zeros */
    uint64_t reads = 0;
    while (s->bytes_left > 0 && reads < SWEEP_READS + 2 * all->chunks_written && store_walk_next(&w)) {
        if (w.key.n != behind.n)
            return ERR_CORRUPT;
        memcpy(all->swept, w.key.p + PREFIX_N, BLOB_ID_N);
        if (s->is_local && all->swept[BLOB_ID_N - 1] % s->shard->node->conf.shards != s->shard->number)
            continue;
        reads++;
        const enum err e =
            blob_has_writer(all, all->swept) ? OK : blob_chunk_find(s->reader, w.value, &reads);
        if (e != OK && e != ERR_NOTFOUND)
            return e;
        if (e == OK || blob_ids_have(&all->extended, all->swept)) /* the snapshot may lack the last batch */
            continue;
        COUNT(s->shard, BLOBS_DELETED);
        s->bytes_left -= be32_get(w.value.p);
        buffer_put(&all->deleted, bytes_of(all->swept, BLOB_ID_N));
        store_batch_del(&s->persist->ops, STORE_BLOBS, w.key);
        store_batch_del_prefix(&s->persist->ops, STORE_BLOBS, blob_key(key, BLOB_PIECE, all->swept));
    }
    if (w.result != ERR_NOTFOUND)
        return w.result;
    memset(all->swept, 0, BLOB_ID_N);
    const bool may_get_head = !s->is_local && s->persist->ops.ops; /* from a writer */
    all->are_absent = is_from_start && !reads && !s->persist->in_flight && !may_get_head;
    return OK;
}

void blobs_tick(struct shard *sh, struct partition *p)
{
    struct sweep s = {sh, p ? &p->persist : &sh->persist, p ? p->reader : sh->reader, !p, SWEEP_BYTES};
    struct blobs *all = &s.persist->blobs;
    if (all->are_absent || sh->now_ms < all->sweep_ms || !s.reader || (p && p->failure != OK))
        return;
    all->sweep_ms = sh->now_ms + SWEEP_INTERVAL_MS;
    s.bytes_left += (int64_t)all->written_kib * 1024;
    enum err e = store_read_begin(s.reader);
    if (e == OK) {
        e = blobs_sweep(&s);
        store_read_end(s.reader);
    }
    if (s.bytes_left < 0)
        all->sweep_ms += (uint64_t)-s.bytes_left * SWEEP_INTERVAL_MS / SWEEP_BYTES;
    all->chunks_written = all->written_kib = 0;
    if (p && p->rows_state != ROWS_WAITING)
        p->failure = e;
}
