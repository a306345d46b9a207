/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/group.h"

#include "cluster/raft/damage.h"
#include "cluster/raft/log_limits.h"
#include "cluster/raft/ops.h"
#include "cluster/raft/outbox.h"
#include "proto/base/check.h"

#include <inttypes.h>

enum {
    /* libraft sends entry 1 from the log, never in a snapshot, so a group begins behind it. */
    FIRST_BASE = 2,
    APPEND_ENTRIES_MAX = 64, /* in one message */
};

/* ---- the log ---- */

static void config_take(struct group *g, uint64_t index)
{
    const struct log_entry *e = group_log_get(&g->log, index);
    CHECK(group_config_decode(&g->config, bytes_of(e->data, e->size)));
    g->config_index = index;
}

/* Finds the latest configuration: the last one in the log, or else the one that is applied. */
static void config_find(struct group *g)
{
    g->config = g->record.config;
    g->config_index = g->record.config_index;
    for (uint64_t index = group_log_last(&g->log); index > g->record.applied; index--) {
        if (group_log_get(&g->log, index)->kind == ENTRY_CONFIG) {
            config_take(g, index);
            return;
        }
    }
}

bool group_entry_data(struct group *g, uint64_t index, struct bytes *data)
{
    const struct log_entry *e = group_log_get(&g->log, index);
    *data = bytes_of(e->data, e->size);
    if (e->data || !e->size)
        return true;
    struct store_reader *reader = multiraft_reader(g->m);
    const enum err read = reader ? group_log_read(&g->log, reader, index, data) : OK;
    if (read == ERR_CORRUPT && index > g->cut_to) {
        damage_report_replaced(g->m, "an entry of the log");
        g->cut_to = index;
    }
    return reader && read != ERR_CORRUPT && multiraft_read_ok(g->m, read, "an entry of the log");
}

bool group_owes_entries(const struct group *g)
{
    return g->record.promised.term && log_position_is_before(group_log_end(&g->log), g->record.promised);
}

uint64_t group_commit(struct group *g)
{
    if (g->consensus && consensus_commit(g->consensus) > g->commit)
        g->commit = consensus_commit(g->consensus);
    return g->commit;
}

uint64_t group_deadline_ms(const struct group *g)
{
    if (group_owes_entries(g))
        return UINT64_MAX;
    return g->consensus && !outbox_is_held(g) ? consensus_deadline_ms(g->consensus) : UINT64_MAX;
}

/* The index up to which no server needs the log, as far as this node knows. */
static uint64_t keep_after(const struct group *g)
{
    if (!g->consensus || !consensus_is_leader(g->consensus))
        return g->keep_after;
    uint64_t lowest = UINT64_MAX;
    for (uint32_t i = 0; i < g->config.n; i++) {
        uint64_t match = consensus_match(g->consensus, g->config.servers[i].id);
        lowest = match < lowest ? match : lowest;
    }
    return lowest;
}

/* ---- what libraft asks for ---- */

static void on_vote(void *ctx, uint64_t term, uint64_t voted_for)
{
    struct group *g = ctx;
    g->record.term = term;
    g->record.voted_for = voted_for;
    outbox_hold(g);
}

static void on_entry(void *ctx, uint64_t index, const RaftEntry *entry)
{
    struct group *g = ctx;
    if (index <= group_log_last(&g->log)) {
        /* libraft checks against its own commit index, which can be lower than what is applied. */
        if (index <= g->commit) {
            multiraft_fail(g->m, ERR_CORRUPT, "the leader's log contradicts a committed entry");
            g->record.applied = g->commit = g->log.released = index - 1;
        }
        group_log_truncate(&g->log, &g->m->pending, index);
        config_find(g);
        /* libraft knows a write by its index alone, and would take the commit under way for that of the new
         * entries. */
        if (g->sealed.last_index >= index)
            g->sealed.last_index = index - 1;
    }
    CHECK(index == group_log_last(&g->log) + 1);
    g->m->record.log_boot = g->m->boot;
    group_log_append(&g->log, &g->m->pending, entry->term, (enum entry_kind)entry->kind,
                     wire_bytes(entry->data));
    if (entry->kind == ENTRY_CONFIG) {
        config_take(g, index);
        g->m->is_status_changed = true;
    }
    g->is_dirty = true;
}

static void on_message(void *ctx, uint64_t to, RaftMessage *message)
{
    outbox_send(ctx, to, message);
}

/* Sends one message with entries behind `prev`, up to `last` and to the room that there is. Returns the index
 * of its last entry, or prev. A configuration travels alone: libraft takes the index of the first new entry
 * of a message for that of a configuration in it. */
