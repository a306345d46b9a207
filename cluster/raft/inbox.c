/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/fill.h"
#include "cluster/raft/group.h"
#include "cluster/raft/lead.h"
#include "cluster/raft/log_repair.h"
#include "cluster/raft/ops.h"
#include "cluster/raft/recovery.h"
#include "cluster/raft/repair.h"
#include "cluster/raft/spans.h"
#include "cluster/raft/status.h"
#include "cluster/raft/witness.h"

/* Frames from peers. libraft asserts much about its input, so all of it is validated here first. */

#define NUMBER_MAX (UINT64_MAX / 2) /* of terms and indexes, so that no sum overflows */

static bool is_position(uint64_t index, uint64_t term, uint64_t term_max)
{
    return index && index < NUMBER_MAX && term && term <= term_max;
}

static bool is_append_valid(const RaftAppend *a, uint64_t term)
{
    uint64_t before = a->prev_term;
    for (size_t i = 0; i < a->n_entries; i++) {
        const RaftEntry *e = a->entries[i];
        if (e->term < before || e->term > term || !entry_is_valid(e->kind, wire_bytes(e->data)) ||
            e->data.len > MULTIRAFT_BATCH_BYTES_MAX || (e->kind == ENTRY_CONFIG && a->n_entries > 1))
            return false;
        before = e->term;
    }
    return is_position(a->prev_index, a->prev_term, term);
}

static bool is_piece_valid(const RaftPiece *p, uint64_t term)
{
    struct group_config config;
    return ops_are_valid(wire_bytes(p->ops)) &&
           (!p->last_index ||
            (p->last_index > 1 && is_position(p->last_index, p->last_term, term) && p->config_index &&
             p->config_index <= p->last_index && group_config_decode(&config, wire_bytes(p->config))));
}

static bool is_repair_valid(const RaftMessage *message)
{
    if (message->body_case == RAFT_MESSAGE__BODY_ROWS_ASK)
        return message->rows_ask->behind.len <= POSITION_MAX;
    if (message->body_case == RAFT_MESSAGE__BODY_ROWS)
        return ops_are_valid(wire_bytes(message->rows->ops)) &&
               spans_are_valid(wire_bytes(message->rows->spans)) &&
               spans_are_valid(wire_bytes(message->rows->lost)) && message->rows->last.len <= POSITION_MAX;
    if (message->body_case != RAFT_MESSAGE__BODY_ENTRY_FOUND)
        return true;
    const RaftEntry *e = message->entry_found->entry;
    return e && e->data.len <= MULTIRAFT_BATCH_BYTES_MAX && entry_is_valid(e->kind, wire_bytes(e->data));
}

static bool is_valid(const struct multiraft *m, const RaftMessage *message)
{
    if (message->group >= m->conf.groups || !message->group_id || message->term >= NUMBER_MAX ||
        !is_repair_valid(message))
        return false;
    if (message->body_case == RAFT_MESSAGE__BODY_APPEND)
        return is_append_valid(message->append, message->term);
    return message->body_case != RAFT_MESSAGE__BODY_PIECE || is_piece_valid(message->piece, message->term);
}

/* Takes a message that needs a copy, and no running Raft. Returns false if it is of another kind. */
static bool copy_message_take(struct group *g, struct peer *p, const RaftMessage *message)
{
    RaftMessage__BodyCase kind = message->body_case;
    if (kind == RAFT_MESSAGE__BODY_ROWS_ASK)
        repair_on_ask(g, p, message->rows_ask);
    else if (kind == RAFT_MESSAGE__BODY_ROWS)
        repair_on_rows(g, message->rows);
    else if (kind == RAFT_MESSAGE__BODY_ENTRY_ASK)
        log_repair_on_ask(g, p, message->entry_ask);
    else if (kind == RAFT_MESSAGE__BODY_ENTRY_FOUND)
        log_repair_on_entry(g, message->entry_found);
    else
        return false;
    return true;
}

