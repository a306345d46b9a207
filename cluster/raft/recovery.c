/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/recovery.h"

#include "cluster/raft/founding.h"
#include "cluster/raft/group.h"
#include "cluster/raft/outbox.h"
#include "cluster/raft/status.h"
#include "proto/base/check.h"

#include <inttypes.h>

/* Raft's order of logs: by the term of the last entry, then by length. */
static int log_cmp(const struct copy_status *a, const struct copy_status *b)
{
    if (a->last_term != b->last_term)
        return a->last_term < b->last_term ? -1 : 1;
    return (a->last_index > b->last_index) - (a->last_index < b->last_index);
}

static const struct copy_status *copy_of(const struct group *g, const struct peer *p, uint64_t id)
{
    const struct copy_status *c = p ? peer_copy(g, p) : NULL;
    return c && c->identity.id == id ? c : NULL;
}

/* Whether the peer leads, or would get the votes of a majority of its configuration. */
static bool can_lead(const struct group *g, const struct peer *p, const struct copy_status *c)
{
    const struct log_position end = {c->last_index, c->last_term};
    uint32_t votes = 0;
    if (c->promised.term)
        return false;
    for (const struct server *s = c->config.servers; s < c->config.servers + c->config.n; s++) {
        const struct copy_status *voter = copy_of(g, peer_by_id(g->m, s->id), c->identity.id);
        if (voter && log_position_is_before(end, voter->promised))
            continue;
        votes += s->is_voter && voter && log_cmp(voter, c) <= 0;
    }
    return c->is_leader ||
           (group_config_is_voter(&c->config, p->disk.id) && votes > group_config_voters(&c->config) / 2);
}

/* Orders copies by their logs. Of two with equal logs, a sound one is the better. */
static int copy_cmp(const struct copy_status *a, const struct copy_status *b)
{
    const int order = log_cmp(a, b);
    return order ? order : b->is_damaged - a->is_damaged;
}

/* The member with the longest copy of the group with this id; NULL: the group is not lost. */
static const struct peer *holder_of(const struct group *g, uint64_t id)
{
    const struct peer *holder = NULL;
    for (const struct peer *p = g->m->peers; p < g->m->peers + g->m->peers_n; p++) {
        const struct copy_status *c = copy_of(g, p, id);
        if (!c)
            continue;
        if (can_lead(g, p, c))
            return NULL;
        int order = holder ? copy_cmp(c, &holder->status.copies[g->number]) : 1;
        if (order > 0 || (order == 0 && p->member < holder->member))
            holder = p;
    }
    return holder;
}

static bool are_all_heard(const struct multiraft *m)
{
    for (const struct peer *p = m->peers; p < m->peers + m->peers_n; p++) {
        if (!peer_is_heard(m, p, PEER_ALIVE_MS))
            return false;
    }
    return m->phase == PHASE_RUNNING && m->fault == OK;
}

static bool is_lost(const struct group *g, struct multiraft_loss *out)
{
    const struct multiraft *m = g->m;
    bool has_copy = false;
    for (const struct peer *p = m->peers; p < m->peers + m->peers_n; p++) {
        const struct copy_status *c = peer_copy(g, p);
        const struct peer *holder = c ? holder_of(g, c->identity.id) : NULL;
        has_copy |= c != NULL;
        if (holder) {
            *out = (struct multiraft_loss){c->identity.id, holder->member,
                                           holder->status.copies[g->number].last_index};
            return true;
        }
    }
    *out = (struct multiraft_loss){.holder = m->conf.member};
    return !has_copy && m->record.is_founded;
}

static void loss_update(struct group *g)
{
    struct multiraft_loss before = g->loss;
    if (!are_all_heard(g->m) || !is_lost(g, &g->loss))
        g->lost_since_ms = 0;
    else if (!g->lost_since_ms || g->loss.group_id != before.group_id || g->loss.holder != before.holder)
        g->lost_since_ms = g->m->now_ms;
}

/* Statuses are of different moments, so a group that is moving or ending can look lost until all are renewed.
 */