static uint64_t append_send(struct group *g, uint64_t to, uint64_t prev, uint64_t last, size_t *room)
{
    RaftEntry entries[APPEND_ENTRIES_MAX], *pointers[APPEND_ENTRIES_MAX];
    RaftAppend append = RAFT_APPEND__INIT;
    size_t n = 0;
    for (; n < APPEND_ENTRIES_MAX && prev + n < last && *room; n++) {
        const struct log_entry *e = group_log_get(&g->log, prev + n + 1);
        struct bytes data;
        if (n && (e->kind == ENTRY_CONFIG || entries[0].kind == ENTRY_CONFIG))
            break;
        if (!group_entry_data(g, prev + n + 1, &data))
            return prev;
        entries[n] = (RaftEntry)RAFT_ENTRY__INIT;
        entries[n].term = e->term;
        entries[n].kind = e->kind;
        entries[n].data = wire_data(data);
        pointers[n] = &entries[n];
        *room -= data.n < *room ? data.n : *room;
    }
    append.prev_index = prev;
    append.prev_term = group_log_term(&g->log, prev);
    append.commit = consensus_commit(g->consensus);
    append.keep_after = keep_after(g);
    append.entries = pointers;
    append.n_entries = n;
    RaftMessage message = RAFT_MESSAGE__INIT;
    message.term = g->record.term;
    message.body_case = RAFT_MESSAGE__BODY_APPEND;
    message.append = &append;
    outbox_send(g, to, &message);
    return prev + n;
}

void group_sent_forget(const struct group *g, struct peer *p)
{
    p->sent[g->number] = (struct sent){0};
}

/* The room for entries behind `prev`. A follower holds entries in memory until they are on its disk, so it
 * gets only a window more than it has acknowledged. */
static size_t append_room(const struct group *g, const struct peer *p, uint64_t prev)
{
    const uint64_t match = consensus_match(g->consensus, p->disk.id), window = g->m->conf.window_bytes;
    const size_t room = outbox_room(g->m, p);
    if (match < g->log.base || match >= prev)
        return room;
    const uint64_t in_flight = group_log_bytes(&g->log, match) - group_log_bytes(&g->log, prev);
    return in_flight >= window ? 0 : window - in_flight < room ? window - in_flight : room;
}

/* libraft repeats entries until they are acknowledged, and forgets those for which there was no room. A link
 * keeps its frames, so a message goes on where the last one has ended. A follower that lacks entries rejects
 * it. */
static void on_append(void *ctx, uint64_t to, uint64_t prev, uint32_t count)
{
    struct group *g = ctx;
    struct peer *p = peer_by_id(g->m, to);
    uint64_t last = prev + count;
    if (!p || !p->is_linked)
        return;
    struct sent *sent = &p->sent[g->number];
    if (sent->term == g->record.term && sent->index >= g->log.base &&
        sent->index >= consensus_match(g->consensus, to))
        prev = sent->index;
    /* A standby gets no entry before this term has committed one. Else it could be the only server left with
     * that term: it would refuse its vote to one that has its promotion from an earlier term, and never stand
     * itself. */
    if (!group_config_is_voter(&g->config, to) && group_log_term(&g->log, group_commit(g)) != g->record.term)
        last = prev;
    size_t room = last > prev ? append_room(g, p, prev) : 0;
    const bool has_entries = room > 0;
    do
        prev = append_send(g, to, prev, last, &room);
    while (prev < last && room && g->m->fault == OK && g->cut_to <= g->log.base);
    if (has_entries)
        *sent = (struct sent){g->record.term, prev};
}

static void on_copy_needed(void *ctx, uint64_t id)
{
    struct group *g = ctx;
    struct peer *p = peer_by_id(g->m, id);
    if (!p)
        return;
    p->fills_wanted |= 1ull << g->number;
    p->fill_epochs[g->number] = g->lead.epoch;
}

static void on_log_lost(void *ctx, uint64_t id)
{
    struct group *g = ctx;
    g->lead.log_lost = id;
}

static const struct consensus_owner owner = {on_vote,   on_entry,       on_message,
                                             on_append, on_copy_needed, on_log_lost};

/* ---- life ---- */

