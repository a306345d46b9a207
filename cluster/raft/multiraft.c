/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/multiraft.h"

#include "cluster/raft/fill.h"
#include "cluster/raft/fitness.h"
#include "cluster/raft/founding.h"
#include "cluster/raft/garbage.h"
#include "cluster/raft/group.h"
#include "cluster/raft/lead.h"
#include "cluster/raft/log_repair.h"
#include "cluster/raft/outbox.h"
#include "cluster/raft/reconfigure.h"
#include "cluster/raft/recovery.h"
#include "cluster/raft/repair.h"
#include "cluster/raft/scrubber.h"
#include "cluster/raft/status.h"
#include "cluster/raft/witness.h"
#include "proto/base/check.h"

enum { RESUME_PAUSE_MS = 1000 };

void multiraft_conf_default(struct multiraft_conf *conf)
{
    *conf = (struct multiraft_conf){.groups = 16,
                                    .tick_ms = 100,
                                    .election_ms = 800,
                                    .hang_ms = 2000,
                                    .dead_ms = 600000,
                                    .lead_back_ms = 60000,
                                    .log_bytes = 32 << 20,
                                    .window_bytes = MULTIRAFT_WINDOW_BYTES_MAX,
                                    .piece_bytes = 128 << 10,
                                    .unreadable_ms = 30000};
}

/* ---- members ---- */

static struct peer peer_of(const struct multiraft *m, uint64_t member)
{
    return (struct peer){.member = member,
                         .heard_ms = m->now_ms,
                         .status.copies = mem_zalloc(m->conf.groups * sizeof(struct copy_status))};
}

static void peer_fini(struct peer *p)
{
    free(p->status.copies);
    buffer_fini(&p->out);
}

void multiraft_set_members(struct multiraft *m, const uint64_t *members, uint32_t n, uint64_t now_ms)
{
    uint32_t kept = 1;
    multiraft_now_set(m, now_ms);
    m->has_members = true;
    for (struct peer *p = m->peers + 1; p < m->peers + m->peers_n; p++) {
        uint32_t i = 0;
        while (i < n && members[i] != p->member)
            i++;
        if (i < n) {
            m->peers[kept++] = *p;
        } else {
            witness_store(m, p);
            peer_fini(p);
        }
    }
    m->peers_n = kept;
    m->peers = mem_realloc(m->peers, ((size_t)kept + n) * sizeof *m->peers);
    for (uint32_t i = 0; i < n; i++) {
        if (!peer_by_member(m, members[i]))
            m->peers[m->peers_n++] = peer_of(m, members[i]);
    }
}

void multiraft_on_link(struct multiraft *m, uint64_t member, bool is_up, uint64_t now_ms)
{
    struct peer *p = peer_by_member(m, member);
    multiraft_now_set(m, now_ms);
    if (!p || p == multiraft_self(m))
        return;
    p->is_linked = p->is_status_due = is_up;
    p->fill.due_ms = now_ms; /* a piece or its answer may be lost with the link */
    buffer_reset(&p->out);
    memset(p->sent, 0, sizeof p->sent);
    if (!is_up)
        peer_on_gone(m, p);
}

/* ---- phases ---- */

/* Reads all from the store, and leaves the commit that ends PHASE_STARTING pending. */
static void load(struct multiraft *m)
{
    struct store_reader *reader = multiraft_reader(m);
    m->phase = PHASE_STARTING;
    if (!reader)
        return;
    enum err e = node_record_get(reader, &m->record);
    if (e == ERR_NOTFOUND) {
        /* Without its node record, a store that has anything but its format has lost it. */
        e = store_count(m->conf.store, RECORDS_TABLE) > 1 ? ERR_CORRUPT : OK;
        m->record = (struct node_record){.id = multiraft_random(m), .groups = m->conf.groups};
    }
    if (!multiraft_read_ok(m, e, "the record of the node"))
        return;
    if (m->record.groups != m->conf.groups) {
        multiraft_fail(m, ERR_INVALID, "the store has another number of groups");
        return;
    }
    for (struct group *g = m->groups; g < m->groups + m->conf.groups; g++) {
        if (!group_load(g))
            return;
    }
    multiraft_self(m)->disk.id = m->record.id;
    m->record.is_founded |= m->conf.is_founded;
    m->is_dirty = true;
    multiraft_on_garbage(m);
}

static void run(struct multiraft *m)
{
    m->phase = PHASE_RUNNING;
    m->is_status_changed = true;
    for (struct group *g = m->groups; g < m->groups + m->conf.groups; g++) {
        if (g->log.copy && !group_is_suspended(g))
            group_start(g);
    }
    for (struct peer *p = m->peers + 1; p < m->peers + m->peers_n; p++) {
        p->is_heard = p->has_status = false;
        p->heard_ms = m->now_ms;
        p->is_status_due = true;
    }
}

