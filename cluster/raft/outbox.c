/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/outbox.h"

enum { HELD_HEAD_BYTES = 12, FRAME_HEAD_BYTES_MAX = 160 };

/* Protobuf messages that stand behind each other are read as one, with their repeated fields joined. So a
 * frame is its head, the status and the messages, each packed as a RaftFrame of its own. */
static void frame_append(struct buffer *out, const RaftFrame *part)
{
    raft_frame__pack(part, buffer_add(out, raft_frame__get_packed_size(part)));
}

bool outbox_is_held(const struct group *g)
{
    return g->m->commits < g->hold_until;
}

void outbox_send(struct group *g, uint64_t to, RaftMessage *message)
{
    struct peer *p = peer_by_id(g->m, to);
    if (!p || !p->is_linked)
        return;
    RaftFrame part = RAFT_FRAME__INIT;
    message->group = g->number;
    if (!message->group_id)
        message->group_id = g->record.identity.id;
    part.n_messages = 1;
    part.messages = &message;
    if (outbox_is_held(g))
        be32_put(be64_put(buffer_add(&g->held, HELD_HEAD_BYTES), to),
                 (uint32_t)raft_frame__get_packed_size(&part));
    frame_append(outbox_is_held(g) ? &g->held : &p->out, &part);
}

void outbox_hold(struct group *g)
{
    g->is_dirty = true;
    g->hold_until = multiraft_next_commit(g->m);
}

void outbox_release(struct group *g)
{
    if (outbox_is_held(g))
        return;
    for (size_t at = 0; at < g->held.n;) {
        const uint8_t *head = g->held.p + at;
        struct bytes part = bytes_of(head + HELD_HEAD_BYTES, be32_get(head + 8));
        struct peer *p = peer_by_id(g->m, be64_get(head));
        if (p && p->is_linked)
            buffer_put(&p->out, part);
        at += HELD_HEAD_BYTES + (size_t)part.n;
    }
    buffer_reset(&g->held);
}

size_t outbox_room(const struct multiraft *m, const struct peer *p)
{
    if (!p->is_linked || !peer_is_heard(m, p, m->conf.election_ms))
        return 0;
    size_t queued = p->out.n + m->conf.host->backlog(m->conf.ctx, p->member);
    return queued < m->conf.window_bytes ? m->conf.window_bytes - queued : 0;
}

static void frame_send(struct multiraft *m, struct peer *p, bool has_status)
{
    RaftFrame head = RAFT_FRAME__INIT;
    head.from = m->record.id;
    head.to = p->disk.id;
    head.to_boot = p->disk.boot;
    head.boot = m->boot;
    head.boot_generation = m->boot_generation;
    head.generation = m->record.generation;
    head.contact_generation = m->contact_generation;
    head.to_generation = p->disk.generation;
    head.to_contact_generation = p->disk.contact_generation;
    head.is_receiver_stale = p->disk.is_stale;
    head.to_boots = p->disk.earlier_boots;
    head.n_to_boots = p->disk.is_stale ? EARLIER_BOOTS_MAX : 0;
    head.is_receiving = p->is_receipt_due;
    head.is_suspended = m->phase == PHASE_SUSPENDED;
    p->is_receipt_due = false;
    if (has_status) {
        buffer_put(&p->out, buffer_bytes(&m->status));
        p->is_status_due = false;
        p->status_sent_ms = m->now_ms;
    }
    uint8_t packed[FRAME_HEAD_BYTES_MAX];
    size_t n = raft_frame__pack(&head, packed);
    m->conf.host->send(m->conf.ctx, p->member, bytes_of(packed, n), buffer_bytes(&p->out));
    buffer_reset(&p->out);
}

void outbox_flush(struct multiraft *m)
{
    for (struct peer *p = m->peers + 1; p < m->peers + m->peers_n; p++) {
        bool has_status = p->is_status_due && m->commits >= m->status_hold_until;
        if (p->is_linked && (has_status || p->out.n || p->is_receipt_due))
            frame_send(m, p, has_status);
    }
}

void outbox_tell_suspension(struct multiraft *m)
{
    for (struct peer *p = m->peers + 1; p < m->peers + m->peers_n; p++) {
        if (p->is_linked)
            frame_send(m, p, false);
    }
}