enum err multiraft_loss_find(const struct multiraft *m, uint32_t group, struct multiraft_loss *out)
{
    CHECK(group < m->conf.groups);
    const struct group *g = &m->groups[group];
    if (!are_all_heard(m) || (g->lost_since_ms && m->now_ms - g->lost_since_ms < PEER_ALIVE_MS))
        return ERR_AGAIN;
    *out = g->loss;
    return g->lost_since_ms ? OK : ERR_NOTFOUND;
}

static void rollback_note(struct group *g)
{
    if (g->record.is_salvaged && g->m->record.former_id)
        g->m->record.rolled_back |= 1ull << g->number;
}

uint64_t multiraft_rolled_back(const struct multiraft *m)
{
    return m->record.rolled_back;
}

void recovery_on_ended(struct group *g)
{
    rollback_note(g);
    group_end(g, g->record.identity.id);
}

/* Any entry of the longest copy may have been committed by the voters that are lost, so all are applied. */
static void copy_recover(struct group *g)
{
    struct group_identity identity = g->record.identity;
    uint64_t old_id = identity.id;
    group_apply(g, group_log_last(&g->log), UINT64_MAX);
    if (!g->log.copy || g->m->fault != OK)
        return; /* the log had the group's end, or cannot be read */
    identity.id = multiraft_random(g->m);
    identity.recoveries++;
    rollback_note(g);
    group_found(g, identity, g->config.is_new);
    group_end(g, old_id);
}

void recovery_on_order(struct group *g, uint64_t id)
{
    struct multiraft *m = g->m;
    struct multiraft_loss loss;
    own_status_refresh(m);
    loss_update(g);
    if (multiraft_loss_find(m, g->number, &loss) != OK || loss.group_id != id ||
        loss.holder != m->conf.member)
        return;
    LOG(m->conf.log, LOG_WARNING, "raft forced_recovery group=%u id=%016" PRIx64 " last_index=%" PRIu64,
        g->number, id, loss.last_index);
    g->lost_since_ms = 0;
    if (id)
        copy_recover(g);
    else
        group_found(g, founding_identity(m), false);
}

static bool do_all_voters_answer(const struct multiraft *m, const struct group_config *config)
{
    for (const struct server *s = config->servers; s < config->servers + config->n; s++) {
        bool answers = !s->is_voter || peer_by_id(m, s->id);
        for (const struct peer *p = m->peers; p < m->peers + m->peers_n; p++)
            answers |= p->status.former_id == s->id;
        if (!answers)
            return false;
    }
    return true;
}

/* Whether snapshots are the only reason for which the group of this node's copy is lost. */
static bool is_lost_to_snapshots(const struct group *g)
{
    bool has_snapshot = false;
    for (const struct peer *p = g->m->peers; p < g->m->peers + g->m->peers_n; p++) {
        const struct copy_status *c = peer_copy(g, p);
        if (!c)
            continue;
        if (c->identity.id != g->record.identity.id || (c->promised.term && !p->status.former_id) ||
            !do_all_voters_answer(g->m, &c->config))
            return false;
        has_snapshot |= c->promised.term != 0;
    }
    return has_snapshot && !g->damage.is_found;
}

void recovery_tick(struct group *g)
{
    struct multiraft_loss loss;
    loss_update(g);
    if (multiraft_loss_find(g->m, g->number, &loss) == OK && is_lost_to_snapshots(g))
        recovery_on_order(g, loss.group_id);
}

void multiraft_recover(struct multiraft *m, uint32_t group, const struct multiraft_loss *loss)
{
    CHECK(group < m->conf.groups);
    const struct peer *holder = peer_by_member(m, loss->holder);
    RaftMessage order = RAFT_MESSAGE__INIT;
    order.group_id = loss->group_id;
    order.body_case = RAFT_MESSAGE__BODY_RECOVER;
    order.recover = true;
    if (holder == multiraft_self(m))
        recovery_on_order(&m->groups[group], loss->group_id);
    else if (holder && loss->group_id)
        outbox_send(&m->groups[group], holder->disk.id, &order);
}