/* Nothing that was sent or reported depends on a commit that is not done, so to drop all memory is as safe as
 * a crash. */
static void fault_handle(struct multiraft *m)
{
    if (m->fault == OK || m->phase == PHASE_SET_ASIDE)
        return;
    for (struct group *g = m->groups; g < m->groups + m->conf.groups; g++)
        group_unload(g);
    for (struct peer *p = m->peers + 1; p < m->peers + m->peers_n; p++) {
        buffer_reset(&p->out);
        p->fills_wanted = p->fill.id = 0;
        p->is_disk_dirty = p->disk.id != 0;
    }
    store_batch_reset(&m->pending);
    m->status_hold_until = m->founding_since_ms = 0;
    m->resume_ms = m->now_ms + RESUME_PAUSE_MS;
    m->is_suspension_untold = m->phase == PHASE_RUNNING;
    m->phase = m->fault == ERR_CORRUPT ? PHASE_SET_ASIDE : PHASE_SUSPENDED;
    m->fault = OK;
    if (m->phase == PHASE_SET_ASIDE)
        multiraft_emit(m->groups, m->needs_rebuild ? MULTIRAFT_REBUILD : MULTIRAFT_SET_ASIDE, 0);
}

enum err multiraft_new(struct multiraft **out, const struct multiraft_conf *conf, uint64_t now_ms)
{
    CHECK(conf->member && conf->groups && conf->groups <= MULTIRAFT_GROUPS_MAX);
    CHECK(conf->window_bytes <= MULTIRAFT_WINDOW_BYTES_MAX &&
          conf->piece_bytes <= MULTIRAFT_WINDOW_BYTES_MAX / 4);
    struct multiraft *m = mem_alloc(sizeof *m);
    *m = (struct multiraft){.conf = *conf,
                            .now_ms = now_ms,
                            .started_ms = now_ms,
                            .random = conf->seed,
                            .has_room = true,
                            .commit_bytes_max = conf->window_bytes,
                            .groups = mem_alloc(conf->groups * sizeof *m->groups),
                            .peers = mem_alloc(sizeof *m->peers),
                            .peers_n = 1};
    m->boot = multiraft_random(m);
    m->peers[0] = peer_of(m, conf->member);
    m->peers[0].has_status = true;
    for (uint32_t i = 0; i < conf->groups; i++)
        m->groups[i] = (struct group){.m = m, .number = i};
    enum err e = store_reader_new(&m->reader, conf->store);
    if (e == OK) {
        load(m);
        multiraft_read_end(m);
        m->boot_generation = m->record.generation;
        e = m->fault;
    }
    if (e != OK) {
        multiraft_free(m);
        return e;
    }
    *out = m;
    return OK;
}

void multiraft_free(struct multiraft *m)
{
    if (!m)
        return;
    for (struct group *g = m->groups; g < m->groups + m->conf.groups; g++)
        group_unload(g);
    for (uint32_t i = 0; i < m->peers_n; i++)
        peer_fini(&m->peers[i]);
    store_reader_free(m->reader);
    store_batch_fini(&m->pending);
    store_batch_fini(&m->committing);
    buffer_fini(&m->status);
    buffer_fini(&m->events);
    buffer_fini(&m->scratch);
    free(m->groups);
    free(m->peers);
    free(m);
}

void multiraft_set_room(struct multiraft *m, bool has_room)
{
    if (has_room != m->has_room)
        LOG(m->conf.log, has_room ? LOG_NOTICE : LOG_WARNING, "raft %s",
            has_room ? "room_again" : "room_low");
    m->is_status_changed |= has_room != m->has_room;
    m->has_room = has_room;
}

/* With more than half of the store, the logs would be larger than the rows, and a fill would be cheaper. */
void multiraft_set_usage(struct multiraft *m, uint64_t used_bytes, uint64_t free_bytes)
{
    m->used_bytes = used_bytes;
    m->free_bytes = free_bytes;
    m->long_logs_bytes = used_bytes / 2 < free_bytes / 4 ? used_bytes / 2 : free_bytes / 4;
}

/* ---- commits ---- */

static bool is_commit_due(const struct multiraft *m)
{
    for (struct group *g = m->groups; g < m->groups + m->conf.groups; g++) {
        if (g->is_dirty)
            return true;
    }
    return m->is_dirty || !store_batch_is_empty(&m->pending);
}