bool group_load(struct group *g)
{
    struct multiraft *m = g->m;
    struct store_reader *reader = multiraft_reader(m);
    if (!reader ||
        !multiraft_read_ok(m, group_record_get(reader, g->number, &g->record), "the record of a group"))
        return false;
    group_log_shorten(&g->record, reader, m->conf.log_bytes);
    if (g->record.copy && !multiraft_read_ok(m, group_log_load(&g->log, reader, &g->record), "the log"))
        return false;
    if (!g->record.copy) /* a leader's status says again which group waits for this node */
        g->record.identity = (struct group_identity){0};
    g->commit = g->applied_synced = g->record.applied;
    config_find(g);
    g->is_dirty = true; /* renews the record and its duplicate */
    if (g->log.base > g->record.base)
        damage_report_replaced(m, "an entry of the log");
    group_log_stored_delete(&g->log, &m->pending, g->record.base, g->log.base);
    g->is_log_damaged = group_log_last(&g->log) < g->record.last_index;
    if (g->is_log_damaged) {
        LOG(m->conf.log, LOG_WARNING, "raft log_damaged group=%u index=%" PRIu64, g->number,
            group_log_last(&g->log) + 1);
        damage_report(m, &(struct multiraft_damage){.what = MULTIRAFT_FOUND, .count = 1});
    }
    return !g->log.copy || damage_load(g, reader);
}

bool group_load_more(struct group *g)
{
    struct store_reader *reader = multiraft_reader(g->m);
    if (!reader || !multiraft_read_ok(g->m, group_log_load_more(&g->log, reader, &g->record), "the log"))
        return false;
    g->is_log_damaged = group_log_last(&g->log) < g->record.last_index;
    config_find(g);
    return true;
}

void group_damaged_tail_drop(struct group *g)
{
    if (g->is_log_damaged)
        group_log_stored_delete(&g->log, &g->m->pending, group_log_last(&g->log), g->record.last_index);
    g->is_log_damaged = false;
}

void group_start(struct group *g)
{
    struct multiraft *m = g->m;
    struct consensus_conf conf = {
        &owner, g, &m->now_ms, &g->log, m->record.id, m->conf.election_ms, (uint32_t)multiraft_random(m)};
    consensus_start(&g->consensus, &conf, &g->record, &g->config);
}

/* Ends the leadership, if any, and Raft. The group's messages that still wait are dropped. */
static void stop(struct group *g)
{
    if (g->lead.state == LEAD_SERVING || g->lead.state == LEAD_SUPERSEDED)
        multiraft_emit(g, MULTIRAFT_STEP_DOWN, g->lead.epoch);
    g->lead = (struct lead){0};
    consensus_free(g->consensus);
    g->consensus = NULL;
    buffer_fini(&g->held);
    for (uint32_t i = 0; i < g->m->peers_n; i++)
        group_sent_forget(g, &g->m->peers[i]);
}

void group_unload(struct group *g)
{
    stop(g);
    damage_unload(g);
    buffer_fini(&g->lost_rows);
    group_log_fini(&g->log);
    *g = (struct group){.m = g->m, .number = g->number, .overflow = g->overflow};
}

void group_staging_drop(struct group *g)
{
    if (g->staging.copy)
        multiraft_on_garbage(g->m);
    g->staging = (struct staging){0};
}

/* Puts another copy, or with the number 0 none, in the place of the present one. */
static void copy_replace(struct group *g, uint32_t copy, uint64_t index, uint64_t term,
                         const struct group_config *config, uint64_t config_index)
{
    if (g->log.copy && g->log.copy != copy)
        multiraft_on_garbage(g->m);
    if (g->log.copy != copy)
        damage_clear(g);
    damage_repair_reset(g);
    g->cut_to = 0;
    g->is_log_damaged = g->record.is_salvaged = false;
    group_log_fini(&g->log);
    group_log_init(&g->log, copy, index, term);
    g->commit = g->record.applied = index;
    g->config = g->record.config = *config;
    g->config_index = g->record.config_index = config_index;
    g->applied_synced = g->keep_after = 0;
    g->is_install_due = g->is_removed = false;
    memset(&g->sealed, 0, sizeof g->sealed);
    g->is_dirty = g->m->is_status_changed = true;
}

void group_leave(struct group *g, uint64_t term)
{
    stop(g);
    group_staging_drop(g);
    g->record.promised = (struct log_position){0};
    copy_replace(g, 0, 0, 0, &(struct group_config){0}, 0);
    g->record.identity = (struct group_identity){0};
    if (term > g->record.term) {
        g->record.term = term;
        g->record.voted_for = 0;
    }
    outbox_hold(g);
}

void group_join(struct group *g, struct group_identity identity)
{
    group_leave(g, 0);
    g->record.identity = identity;
    group_start(g);
}

