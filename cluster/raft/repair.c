/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/repair.h"

#include "cluster/raft/damage.h"
#include "cluster/raft/group.h"
#include "cluster/raft/lead.h"
#include "cluster/raft/ops.h"
#include "cluster/raft/outbox.h"
#include "cluster/raft/placement.h"
#include "cluster/raft/rows.h"
#include "cluster/raft/spans.h"
#include "cluster/raft/status.h"
#include "proto/base/check.h"
#include "storage/checksum.h"
#include "storage/damage.h"

enum {
    STEP_PAUSE_MS = 2,
    ASK_AGAIN_MS = 500,
    PEER_TIMEOUT_MS = 3000,
    ROUND_PAUSE_MS = 300,
    IDLE_PAUSE_MS = 30000, /* between rounds that can find nothing new */
    /* Peers repair themselves during the first round, and statuses catch up. So a span that two full rounds
     * leave open has no good copy. */
    ROUNDS_BEFORE_LOSS = 2,
    LOST_ROWS_BYTES_MAX = 16 << 10,
};

/* The flags of a span. */
enum {
    SPAN_RESTORED = 1, /* a peer had a row with its key */
    SPAN_CLOSED = 2,   /* a peer has no damage in it, so the copy has the true row, if there is one */
    SPAN_DOUBTED = 4,  /* the peer that is being asked has damage in it */
    SPAN_GIVEN_UP = 8, /* a peer has reported its row as lost; each node does so, as any may lose its disk */
};

/* ---- peers ---- */

enum help {
    HELP_NONE, /* it is gone, has no copy, or has one so old that the log cannot bring its rows up to date */
    HELP_SILENT, /* it may have a good copy */
    HELP_OLD,    /* its release does not answer */
    HELP_DAMAGED,
    HELP_SOUND,
};

/* The barrier need not be committed: that may take a fill, which waits for the repair. */
static bool is_leader(const struct group *g)
{
    return g->lead.state != LEAD_NONE;
}

static enum help help_of(const struct group *g, const struct server *s)
{
    const struct peer *p = peer_of_server(g->m, s);
    if (!p || p == multiraft_self(g->m))
        return HELP_NONE;
    if (!p->is_linked || !peer_is_heard(g->m, p, PEER_ALIVE_MS))
        return HELP_SILENT;
    const struct copy_status *c = peer_copy(g, p);
    const uint64_t match = is_leader(g) ? consensus_match(g->consensus, s->id) : 0;
    if (!c || c->identity.id != g->record.identity.id)
        return match ? HELP_SILENT : HELP_NONE; /* a status may be older than a fill */
    if (is_leader(g) && p->fill_epochs[g->number] == g->lead.epoch && match < g->log.base)
        return HELP_NONE;
    return !c->can_repair ? HELP_OLD : c->is_damaged ? HELP_DAMAGED : HELP_SOUND;
}

/* The server's place in r->asked; asked_n if it has not been asked in this round. */
static uint32_t asked_find(const struct repair *r, uint64_t id)
{
    uint32_t i = 0;
    while (i < r->asked_n && r->asked[i].id != id)
        i++;
    return i;
}

/* The kinds of the servers that have not answered in this round, a bit for each enum help. */
static unsigned unanswered(const struct group *g)
{
    const struct repair *r = &g->repair;
    unsigned kinds = 0;
    for (const struct server *s = g->config.servers; s < g->config.servers + g->config.n; s++) {
        const uint32_t i = asked_find(r, s->id);
        if (i == r->asked_n || !r->asked[i].has_answered)
            kinds |= 1u << help_of(g, s);
    }
    return kinds & ~(1u << HELP_NONE);
}

/* Changes when another round could have another result. */
static uint64_t peers_digest(const struct group *g)
{
    uint64_t digest = is_leader(g);
    for (const struct server *s = g->config.servers; s < g->config.servers + g->config.n; s++)
        digest += placement_score(help_of(g, s), s->id);
    return digest;
}

/* ---- writing rows ---- */

