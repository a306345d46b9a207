/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/tunnel/tunnel_blob.h"

#include <stdlib.h>

#include "node/core/access/verdicts.h"
#include "node/core/conn_i.h"
#include "node/core/mount.h"
#include "node/core/partition/stream/blob_sender.h"
#include "node/core/partition/tunnel/state.h"
#include "node/core/session/blobs.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"

struct tunnel_blob {
    struct blob_writer writer;
    struct partition *partition;
    struct tunnel *tunnel; /* NULL: it has released the blob */
    struct bytes payload;  /* a view of the waiting packet */
    bool awaits_commit;
};

/* A leader that hands over has no time for parts. */
static bool partition_takes_parts(const struct partition *p)
{
    return p->has_room && p->handover.stage <= HANDOVER_SERVING;
}

/* Returns the payload if the packet needs a blob, and no bytes otherwise. */
static struct bytes tunnel_blob_payload(struct tunnel *t, const struct message_judged *m)
{
    const struct conn *c = &t->conn;
    const struct bytes none = {0};
    uint8_t *packet = (uint8_t *)(uintptr_t)m->packet.packet.p; /* the shard owns the frame */
    const uint32_t n = m->packet.packet.n;
    if (!blob_needs_parts(c->shard, n, 1) || packet[0] >> 4 != PACKET_PUBLISH || !m->verdict.p ||
        c->state != CONN_OPEN || !partition_takes_parts(t->partition))
        return none;
    const enum publish_verdict said = verdict_read(m->verdict, &(struct gate_ruling){0});
    const bool is_changed = said == VERDICT_CHANGED;
    struct frame f;
    struct publish p;
    if ((said != VERDICT_ALLOWED && !is_changed) || frame_peek(packet, n, &f) != FRAME_OK ||
        f.header_n + f.body_n != n ||
        !decode_publish(f.first, packet + f.header_n, f.body_n, is_changed ? MQTT_V5 : c->version,
                        TOPIC_LATER, &p, &(struct fault){0}))
        return none;
    if (c->is_mounted && !is_changed)
        p.m.topic = mount_topic(c->shard, c->session->mount, p.m.topic);
    const struct match *match = subs_match(&t->partition->subs, p.m.topic, &(enum topic_verdict){TOPIC_OK});
    return p.m.qos && match && match->local_n ? p.m.payload : none;
}

bool tunnel_blob_is_wanted(struct tunnel *t, const struct message_judged *m)
{
    return tunnel_blob_payload(t, m).n != 0;
}

static void tunnel_blob_free_if_over(struct tunnel_blob *b)
{
    if (b->tunnel || b->awaits_commit)
        return;
    b->partition->source.blobs--;
    blob_writer_close(&b->writer, b->partition);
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

static struct tunnel_blob *tunnel_blob_new(struct tunnel *t, struct bytes payload)
{
    if (!payload.n)
        return NULL;
    struct tunnel_blob *b = mem_alloc(sizeof *b);
    *b = (struct tunnel_blob){.partition = t->partition, .tunnel = t, .payload = payload};
    blob_writer_open(&b->writer, t->partition, blob_hash(payload, 0), payload.n);
    t->partition->source.blobs++;
    return b;
}

bool tunnel_blob_step(struct tunnel_blob **blob, struct tunnel *t, const struct message_judged *m)
{
    struct partition *p = t->partition;
    struct tunnel_blob *b = *blob = *blob ? *blob : tunnel_blob_new(t, tunnel_blob_payload(t, m));
    if (!b || b->awaits_commit)
        return !b;
    const bool is_written = b->writer.written == b->payload.n;
    if (!b->writer.payload_n || (is_written ? !p->has_room : !partition_takes_parts(p))) {
        blob_writer_close(&b->writer,
                          p); /* a blob must not keep the store full while its packet waits for room */
        return true;
    }
    if (is_written) {
        blob_writer_finish(&b->writer, p);
        return true;
    }
    CHECK(blob_writer_append(&b->writer, p, blob_part_at(&p->source, b->payload, b->writer.written)));
    tunnel_blob_await_commit(b);
    return false;
}

void tunnel_blob_release(struct tunnel_blob *b, bool was_read)
{
    if (!b)
        return;
    b->tunnel = NULL;
    if (was_read)
        tunnel_blob_await_commit(b);
    tunnel_blob_free_if_over(b);
}