/* Nobody waits for a follower's rows. It applies a tick's entries together, which writes each page once. */
static uint64_t apply_limit(struct group *g)
{
    const uint64_t commit = group_commit(g);
    if (g->apply_to > commit || !g->consensus || consensus_is_leader(g->consensus) ||
        group_log_bytes(&g->log, g->record.applied) > g->m->conf.window_bytes / 2)
        return commit;
    return g->apply_to;
}

/* Large entries wait while the commit is full, unless their group is falling behind. */
static uint64_t apply_bytes_max(struct group *g)
{
    const struct multiraft *m = g->m;
    const bool is_behind = group_log_bytes(&g->log, g->record.applied) > m->conf.window_bytes / 2;
    return m->pending.n < m->commit_bytes_max || is_behind ? m->conf.window_bytes : 0;
}

/* Seals the writes that a peer relies on: votes, entries, pieces of a fill. */
static void promises_seal(struct multiraft *m)
{
    for (struct peer *p = m->peers + 1; p < m->peers + m->peers_n; p++)
        witness_store(m, p);
    struct node_record next = m->record;
    m->sealed_generation = next.generation += m->is_witnessed;
    node_record_put(&m->pending, &next);
}

static bool commit_may_wait(const struct multiraft *m)
{
    for (const struct group *g = m->groups; g < m->groups + m->conf.groups; g++) {
        if (outbox_is_held(g))
            return false;
    }
    return m->phase == PHASE_RUNNING && !m->is_dirty && !m->garbage_until && m->pending.n &&
           m->pending.n < SMALL_ENTRY_BYTES;
}

/* Begins one commit with all that has changed. Cutting the log alone waits for a tick, so that it never
 * stands in the way of an entry. A commit that only applies batches and cuts the log is lazy. */
static void commit_begin(struct multiraft *m, bool is_tick)
{
    if (m->conf.host->may_commit && commit_may_wait(m) && !m->conf.host->may_commit(m->conf.ctx))
        return;
    if (m->phase == PHASE_RUNNING)
        garbage_collect(m);
    m->is_lazy = !is_commit_due(m);
    for (struct group *g = m->groups; m->phase == PHASE_RUNNING && g < m->groups + m->conf.groups; g++)
        m->is_lazy &= group_apply(g, apply_limit(g), apply_bytes_max(g));
    if (m->phase == PHASE_RUNNING && (is_tick || is_commit_due(m))) {
        for (struct group *g = m->groups; g < m->groups + m->conf.groups; g++)
            group_cut(g);
    }
    if (m->fault != OK || !is_commit_due(m))
        return;
    for (struct group *g = m->groups; g < m->groups + m->conf.groups; g++)
        group_seal(g);
    if (!m->is_lazy)
        promises_seal(m);
    struct store_batch spare = m->committing;
    m->committing = m->pending;
    m->pending = spare;
    m->is_dirty = false;
    m->is_committing = true;
    m->commit_began_ms = m->now_ms;
    m->flushed_before = store_journal_flushes(m->conf.store).ended;
    m->conf.host->commit(m->conf.ctx, &m->committing, m->is_lazy);
}

void multiraft_on_commit(struct multiraft *m, enum err result, uint64_t now_ms)
{
    CHECK(m->is_committing);
    multiraft_now_set(m, now_ms);
    m->is_committing = false;
    fitness_on_commit(m);
    store_batch_reset(&m->committing);
    if (result == ERR_CORRUPT)
        multiraft_on_read_error(m, result, "a page that a commit changes");
    multiraft_read_end(m);
    if (result != OK)
        multiraft_fail(m, result, "a commit");
    fault_handle(m);
    if (m->phase != PHASE_STARTING && m->phase != PHASE_RUNNING)
        return;
    m->commits++;
    if (!m->is_lazy)
        m->record.generation = m->sealed_generation;
    for (struct group *g = m->groups; g < m->groups + m->conf.groups; g++)
        group_on_commit(g);
    if (m->phase == PHASE_STARTING)
        run(m);
    for (struct group *g = m->groups; g < m->groups + m->conf.groups; g++)
        lead_update(g);
}

/* ---- the turn ---- */

static void tick(struct multiraft *m)
{
    m->tick_due_ms = m->now_ms + m->conf.tick_ms;
    fitness_tick(m);
    own_status_refresh(m);
    founding_tick(m);
    for (struct group *g = m->groups; g < m->groups + m->conf.groups; g++) {
        g->apply_to = group_commit(g);
        lead_tick(g);
        log_repair_tick(g);
        repair_tick(g);
        reconfigure_tick(g);
        fill_tick(g);
        recovery_tick(g);
    }
}