/* Whether the entries behind `index` can be applied again, in one commit. */
static bool may_replay(struct group *g, uint64_t index)
{
    struct bytes data;
    if (index < g->log.base || group_log_bytes(&g->log, index) - group_log_bytes(&g->log, g->record.applied) >
                                   4 * (uint64_t)MULTIRAFT_WINDOW_BYTES_MAX + MULTIRAFT_BATCH_BYTES_MAX)
        return false;
    while (index < g->record.applied) {
        if (!group_entry_data(g, ++index, &data))
            return false;
    }
    return true;
}

/* Corrects the rows that were just written as of `index`. The next step waits until all that is stored. */
static void replay(struct group *g, uint64_t index)
{
    struct bytes data;
    while (index < g->record.applied && group_entry_data(g, ++index, &data)) {
        if (group_log_get(&g->log, index)->kind == ENTRY_BATCH)
            ops_apply(&g->m->pending, g->log.copy, data);
    }
    if (!store_batch_is_empty(&g->m->pending))
        g->repair.hold_until = multiraft_next_commit(g->m);
}

/* ---- a round ---- */

static void stage_set(struct group *g, enum repair_stage stage, uint64_t pause_ms)
{
    g->repair.stage = stage;
    g->repair.due_ms = g->m->now_ms + pause_ms;
}

static void round_begin(struct group *g)
{
    struct repair *r = &g->repair;
    const uint64_t digest = peers_digest(g);
    r->full_rounds = digest == r->peers_digest ? r->full_rounds : 0;
    r->peers_digest = digest;
    r->spans.n = r->cursor.n = r->asked_n = 0;
    buffer_put(&r->spans, buffer_bytes(&g->damage.gaps));
    g->damage.is_found_again = false;
    stage_set(g, REPAIR_READING, 0);
}

static void piece_begin(struct group *g)
{
    g->repair.ask_id = multiraft_random(g->m);
    g->repair.until_ms = g->m->now_ms + PEER_TIMEOUT_MS;
    stage_set(g, REPAIR_ASKING, STEP_PAUSE_MS);
}

/* Goes on with a peer that has not been asked in this round, a sound one first. */
static void peer_next(struct group *g)
{
    struct repair *r = &g->repair;
    const struct server *best = NULL;
    struct span span;
    for (const struct server *s = g->config.servers; s < g->config.servers + g->config.n; s++) {
        if (asked_find(r, s->id) == r->asked_n && help_of(g, s) > (best ? help_of(g, best) : HELP_OLD))
            best = s;
    }
    if (!best || r->asked_n == CONFIG_SERVERS_MAX) {
        stage_set(g, REPAIR_CONCLUDING, 0);
        return;
    }
    for (size_t at = 0; span_next(buffer_bytes(&r->spans), &at, &span);)
        r->spans.p[span.at] &= (uint8_t)~SPAN_DOUBTED;
    r->asked[r->asked_n].id = best->id;
    r->asked[r->asked_n++].has_answered = false;
    r->is_peer_damaged = false;
    r->cursor.n = 0;
    piece_begin(g);
}

/* Reports the difference to the number of spans that were open before. */
static void open_set(struct group *g, uint32_t open)
{
    const uint32_t before = g->repair.open;
    g->repair.open = open;
    damage_report(g->m,
                  &(struct multiraft_damage){.what = open > before ? MULTIRAFT_FOUND : MULTIRAFT_REPAIRED,
                                             .count = open > before ? open - before : before - open});
}

static void read_step(struct group *g, struct store_reader *reader)
{
    struct repair *r = &g->repair;
    struct span span;
    uint32_t count = 0;
    const enum err e = span_scan_step(
        &(struct span_scan){g->log.copy, &r->cursor, g->m->conf.piece_bytes, NULL, &r->spans}, reader);
    stage_set(g, REPAIR_READING, e == OK ? STEP_PAUSE_MS : ASK_AGAIN_MS);
    if (e != OK && e != ERR_NOTFOUND)
        multiraft_on_read_error(g->m, e, "the rows of a copy");
    if (e != ERR_NOTFOUND)
        return;
    for (size_t at = 0; span_next(buffer_bytes(&r->spans), &at, &span);)
        count++;
    open_set(g, count);
    peer_next(g);
}

