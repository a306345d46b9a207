/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/import/import_piece.h"

#include <stdlib.h>

#include "node/core/history/reader_store.h"
#include "node/core/partition/proto_bytes.h"
#include "node/core/session/blobs.h"
#include "node/core/partition/tunnel.pb-c.h"
#include "node/core/session/session.h"
#include "node/core/session/session_record.h"
#include "storage/walk.h"

enum { PIECE_BYTES = 256 << 10 };

static ProtobufCBinaryData data_new(size_t n)
{
    return (ProtobufCBinaryData){.len = n, .data = mem_alloc(n + 1)};
}

static void record_add(Covey__Tunnel__ImportPiece *m, const struct session *s)
{
    const struct record_session r = session_record(s);
    m->record = data_new(record_session_size(&r));
    record_session_put(m->record.data, &r);
    m->received_ids = data_new(s->rx2 ? 2 * (size_t)s->rx2->n : 0);
    m->received_tags = data_new(2 * m->received_ids.len);
    m->has_received_tags = m->received_tags.len != 0;
    pidset_write(s->rx2, m->received_ids.data, m->received_tags.data);
}

uint64_t import_sent_end(const struct sendq *q)
{
    uint64_t end = q->win.end < sendq_low(q) + UINT16_MAX ? q->win.end : sendq_low(q) + UINT16_MAX;
    while (end > sendq_low(q) && ring_at(&q->win, end - 1)->state == SLOT_READY)
        end--;
    return end;
}

static void states_add(Covey__Tunnel__ImportPiece *m, const struct sendq *q)
{
    const uint64_t end = q ? import_sent_end(q) : 1;
    m->low = q ? sendq_low(q) : 1;
    m->states = data_new(end - m->low);
    for (uint64_t seq = m->low; seq < end; seq++)
        m->states.data[seq - m->low] = ring_at(&q->win, seq)->state;
}

static void subscription_add(Covey__Tunnel__ImportPiece *m, struct record_sub r)
{
    m->subscriptions[m->n_subscriptions] = data_new(record_sub_size(&r));
    record_sub_put(m->subscriptions[m->n_subscriptions++].data, &r);
}

static void subscriptions_add(Covey__Tunnel__ImportPiece *m, const struct session *s)
{
    m->has_subscriptions = true;
    m->subscriptions = mem_alloc((s->subs_n + history_readers_count(s) + 1) * sizeof *m->subscriptions);
    for (uint32_t i = 0; i < s->subs_n; i++)
        subscription_add(m, subscription_record(s->subs[i]));
    /* A reader from a position or a time replaces those that are imported before it, so it goes first. */
    for (int pass = 0; pass < 2; pass++)
        for (struct history_reader *r = history_readers_of(s); r; r = r->next)
            if (history_from_is_absolute(history_reader_from(r)) == (pass == 0))
                subscription_add(m, history_reader_record(r));
}

/* Only what is committed has a number that a restart keeps. */
static void chunks_add(Covey__Tunnel__ImportPiece *m, const struct session *s, uint64_t from)
{
    uint8_t key[16];
    char id[LOG_ESCAPED_MAX];
    uint32_t cap = 0;
    size_t bytes = 0;
    be64_put(be64_put(key, s->number), from ? from - 1 : 0);
    struct store_walk w = {.reader = s->shard->reader,
                           .table = STORE_QUEUE,
                           .prefix = bytes_of(key, 8),
                           .behind = bytes_of(key, sizeof key)};
    m->end = s->q->committed;
    while (store_walk_next(&w) && w.key.n == sizeof key && be64_get(w.key.p + 8) < m->end) {
        if (bytes >= PIECE_BYTES && be64_get(w.key.p + 8) >= m->low + m->states.len) {
            m->end = be64_get(w.key.p + 8);
            return;
        }
        m->chunks = mem_room(m->chunks, (uint32_t)m->n_chunks, &cap, sizeof *m->chunks);
        struct buffer chunk = {0};
        const bool is_whole = blob_chunk_expand(w.reader, &w.value, &chunk) && w.result == OK;
        if (!chunk.p)
            buffer_put(&chunk, w.value);
        m->chunks[m->n_chunks++] = (ProtobufCBinaryData){is_whole ? chunk.n : 0, chunk.p};
        bytes += chunk.n;
        if (!is_whole)
            LOG(s->shard->node->conf.log, LOG_ERROR, "store damaged chunk skipped client_id=\"%s\"",
                log_escape(id, session_id(s)));
    }
}

struct bytes import_piece_new(const struct session *s, struct import_progress *at)
{
    Covey__Tunnel__ImportPiece m = COVEY__TUNNEL__IMPORT_PIECE__INIT;
    if (store_read_begin(s->shard->reader) != OK)
        return bytes_of(NULL, 0);
    m.session = s->number;
    m.stamp = s->stamp;
    m.now_ms = s->shard->wall_ms;
    record_add(&m, s);
    states_add(&m, s->q);
    if (s->q)
        chunks_add(&m, s, at->end);
    if (!at->has_subscriptions && (!s->q || m.end == s->q->committed))
        subscriptions_add(&m, s);
    const struct bytes encoded = proto_pack(&m.base);
    store_read_end(s->shard->reader);
    *at = (struct import_progress){m.end, at->has_subscriptions || m.has_subscriptions};
    for (size_t i = 0; i < m.n_subscriptions; i++)
        free(m.subscriptions[i].data);
    for (size_t i = 0; i < m.n_chunks; i++)
        free(m.chunks[i].data);
    free(m.subscriptions);
    free(m.chunks);
    free(m.states.data);
    free(m.received_ids.data);
    free(m.received_tags.data);
    free(m.record.data);
    return encoded;
}
