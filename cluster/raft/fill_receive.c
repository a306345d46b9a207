/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/fill.h"

#include "cluster/raft/group.h"
#include "cluster/raft/ops.h"
#include "cluster/raft/outbox.h"

enum { STAGING_TIMEOUT_MS = 10000 };

static bool piece_take(struct group *g, uint64_t from, const RaftMessage *message)
{
    struct multiraft *m = g->m;
    struct staging *s = &g->staging;
    const RaftPiece *piece = message->piece;
    if (message->term != g->record.term || consensus_is_leader(g->consensus) || !m->has_room)
        return false;
    if (piece->number == 0) {
        group_staging_drop(g);
        *s = (struct staging){.copy = multiraft_copy_new(m), .fill = piece->fill};
    }
    if (!s->copy || s->fill != piece->fill || s->pieces != piece->number)
        return false;
    s->pieces++;
    s->heard_ms = m->now_ms;
    ops_apply(&m->pending, s->copy, wire_bytes(piece->ops));
    if (!piece->last_index)
        return true;
    if (consensus_install(g->consensus, from, message)) {
        group_install(g, s->copy, piece);
        s->copy = 0;
        g->fill_overflow_ms = 0;
    }
    group_staging_drop(g);
    return true;
}

void fill_on_piece(struct group *g, uint64_t from, const RaftMessage *message)
{
    RaftPieceResult result = RAFT_PIECE_RESULT__INIT;
    RaftMessage answer = RAFT_MESSAGE__INIT;
    result.fill = message->piece->fill;
    result.is_refused = !piece_take(g, from, message);
    if (!result.is_refused)
        outbox_hold(g);
    answer.term = g->record.term;
    answer.body_case = RAFT_MESSAGE__BODY_PIECE_RESULT;
    answer.piece_result = &result;
    outbox_send(g, from, &answer);
}

/* An overflow begins when a fill meets a full store, and lasts while either of them recurs. */
static void overflow_update(struct group *g, uint64_t timeout_ms)
{
    const bool is_filling = g->staging.copy, is_full = !g->m->has_room;
    if (g->fill_overflow_ms ? is_filling || is_full : is_filling && is_full)
        g->fill_overflow_ms = g->m->now_ms;
    else if (g->m->now_ms - g->fill_overflow_ms >= timeout_ms)
        g->fill_overflow_ms = 0;
}

bool multiraft_fill_overflows(const struct multiraft *m)
{
    for (const struct group *g = m->groups; g < m->groups + m->conf.groups; g++)
        if (g->fill_overflow_ms)
            return true;
    return false;
}

void fill_tick(struct group *g)
{
    const uint64_t timeout_ms = STAGING_TIMEOUT_MS + (uint64_t)ANSWER_COMMITS * g->delay_ms;
    overflow_update(g, timeout_ms);
    if (g->staging.copy && (g->m->now_ms - g->staging.heard_ms >= timeout_ms || !g->m->has_room))
        group_staging_drop(g);
}