void group_found(struct group *g, struct group_identity identity, bool is_new)
{
    struct multiraft *m = g->m;
    struct group_config config = {1, is_new, {{m->record.id, m->conf.member, m->conf.zone, true}}};
    uint32_t copy = g->log.copy ? g->log.copy : multiraft_copy_new(m);
    uint64_t index = g->log.copy ? g->record.applied : FIRST_BASE;
    stop(g);
    group_staging_drop(g);
    group_damaged_tail_drop(g);
    g->record.promised = (struct log_position){0};
    group_log_truncate(&g->log, &m->pending, g->log.base + 1);
    g->record.identity = identity;
    g->record.term++;
    copy_replace(g, copy, index, g->record.term, &config, index);
    /* Others act on the new id when they hear of it, so a crash must not take it back. */
    m->status_hold_until = multiraft_next_commit(m);
    group_start(g);
}

void group_install(struct group *g, uint32_t copy, const RaftPiece *last)
{
    struct group_config config;
    CHECK(group_config_decode(&config, wire_bytes(last->config)));
    copy_replace(g, copy, last->last_index, last->last_term, &config, last->config_index);
    g->m->record.log_boot = g->m->boot;
    g->is_install_due = true;
}

bool group_has_ended(const struct group *g, uint64_t id)
{
    for (uint32_t i = 0; i < GROUP_ENDED_MAX; i++) {
        if (g->record.ended[i] == id)
            return true;
    }
    return false;
}

void group_end(struct group *g, uint64_t id)
{
    if (group_has_ended(g, id))
        return;
    LOG(g->m->conf.log, LOG_NOTICE, "raft group_ended group=%u id=%016" PRIx64, g->number, id);
    if (g->record.identity.id == id)
        group_leave(g, 0);
    memmove(g->record.ended + 1, g->record.ended, sizeof g->record.ended - sizeof id);
    g->record.ended[0] = id;
    outbox_hold(g);
}

/* ---- commits ---- */

bool group_apply(struct group *g, uint64_t index, uint64_t bytes_max)
{
    bool are_batches = true;
    for (uint64_t bytes = 0; g->record.applied < index;) {
        uint64_t next = g->record.applied + 1;
        enum entry_kind kind = group_log_get(&g->log, next)->kind;
        struct bytes data;
        if (kind == ENTRY_END) {
            group_end(g, g->record.identity.id);
            return false;
        }
        if ((bytes >= bytes_max && bytes + group_log_get(&g->log, next)->size > SMALL_ENTRY_BYTES) ||
            !group_entry_data(g, next, &data))
            break;
        are_batches &= kind == ENTRY_BATCH;
        if (kind == ENTRY_BATCH) {
            ops_apply(&g->m->pending, g->log.copy, data);
            damage_on_batch(g, data);
        }
        if (kind == ENTRY_CONFIG) {
            CHECK(group_config_decode(&g->record.config, data));
            g->record.config_index = next;
            g->m->is_status_changed = true;
        }
        g->record.applied = next;
        g->is_dirty = true;
        bytes += data.n;
    }
    return are_batches;
}

void group_cut(struct group *g)
{
    /* A repair needs the entries behind the rows that a peer sends. */
    uint64_t unneeded = g->damage.is_found ? 0 : keep_after(g), index = g->log.base;
    if (!g->consensus)
        return;
    unneeded = unneeded > g->cut_to ? unneeded : g->cut_to;
    const uint64_t limit = log_bytes_max(g);
    while (index < g->applied_synced && log_may_cut_more(g, index) &&
           (index < unneeded || group_log_bytes(&g->log, index) > limit))
        index++;
    if (index == g->log.base)
        return;
    group_log_cut(&g->log, &g->m->pending, index);
    consensus_on_cut(g->consensus, index);
    g->is_dirty = true;
}

void group_seal(struct group *g)
{
    g->record.copy = g->log.copy;
    g->record.base = g->log.base;
    g->record.base_term = g->log.base_term;
    if (g->is_dirty && !g->is_log_damaged) {
        g->record.last_index = group_log_last(&g->log);
        group_log_terms_note(&g->log, &g->record);
    }
    if (!group_owes_entries(g))
        g->record.promised = (struct log_position){0};
    if (g->is_dirty)
        group_record_put(&g->m->pending, g->number, &g->record);
    g->sealed.last_index = group_log_last(&g->log);
    g->sealed.applied = g->record.applied;
    g->sealed.is_install = g->is_install_due;
    g->is_dirty = g->is_install_due = false;
}

void group_on_commit(struct group *g)
{
    outbox_release(g);
    if (!g->consensus)
        return;
    if (g->hold_until == g->m->commits)
        consensus_timer_restart(g->consensus);
    g->applied_synced = g->sealed.applied;
    group_log_release(&g->log, g->applied_synced);
    if (g->sealed.is_install)
        consensus_on_installed(g->consensus);
    consensus_on_stored(g->consensus, g->sealed.last_index);
}