/* A message of a kind that this version does not know is ignored. */
static void message_take(struct multiraft *m, struct peer *p, const RaftMessage *message)
{
    struct group *g = &m->groups[message->group];
    RaftMessage__BodyCase kind = message->body_case;
    const bool is_order = kind == RAFT_MESSAGE__BODY_ENDED || kind == RAFT_MESSAGE__BODY_RECOVER;
    if (message->group_id != g->record.identity.id)
        return;
    if (g->log.copy && !g->record.is_salvaged && copy_message_take(g, p, message))
        return;
    if (!(g->consensus || (group_is_suspended(g) && is_order)) || log_repair_refuses(g, message))
        return;
    if (kind == RAFT_MESSAGE__BODY_APPEND_RESULT && message->append_result->rejected)
        group_sent_forget(g, p);
    if (kind == RAFT_MESSAGE__BODY_ENDED)
        recovery_on_ended(g);
    else if (kind == RAFT_MESSAGE__BODY_RECOVER)
        recovery_on_order(g, message->group_id);
    else if (kind == RAFT_MESSAGE__BODY_PIECE)
        fill_on_piece(g, p->disk.id, message);
    else if (kind == RAFT_MESSAGE__BODY_PIECE_RESULT)
        fill_on_result(m, p, message->piece_result);
    else if (!consensus_receive(g->consensus, p->disk.id, message))
        multiraft_fail(m, ERR_CORRUPT, "another leader contradicts this copy");
    else if (kind == RAFT_MESSAGE__BODY_APPEND && message->term == g->record.term)
        g->keep_after = message->append->keep_after;
    group_commit(g);
    lead_update(g);
}

/* Heartbeats and their answers wait behind long frames, in either direction. So a link that is busy with one
 * counts as a word from the peer in all groups, and load causes no election. */
static void link_on_busy(struct multiraft *m, struct peer *p)
{
    p->heard_ms = m->now_ms;
    for (struct group *g = m->groups; g < m->groups + m->conf.groups; g++) {
        if (g->consensus)
            consensus_on_contact(g->consensus, p->disk.id);
    }
}

void multiraft_on_partial_frame(struct multiraft *m, uint64_t member, uint64_t now_ms)
{
    struct peer *p = peer_by_member(m, member);
    multiraft_now_set(m, now_ms);
    if (m->phase != PHASE_RUNNING || m->fault != OK || !p || !p->is_heard ||
        now_ms - p->busy_ms < m->conf.tick_ms)
        return;
    p->busy_ms = now_ms;
    p->is_receipt_due = true;
    link_on_busy(m, p);
}

static bool frame_take(struct multiraft *m, struct peer *p, const RaftFrame *frame)
{
    if (!frame->from || frame->from == m->record.id)
        return false;
    for (size_t i = 0; i < frame->n_messages; i++) {
        if (!is_valid(m, frame->messages[i]))
            return false;
    }
    if (!witness_on_frame(m, p, frame))
        return true;
    /* Each side of a link answers until both have accepted each other's disk and start. Until then a frame
     * may be meant for a disk whose promises this one does not have. */
    bool is_for_this_start = frame->to == m->record.id && frame->to_boot == m->boot;
    p->is_status_due |= !is_for_this_start || !p->is_heard;
    if (!is_for_this_start)
        return true;
    p->is_heard = m->is_witnessed = true;
    p->heard_ms = m->now_ms;
    if (frame->n_messages)
        m->contact_generation = m->record.generation;
    if (frame->is_receiving)
        link_on_busy(m, p);
    if (frame->is_suspended)
        peer_on_gone(m, p);
    if (frame->status && !peer_status_receive(m, p, frame->status))
        return false;
    for (size_t i = 0; i < frame->n_messages && m->fault == OK; i++)
        message_take(m, p, frame->messages[i]);
    return true;
}

/* Memory for an unpacked frame, which would take five allocations for each entry. */
struct frame_arena {
    size_t used;
    alignas(max_align_t) uint8_t bytes[32 << 10];
};

static void *frame_arena_take(void *arena, size_t n)
{
    struct frame_arena *a = arena;
    if (n > sizeof a->bytes - a->used)
        return NULL;
    uint8_t *p = a->bytes + a->used;
    a->used += n + (0 - n) % alignof(max_align_t);
    return p;
}

static void frame_arena_keep(void *arena, void *p)
{
    (void)arena, (void)p;
}

bool multiraft_on_frame(struct multiraft *m, uint64_t member, struct bytes packed, uint64_t now_ms)
{
    struct peer *p = peer_by_member(m, member);
    multiraft_now_set(m, now_ms);
    if (m->phase != PHASE_RUNNING || m->fault != OK || !p || p == multiraft_self(m))
        return true;
    struct frame_arena arena;
    arena.used = 0;
    ProtobufCAllocator allocator = {frame_arena_take, frame_arena_keep, &arena};
    RaftFrame *frame =
        packed.n < sizeof arena.bytes ? raft_frame__unpack(&allocator, packed.n, packed.p) : NULL;
    if (frame)
        return frame_take(m, p, frame);
    frame = raft_frame__unpack(NULL, packed.n, packed.p);
    bool is_ok = frame && frame_take(m, p, frame);
    if (frame)
        raft_frame__free_unpacked(frame, NULL);
    return is_ok;
}