static void turn(struct multiraft *m, bool is_tick)
{
    for (struct group *g = m->groups; g < m->groups + m->conf.groups; g++) {
        if (m->now_ms >= group_deadline_ms(g))
            consensus_on_deadline(g->consensus);
        lead_update(g);
        repair_flush(g);
    }
    if (is_tick)
        tick(m);
    scrubber_flush(m);
    for (struct peer *p = m->peers + 1; p < m->peers + m->peers_n; p++)
        fill_flush(m, p);
}

void multiraft_flush(struct multiraft *m, uint64_t now_ms)
{
    multiraft_now_set(m, now_ms);
    if (!m->has_members)
        return;
    if (m->phase == PHASE_RUNNING && fitness_is_hung(m))
        multiraft_fail(m, ERR_AGAIN, "a commit hangs");
    fault_handle(m);
    if (m->phase == PHASE_SUSPENDED && !m->is_committing && now_ms >= m->resume_ms)
        load(m);
    bool is_tick = now_ms >= m->tick_due_ms;
    if (m->phase == PHASE_RUNNING)
        turn(m, is_tick);
    if ((m->phase == PHASE_STARTING || m->phase == PHASE_RUNNING) && !m->is_committing)
        commit_begin(m, is_tick);
    fault_handle(m);
    if (m->phase == PHASE_RUNNING) {
        if (m->is_status_changed)
            own_status_refresh(m);
        outbox_flush(m);
    } else if (m->phase == PHASE_SUSPENDED && m->is_suspension_untold) {
        m->is_suspension_untold = false;
        outbox_tell_suspension(m);
    }
    multiraft_read_end(m);
}

static uint64_t earlier(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

uint64_t multiraft_deadline_ms(const struct multiraft *m)
{
    if (!m->has_members || m->phase == PHASE_SET_ASIDE || (m->phase != PHASE_RUNNING && m->is_committing))
        return UINT64_MAX;
    if (m->phase != PHASE_RUNNING)
        return m->phase == PHASE_SUSPENDED ? m->resume_ms : m->now_ms;
    uint64_t due = m->is_committing ? m->tick_due_ms : earlier(m->tick_due_ms, garbage_deadline_ms(m));
    for (struct group *g = m->groups; g < m->groups + m->conf.groups; g++)
        due = earlier(due, earlier(group_deadline_ms(g), repair_deadline_ms(g)));
    due = earlier(due, scrubber_deadline_ms(m));
    for (struct peer *p = m->peers + 1; p < m->peers + m->peers_n; p++)
        due = earlier(due, fill_deadline_ms(p));
    return due;
}

/* ---- for operators ---- */

void multiraft_set_mode(struct multiraft *m, enum multiraft_mode mode)
{
    m->mode = mode;
    m->tick_due_ms = m->now_ms;
}

bool multiraft_is_handed_over(const struct multiraft *m)
{
    const struct peer *self = multiraft_self(m);
    if (m->phase != PHASE_RUNNING || self->status.mode != m->mode)
        return false;
    bool gives_up_votes = reconfigure_is_leaving(m, self);
    for (struct group *g = m->groups; g < m->groups + m->conf.groups; g++) {
        if (g->log.copy && (m->mode == MULTIRAFT_LEAVING || g->lead.state != LEAD_NONE ||
                            (gives_up_votes && !g->is_removed)))
            return false;
    }
    return true;
}

void multiraft_group_info(const struct multiraft *m, uint32_t group, struct multiraft_group_info *out)
{
    CHECK(group < m->conf.groups);
    const struct group *g = &m->groups[group];
    *out = (struct multiraft_group_info){.identity = g->record.identity,
                                         .has_copy = g->log.copy != 0,
                                         .is_serving = g->lead.state == LEAD_SERVING,
                                         .is_damaged = g->damage.is_found || g->is_log_damaged ||
                                                       (g->record.is_salvaged && !m->record.former_id) ||
                                                       group_owes_entries(g),
                                         .term = g->record.term,
                                         .leader = g->consensus ? consensus_leader(g->consensus) : 0,
                                         .base = g->log.base,
                                         .applied = g->applied_synced,
                                         .last_index = group_log_last(&g->log),
                                         .config = g->config,
                                         .is_config_committed = g->config_index <= g->commit};
}

uint32_t multiraft_window_bytes(const struct multiraft *m)
{
    return m->conf.window_bytes;
}

bool multiraft_is_slow(const struct multiraft *m)
{
    return m->is_slow;
}

bool multiraft_is_founded(const struct multiraft *m)
{
    return m->record.is_founded;
}

void multiraft_set_expect(struct multiraft *m, uint32_t expect)
{
    m->conf.expect = expect;
}

uint64_t multiraft_id(const struct multiraft *m)
{
    return m->record.id;
}