static void ask_step(struct group *g)
{
    struct repair *r = &g->repair;
    if (g->m->now_ms >= r->until_ms) {
        peer_next(g);
        return;
    }
    RaftRowsAsk ask = RAFT_ROWS_ASK__INIT;
    RaftMessage message = RAFT_MESSAGE__INIT;
    ask.id = r->ask_id;
    ask.behind = wire_data(buffer_bytes(&r->cursor));
    message.body_case = RAFT_MESSAGE__BODY_ROWS_ASK;
    message.rows_ask = &ask;
    outbox_send(g, r->asked[r->asked_n - 1].id, &message);
    stage_set(g, REPAIR_ASKING, ASK_AGAIN_MS);
}

void repair_on_rows(struct group *g, const RaftRows *rows)
{
    struct repair *r = &g->repair;
    struct buffer *packed = &g->m->scratch;
    if (r->stage != REPAIR_ASKING || rows->id != r->ask_id)
        return;
    packed->n = 0;
    raft_rows__pack(rows, buffer_add(packed, raft_rows__get_packed_size(rows)));
    r->answer = raft_rows__unpack(NULL, packed->n, packed->p);
    CHECK(r->answer);
    buffer_reset(packed);
    stage_set(g, REPAIR_MERGING, 0);
}

/* Stores a peer's row if the copy lacks it. Returns false if the copy cannot be read now. */
static bool row_merge(struct group *g, struct store_reader *reader, const struct store_op *row)
{
    struct repair *r = &g->repair;
    uint8_t room[STORE_KEY_MAX];
    struct bytes value, key = rows_key(room, g->log.copy, row->table, row->key);
    struct span span;
    const enum err e = store_get(reader, ROWS_TABLE, key, &value);
    if (e != ERR_NOTFOUND && e != ERR_CORRUPT)
        return e == OK;
    store_batch_put(&g->m->pending, ROWS_TABLE, key, row->value);
    for (size_t at = 0; e == ERR_CORRUPT && span_next(buffer_bytes(&r->spans), &at, &span);) {
        if (bytes_eq(span.key, bytes_of(key.p + COPY_PREFIX_BYTES, key.n - COPY_PREFIX_BYTES)))
            r->spans.p[span.at] |= SPAN_RESTORED;
    }
    return true;
}

static bool piece_merge(struct group *g, struct store_reader *reader, const RaftRows *piece)
{
    struct repair *r = &g->repair;
    struct store_op row;
    struct span span;
    bool is_read = true;
    if (g->applied_synced < piece->applied || !may_replay(g, piece->applied))
        return false;
    for (struct bytes ops = wire_bytes(piece->ops); is_read && ops_take(&ops, &row);)
        is_read = row.kind != STORE_PUT || row_merge(g, reader, &row);
    replay(g, piece->applied);
    r->is_peer_damaged |= piece->spans.len > 0;
    for (size_t at = 0; is_read && span_next(buffer_bytes(&r->spans), &at, &span);) {
        uint8_t *flags = &r->spans.p[span.at];
        if (spans_overlap(wire_bytes(piece->spans), &span))
            *flags |= SPAN_DOUBTED;
        if (span.key.n && spans_have_key(wire_bytes(piece->lost), span.key))
            *flags |= SPAN_GIVEN_UP;
        if (!piece->last.len && !(*flags & SPAN_DOUBTED))
            *flags |= SPAN_CLOSED;
    }
    return is_read;
}

static void merge_step(struct group *g, struct store_reader *reader)
{
    struct repair *r = &g->repair;
    RaftRows *piece = r->answer;
    if (g->applied_synced < piece->applied && g->m->now_ms < r->until_ms) {
        g->apply_to = group_commit(g);
        stage_set(g, REPAIR_MERGING, STEP_PAUSE_MS);
        return;
    }
    r->answer = NULL;
    if (!piece_merge(g, reader, piece)) {
        stage_set(g, REPAIR_ASKING, g->m->conf.tick_ms); /* the peer may be catching up */
    } else if (piece->last.len) {
        r->cursor.n = 0;
        buffer_put(&r->cursor, wire_bytes(piece->last));
        piece_begin(g);
    } else {
        r->asked[r->asked_n - 1].has_answered = true;
        if (r->is_peer_damaged)
            peer_next(g);
        else
            stage_set(g, REPAIR_CONCLUDING, 0);
    }
    raft_rows__free_unpacked(piece, NULL);
}

