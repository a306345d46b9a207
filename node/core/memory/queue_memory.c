/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/memory/queue_memory.h"

#include "node/core/session/blobs.h"
#include "node/core/session/queue_disk_i.h"

enum {
    UNLOAD_LARGE_BYTES = 32 << 10,
    LOAD_SMALL_BYTES = 4 << 10, /* a chunk up to this size never waits */
};

/* ---- unloading ---- */

/* The size from which a payload leaves the memory. A connected client needs its messages sooner. */
static uint32_t unload_bytes_min(const struct session *s)
{
    if (memory_has_reached(s->shard, s->conn ? MEMORY_LOW : MEMORY_HALF))
        return 0;
    if (s->partition && s->shard->node->conf.partitions.payloads.shared_bytes_min) /* a transfer holds it */
        return s->shard->node->conf.partitions.payloads.shared_bytes_min;
    return !s->conn || memory_has_reached(s->shard, MEMORY_HALF) ? UNLOAD_LARGE_BYTES : UINT32_MAX;
}

void queue_unload(struct session *s, uint64_t from, uint64_t to)
{
    struct sendq *q = s->q;
    const uint32_t bytes_min = unload_bytes_min(s);
    if (bytes_min == UINT32_MAX || session_is_hidden(s) || !session_is_persistent(s))
        return;
    from = from > q->failed_end ? from : q->failed_end;
    for (uint64_t seq = from > sendq_low(q) ? from : sendq_low(q); seq < to && seq < q->win.end; seq++) {
        struct slot *slot = ring_at(&q->win, seq);
        if (slot->msg && slot->msg->payload_n >= bytes_min && queue_reload_key(s, seq))
            slot_clear(slot);
    }
}

/* ---- loading ---- */

static uint64_t chunk_loaded_bytes(struct bytes chunk)
{
    struct bytes messages;
    return blob_chunk_split(chunk, &messages) ? be32_get(messages.p + messages.n - 4) : chunk.n;
}

void queue_load_count(const struct session *s, struct bytes chunk)
{
    s->shard->node->memory.loaded_bytes += chunk_loaded_bytes(chunk);
}

/* Returns 0 if there is no such chunk, or if it cannot be read: queue_fetch() deals with both. */
static uint64_t next_chunk_bytes(const struct session *s)
{
    struct store_reader *r = queue_reader(s);
    struct bytes key, value;
    uint8_t wanted[KEY_N];
    const uint64_t unloaded = queue_reload_key(s, s->q->sent);
    if (!r || store_read_begin(r) != OK)
        return 0;
    const bool is_found =
        store_seek(r, STORE_QUEUE, queue_key(wanted, s, unloaded ? unloaded : s->q->load_at), &key, &value) ==
            OK &&
        is_chunk_of(s, key);
    const uint64_t bytes = is_found ? chunk_loaded_bytes(value) : 0;
    store_read_end(r);
    return bytes;
}

static bool loads_are_free(const struct shard *sh)
{
    const struct memory_use *m = &sh->node->memory;
    return !m->limit_bytes || m->used_bytes + m->loaded_bytes < m->limit_bytes / 2;
}

/* Reading a message takes its size twice for a moment. */
static bool load_admit(struct session *s, uint64_t bytes)
{
    struct shard *sh = s->shard;
    if (bytes <= LOAD_SMALL_BYTES ||
        (memory_admits(sh, 2 * bytes) && 2 * sh->node->memory.loaded_bytes < memory_share(sh)))
        return true;
    if (!s->q)
        s->q = sendq_new(1);
    s->q->awaits_memory = true;
    sh->memory_walks.wake_laps = 2; /* the walk may have passed the session in this one */
    return false;
}

bool queue_may_load(struct session *s)
{
    return loads_are_free(s->shard) || (!s->q->awaits_memory && load_admit(s, next_chunk_bytes(s)));
}

bool queue_may_load_retained(struct session *s, uint32_t bytes)
{
    if (!loads_are_free(s->shard) && !load_admit(s, bytes))
        return false;
    if (bytes > LOAD_SMALL_BYTES)
        s->shard->node->memory.loaded_bytes += bytes;
    return true;
}
