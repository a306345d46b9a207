/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/tunnel/tunnel_blob.h"

#include <stdlib.h>

#include "node/core/access/verdicts.h"
#include "node/core/conn_i.h"
#include "node/core/mount.h"
#include "node/core/partition/stream/blob_sender.h"
#include "node/core/partition/stream/blob_size.h"
#include "node/core/partition/tunnel/state.h"
#include "node/core/session/blobs.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"

struct tunnel_blob {
    struct blob_writer writer; /* for the queues; may be closed */
    struct outbox_draft draft; /* may be closed too */
    struct partition *partition;
    struct tunnel *tunnel; /* NULL: it has released the blob */
    struct bytes payload;  /* a view of the waiting packet */
    uint32_t written;
    bool awaits_commit;
};

/* A leader that hands over has no time for parts. */
static bool partition_takes_parts(const struct partition *p)
{
    return p->has_room && p->handover.stage <= HANDOVER_SERVING;
}

/* False: the packet is no large PUBLISH that the partition would store. */
static bool large_publish_read(struct tunnel *t, const struct message_judged *m, struct message_in *out)
{
    const struct conn *c = &t->conn;
    uint8_t *packet = (uint8_t *)(uintptr_t)m->packet.packet.p; /* the shard owns the frame */
    const uint32_t n = m->packet.packet.n;
    if (!blob_is_large(c->shard, n, 1) || peers_has_old(&c->shard->node->peers) ||
        packet[0] >> 4 != PACKET_PUBLISH || !m->verdict.p || c->state != CONN_OPEN ||
        !partition_takes_parts(t->partition))
        return false;
    const enum publish_verdict said = verdict_read(m->verdict, &(struct gate_ruling){0});
    const bool is_changed = said == VERDICT_CHANGED;
    struct frame f;
    struct publish p;
    if ((said != VERDICT_ALLOWED && !is_changed) || frame_peek(packet, n, &f) != FRAME_OK ||
        f.header_n + f.body_n != n ||
        !decode_publish(f.first, packet + f.header_n, f.body_n, is_changed ? MQTT_V5 : c->version,
                        TOPIC_LATER, &p, &(struct fault){0}))
        return false;
    if (c->is_mounted && !is_changed)
        p.m.topic = mount_topic(c->shard, c->session->mount, p.m.topic);
    *out = p.m;
    return p.m.qos && p.m.payload.n;
}

static bool is_for_own_queues(struct partition *p, const struct message_in *m)
{
    const struct match *match = subs_match(&p->subs, m->topic, &(enum topic_verdict){TOPIC_OK});
    return match && match->local_n;
}

static bool is_for_outbox(struct partition *p, const struct message_in *m)
{
    const struct match *match = subs_match(&p->shard->subs, m->topic, &(enum topic_verdict){TOPIC_OK});
    return m->qos == 2 && match &&
           (match->partitions & ~(1ull << p->lead.partition) || match->peers || match->local_n ||
            match->remote || match->shared_n);
}

static void tunnel_blob_close(struct tunnel_blob *b)
{
    blob_writer_close(&b->writer, b->partition);
    outbox_draft_delete(&b->partition->source, &b->draft);
    b->written = b->payload.n;
}

static void tunnel_blob_free_if_over(struct tunnel_blob *b)
{
    if (b->tunnel || b->awaits_commit)
        return;
    b->partition->source.blobs--;
    tunnel_blob_close(b);
    free(b);
}

static void tunnel_blob_wait_end(void *blob)
{
    struct tunnel_blob *b = blob;
    b->awaits_commit = false;
    tunnel_blob_free_if_over(b);
}

static void tunnel_blob_on_commit(struct shard *sh, void *blob, enum reason code)
{
    struct tunnel_blob *b = blob;
    (void)sh, (void)code;
    if (b->tunnel)
        conn_mark_dirty(&b->tunnel->conn);
    tunnel_blob_wait_end(b);
}

static void tunnel_blob_await_commit(struct tunnel_blob *b)
{
    b->awaits_commit = true;
    persist_wait(&b->partition->persist, pending_new_call(tunnel_blob_on_commit, tunnel_blob_wait_end, b));
}

static struct tunnel_blob *tunnel_blob_new(struct tunnel *t, const struct message_judged *packet)
{
    struct partition *p = t->partition;
    struct message_in m;
    if (!large_publish_read(t, packet, &m))
        return NULL;
    struct tunnel_blob *b = mem_alloc(sizeof *b);
    *b = (struct tunnel_blob){.partition = p, .tunnel = t, .payload = m.payload};
    const bool has_draft = is_for_outbox(p, &m) && outbox_draft_open(&p->source, &b->draft, m.payload);
    if (is_for_own_queues(p, &m)) {
        blob_writer_open(&b->writer, p, blob_hash(m.payload, 0), m.payload.n);
    } else if (!has_draft) {
        free(b);
        return NULL;
    }
    p->source.blobs++;
    return b;
}

bool tunnel_blob_step(struct tunnel_blob **blob, struct tunnel *t, const struct message_judged *m)
{
    struct partition *p = t->partition;
    struct tunnel_blob *b = *blob = *blob ? *blob : tunnel_blob_new(t, m);
    if (!b || b->awaits_commit)
        return !b;
    /* The parts must not keep the store full while their packet waits for room. */
    if (b->written == b->payload.n ? !p->has_room : !partition_takes_parts(p))
        tunnel_blob_close(b);
    if (b->written == b->payload.n) {
        blob_writer_finish(&b->writer, p);
        b->draft.is_stored = true;
        return true;
    }
    const struct bytes part = blob_part_at(&p->source, b->payload, b->written);
    CHECK(!b->writer.payload_n || blob_writer_append(&b->writer, p, part));
    outbox_draft_append(&p->source, &b->draft, part);
    b->written += part.n;
    tunnel_blob_await_commit(b);
    return false;
}

void tunnel_blob_release(struct tunnel_blob *b, bool was_read)
{
    if (!b)
        return;
    b->tunnel = NULL;
    b->draft.is_stored = false;
    if (was_read)
        tunnel_blob_await_commit(b);
    tunnel_blob_free_if_over(b);
}