/* ---- the end of a round ---- */

static void loss_report(struct group *g, struct store_reader *reader, const struct span *span)
{
    uint8_t room[STORE_KEY_MAX];
    struct bytes value = {0};
    const bool has_value =
        span->key.n &&
        store_damaged_get(reader, ROWS_TABLE, position_key(room, g->log.copy, span->key), &value);
    value.n = has_value ? value.n - CHECKSUM_BYTES : 0;
    if (span->key.n && g->lost_rows.n < LOST_ROWS_BYTES_MAX)
        span_add_missing(&g->lost_rows, span->key, span->key, span->key);
    const struct bytes at = span->key.n ? span->key : span->low;
    LOG(g->m->conf.log, LOG_ERROR, "raft rows_lost group=%u", g->number);
    g->repair.open--;
    damage_report(g->m, &(struct multiraft_damage){
                            MULTIRAFT_LOST, 1, g->number, at.n ? (enum store_table)at.p[0] : STORE_META,
                            span->key.n ? bytes_of(at.p + 1, at.n - 1) : span->key, value});
}

static void row_drop(struct group *g, const struct span *span, bool is_lost)
{
    uint8_t room[STORE_KEY_MAX];
    const struct bytes key = position_key(room, g->log.copy, span->key);
    const uint8_t table = span->key.p[0];
    if (is_lost && table < STORE_TABLES && g->m->conf.placeholder_tables >> table & 1)
        store_batch_put(&g->m->pending, ROWS_TABLE, key, bytes_of(NULL, 0));
    else
        store_batch_del(&g->m->pending, ROWS_TABLE, key);
    if (!span->low.n || !span->high.n)
        damage_mark_neighbours(g->m, g->log.copy);
}

/* Returns true if the span stays open. */
static bool span_conclude(struct group *g, struct store_reader *reader, const struct span *span,
                          bool gives_up)
{
    uint8_t room[STORE_KEY_MAX];
    struct bytes value;
    const uint8_t flags = g->repair.spans.p[span->at];
    if (flags & SPAN_GIVEN_UP && flags & (SPAN_RESTORED | SPAN_CLOSED))
        loss_report(g, reader, span);
    if (flags & SPAN_RESTORED)
        return false;
    const enum err e = span->key.n
                           ? store_get(reader, ROWS_TABLE, position_key(room, g->log.copy, span->key), &value)
                           : ERR_CORRUPT;
    /* A peer or a batch has replaced or deleted the row, unless the read has failed. */
    if (e != ERR_CORRUPT && (e != ERR_NOTFOUND || !(flags & SPAN_MISSING)))
        return e != OK && e != ERR_NOTFOUND;
    const bool is_lost = !(flags & SPAN_CLOSED);
    if (is_lost && !gives_up)
        return true;
    if (is_lost)
        loss_report(g, reader, span);
    if (span->key.n)
        row_drop(g, span, is_lost);
    g->repair.has_changed_keys = true;
    return false;
}

static void conclude_step(struct group *g, struct store_reader *reader)
{
    struct repair *r = &g->repair;
    struct span span;
    uint32_t open = 0;
    if (!may_replay(g, g->applied_synced)) {
        stage_set(g, REPAIR_CONCLUDING, STEP_PAUSE_MS);
        return;
    }
    const unsigned missing = unanswered(g);
    const bool is_full = !(missing & (1u << HELP_DAMAGED | 1u << HELP_SOUND));
    r->full_rounds = is_full && peers_digest(g) == r->peers_digest ? r->full_rounds + 1 : 0;
    const bool gives_up = is_leader(g) && !missing && r->full_rounds >= ROUNDS_BEFORE_LOSS;
    const size_t gaps_bytes = g->damage.gaps.n;
    g->damage.gaps.n = 0;
    for (size_t at = 0; span_next(buffer_bytes(&r->spans), &at, &span);) {
        if (!span_conclude(g, reader, &span, gives_up))
            continue;
        open++;
        if (r->spans.p[span.at] & SPAN_MISSING)
            span_add_missing(&g->damage.gaps, span.low, span.high, span.key);
        else if (!span.key.n)
            span_add(&g->damage.gaps, span.low, span.high, span.key);
    }
    if (g->damage.gaps.n != gaps_bytes)
        damage_store(g);
    open_set(g, open);
    replay(g, g->applied_synced);
    stage_set(g, REPAIR_ENDING, 0);
}

