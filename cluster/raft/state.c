/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/state.h"

#include "cluster/raft/placement.h"

void multiraft_now_set(struct multiraft *m, uint64_t now_ms)
{
    const uint64_t due_ms = m->tick_due_ms > m->now_ms ? m->tick_due_ms : m->now_ms;
    m->now_ms = now_ms;
    if (m->phase != PHASE_RUNNING || now_ms <= due_ms)
        return;
    if (m->is_committing)
        m->commit_began_ms += now_ms - due_ms;
    for (struct group *g = m->groups; g < m->groups + m->conf.groups; g++) {
        if (g->consensus)
            consensus_timer_delay(g->consensus, now_ms - due_ms);
    }
}

uint64_t multiraft_random(struct multiraft *m)
{
    uint64_t x;
    do
        x = placement_score(0, m->random += 0x9e3779b97f4a7c15ull);
    while (!x);
    return x;
}

void multiraft_emit(struct group *g, enum multiraft_event_kind kind, uint64_t index)
{
    struct multiraft_event event = {kind, g->number, g->record.identity.id, index};
    buffer_put(&g->m->events, bytes_of(&event, sizeof event));
}

bool multiraft_event_take(struct multiraft *m, struct multiraft_event *out)
{
    if (m->events_taken == m->events.n) {
        m->events_taken = m->events.n = 0;
        return false;
    }
    memcpy(out, m->events.p + m->events_taken, sizeof *out);
    m->events_taken += sizeof *out;
    return true;
}

void multiraft_fail(struct multiraft *m, enum err e, const char *what)
{
    if (m->fault == ERR_CORRUPT || m->fault == e)
        return;
    m->fault = e;
    LOG(m->conf.log, LOG_ERROR, "raft store_failed error=\"%s\" reason=\"%s\"", err_name(e), what);
}

void multiraft_on_read_error(struct multiraft *m, enum err e, const char *what)
{
    enum { RUN_GAP_MS = 10000 };
    if (e != ERR_CORRUPT) {
        if (!m->unreadable_ms || m->now_ms - m->unreadable_ms > RUN_GAP_MS) {
            m->unreadable_since_ms = m->now_ms;
            LOG(m->conf.log, LOG_WARNING, "raft read_failed error=\"%s\" reason=\"%s\"", err_name(e), what);
        }
        m->unreadable_ms = m->now_ms;
        if (m->now_ms - m->unreadable_since_ms < m->conf.unreadable_ms)
            return;
    }
    m->needs_rebuild |= m->fault != ERR_CORRUPT;
    multiraft_fail(m, ERR_CORRUPT, what);
}

bool multiraft_read_ok(struct multiraft *m, enum err e, const char *what)
{
    if (e == ERR_IO || e == ERR_CORRUPT)
        multiraft_on_read_error(m, e, what);
    if (e != OK)
        multiraft_fail(m, e, what);
    return e == OK;
}

struct store_reader *multiraft_reader(struct multiraft *m)
{
    enum err e = m->is_reading ? OK : store_read_begin(m->reader);
    m->is_reading = e == OK;
    if (e != OK)
        multiraft_fail(m, e, "no snapshot");
    return m->is_reading ? m->reader : NULL;
}

void multiraft_read_end(struct multiraft *m)
{
    if (m->is_reading)
        store_read_end(m->reader);
    m->is_reading = false;
}

uint32_t multiraft_copy_new(struct multiraft *m)
{
    m->is_dirty = true;
    return ++m->record.last_copy;
}

void multiraft_on_garbage(struct multiraft *m)
{
    m->garbage_until = multiraft_next_commit(m);
}

struct peer *peer_by_member(const struct multiraft *m, uint64_t member)
{
    for (uint32_t i = 0; i < m->peers_n; i++) {
        if (m->peers[i].member == member)
            return &m->peers[i];
    }
    return NULL;
}

struct peer *peer_by_id(const struct multiraft *m, uint64_t id)
{
    for (uint32_t i = 0; id && i < m->peers_n; i++) {
        if (m->peers[i].disk.id == id && !m->peers[i].disk.is_stale)
            return &m->peers[i];
    }
    return NULL;
}

struct peer *peer_of_server(const struct multiraft *m, const struct server *s)
{
    struct peer *p = peer_by_id(m, s->id);
    if (p)
        return p;
    p = peer_by_member(m, s->member);
    return p && !p->disk.id ? p : NULL;
}

bool peer_is_heard(const struct multiraft *m, const struct peer *p, uint32_t within_ms)
{
    return p == multiraft_self(m) || (p->is_heard && p->has_status && m->now_ms - p->heard_ms < within_ms);
}

void peer_on_gone(struct multiraft *m, const struct peer *p)
{
    for (struct group *g = m->groups; g < m->groups + m->conf.groups; g++) {
        if (g->consensus)
            consensus_on_disconnect(g->consensus, p->disk.id);
    }
}
