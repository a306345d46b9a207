/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/fill.h"

#include "cluster/raft/group.h"
#include "cluster/raft/ops.h"
#include "cluster/raft/outbox.h"

enum { STAGING_TIMEOUT_MS = 10000, SLACK_STEP_BYTES = 1 << 20 };

static int64_t slack_of(const struct multiraft *m, const RaftPiece *piece)
{
    return (int64_t)(m->used_bytes + m->free_bytes) - (int64_t)(piece->store_bytes & INT64_MAX / 2);
}

/* Drops a fill that has met a full store. Each pause is half as long as fills have failed so far. */
static void overflow_check(struct group *g)
{
    struct fill_overflow *o = &g->overflow;
    const uint64_t now_ms = g->m->now_ms;
    if (!g->staging.copy || g->m->has_room)
        return;
    if (now_ms >= o->retry_ms || g->staging.slack > o->slack)
        o->slack = g->staging.slack;
    o->since_ms = o->since_ms ? o->since_ms : now_ms;
    o->heard_ms = now_ms;
    o->retry_ms = now_ms + (now_ms - o->since_ms) / 2;
    LOG(g->m->conf.log, LOG_WARNING, "raft fill_too_large group=%u pause_ms=%llu", g->number,
        (unsigned long long)(o->retry_ms - now_ms));
    group_staging_drop(g);
}

/* Each fill within a pause needs more slack than the last, so sizes that waver do not end pause after pause.
 */
static bool overflow_admits(struct group *g, const RaftPiece *piece)
{
    const int64_t slack = slack_of(g->m, piece), step = SLACK_STEP_BYTES + (int64_t)(g->m->free_bytes / 8);
    if (g->m->now_ms < g->overflow.retry_ms && slack < g->overflow.slack + step)
        return false;
    g->overflow.slack = slack;
    return true;
}

static bool piece_take(struct group *g, uint64_t from, const RaftMessage *message)
{
    struct multiraft *m = g->m;
    struct staging *s = &g->staging;
    const RaftPiece *piece = message->piece;
    if (message->term != g->record.term || consensus_is_leader(g->consensus))
        return false;
    g->overflow.heard_ms = m->now_ms;
    overflow_check(g);
    if (!m->has_room || (piece->number == 0 && !overflow_admits(g, piece)))
        return false;
    if (piece->number == 0) {
        group_staging_drop(g);
        *s = (struct staging){.copy = multiraft_copy_new(m), .fill = piece->fill};
    }
    if (!s->copy || s->fill != piece->fill || s->pieces != piece->number)
        return false;
    s->pieces++;
    s->heard_ms = m->now_ms;
    s->slack = slack_of(m, piece);
    ops_apply(&m->pending, s->copy, wire_bytes(piece->ops));
    if (!piece->last_index)
        return true;
    if (consensus_install(g->consensus, from, message)) {
        group_install(g, s->copy, piece);
        s->copy = 0;
        g->overflow = (struct fill_overflow){0};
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

bool multiraft_fill_overflows(const struct multiraft *m)
{
    for (const struct group *g = m->groups; g < m->groups + m->conf.groups; g++)
        if (g->overflow.since_ms)
            return true;
    return false;
}

void fill_tick(struct group *g)
{
    const uint64_t timeout_ms = STAGING_TIMEOUT_MS + (uint64_t)ANSWER_COMMITS * g->delay_ms;
    overflow_check(g);
    if (!g->m->has_room)
        g->overflow.heard_ms = g->m->now_ms;
    else if (g->m->now_ms - g->overflow.heard_ms >= timeout_ms)
        g->overflow = (struct fill_overflow){0};
    if (g->staging.copy && g->m->now_ms - g->staging.heard_ms >= timeout_ms)
        group_staging_drop(g);
}