/* Without a span, a row may still be missing. So the copy is compared with one peer, if any can answer. */
static bool is_compared(const struct group *g)
{
    for (uint32_t i = 0; i < g->repair.asked_n; i++) {
        if (g->repair.asked[i].has_answered)
            return true;
    }
    return !(unanswered(g) & ~(1u << HELP_OLD));
}

static void end_step(struct group *g)
{
    struct repair *r = &g->repair;
    if (r->open || !is_compared(g)) {
        g->damage.is_waiting |= (unanswered(g) & (1u << HELP_SILENT | 1u << HELP_OLD)) != 0;
        stage_set(g, REPAIR_PAUSED, r->full_rounds < ROUNDS_BEFORE_LOSS ? ROUND_PAUSE_MS : IDLE_PAUSE_MS);
        return;
    }
    if (g->damage.is_found_again) {
        round_begin(g);
        return;
    }
    const bool must_reload = r->has_changed_keys || g->damage.waiting_epoch == g->lead.epoch;
    LOG(g->m->conf.log, LOG_NOTICE, "raft copy_repaired group=%u", g->number);
    damage_clear(g);
    g->damage.is_repaired = true;
    if (must_reload)
        multiraft_resign(g->m, g->number, g->lead.epoch);
    lead_update(g);
}

uint64_t repair_deadline_ms(const struct group *g)
{
    const bool is_held = g->m->commits < g->repair.hold_until || !g->applied_synced || g->record.is_salvaged;
    return g->damage.is_found && !is_held ? g->repair.due_ms : UINT64_MAX;
}

void repair_flush(struct group *g)
{
    if (g->m->now_ms < repair_deadline_ms(g) || g->m->fault != OK)
        return;
    struct store_reader *reader = multiraft_reader(g->m);
    if (!reader)
        return;
    switch (g->repair.stage) {
    case REPAIR_IDLE:
    case REPAIR_PAUSED:
        round_begin(g);
        break;
    case REPAIR_READING:
        read_step(g, reader);
        break;
    case REPAIR_ASKING:
        ask_step(g);
        break;
    case REPAIR_MERGING:
        merge_step(g, reader);
        break;
    case REPAIR_CONCLUDING:
        conclude_step(g, reader);
        break;
    case REPAIR_ENDING:
        end_step(g);
        break;
    }
}

/* ---- the lead ---- */

void repair_tick(struct group *g)
{
    if (g->repair.stage == REPAIR_PAUSED && peers_digest(g) != g->repair.peers_digest)
        g->repair.due_ms = g->m->now_ms;
    const bool is_unfit = g->lead.state == LEAD_STARTING
                              ? damage_blocks_lead(g)
                              : g->lead.state == LEAD_SERVING && g->damage.is_waiting;
    if (!is_unfit || g->applied_synced < g->lead.epoch || g->lead.successor ||
        g->config_index > g->applied_synced)
        return;
    for (const struct server *s = g->config.servers; s < g->config.servers + g->config.n; s++) {
        const enum help help = help_of(g, s);
        if (s->is_voter && (help == HELP_SOUND || help == HELP_OLD) && lead_is_keeping_up(g, s) &&
            peer_by_id(g->m, s->id)->status.mode == MULTIRAFT_SERVING) {
            lead_hand_over(g, s->id);
            return;
        }
    }
}

void multiraft_resign_damaged(struct multiraft *m, uint32_t group, uint64_t epoch)
{
    multiraft_on_damage(m, group);
    struct damage *d = &m->groups[group].damage;
    d->is_met = d->is_found;
    d->is_needed |= d->waiting_epoch == epoch;
    multiraft_resign(m, group, epoch);
}
