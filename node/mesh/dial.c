/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/mesh_i.h"

#include "node/kit/patience.h"
#include "node/mesh/identity.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Whom to call, and when: members without a link, and the addresses of the configuration where nobody is
 * known yet. The node with the smaller id calls; the other one does too when that takes too long. */

enum { DIAL_WAIT_MAX_MS = 10000, CALLED_MS = 2000, KNOCK_MS = 10000, ALONE_MS = 10000, ATTEMPT_MS = 5000 };
_Static_assert(2 * ATTEMPT_MS + DIAL_WAIT_MAX_MS <= DIAL_ROUND_MS, "a failed call, the wait, and the next");

struct seed {
    struct net_addr addr;
    bool is_self;
    bool is_called;          /* and there is no connection yet */
    enum seed_state failure; /* of the last call; SEED_NEW: none has failed */
    uint64_t next_ms;
    uint32_t wait_ms;
};

static bool is_member_at(struct mesh *m, const struct net_addr *a)
{
    for (uint32_t i = 0; i < m->peers_end; i++) {
        if (m->peers[i] && m->peers[i]->was_linked && net_addr_eq(&m->peers[i]->addr, a))
            return true;
    }
    return net_addr_eq(&members_self(m->members)->addr, a);
}

void mesh_seeds_set(struct mesh *m, const struct net_addr *v, uint32_t n)
{
    struct seed *seeds = mem_zalloc(sizeof *seeds * (n + 1));
    for (uint32_t i = 0; i < n; i++) {
        seeds[i] = (struct seed){.addr = v[i], .wait_ms = m->conf.redial_ms, .next_ms = m->now_ms};
        for (uint32_t k = 0; k < m->seeds_n; k++)
            if (net_addr_eq(&m->seeds[k].addr, &v[i]))
                seeds[i] = m->seeds[k];
    }
    free(m->seeds);
    m->seeds = seeds;
    m->seeds_n = n;
    if (!dial_has_others(m))
        peers_contact(m);
}

void mesh_join(struct mesh *m, const struct net_addr *seed)
{
    struct net_addr *v = mem_zalloc(sizeof *v * (m->seeds_n + 1));
    for (uint32_t i = 0; i < m->seeds_n; i++)
        v[i] = m->seeds[i].addr;
    v[m->seeds_n] = *seed;
    mesh_seeds_set(m, v, m->seeds_n + 1);
    free(v);
}

void dial_fini(struct mesh *m)
{
    free(m->seeds);
    m->seeds = NULL;
}

void dial_on_self(struct mesh *m, const struct net_addr *a)
{
    for (uint32_t i = 0; i < m->seeds_n; i++)
        if (net_addr_eq(&m->seeds[i].addr, a))
            m->seeds[i].is_self = true;
    if (!dial_has_others(m))
        peers_contact(m);
}

/* Are there addresses of other nodes, whether they answer or not? */
bool dial_has_others(const struct mesh *m)
{
    for (uint32_t i = 0; i < m->seeds_n; i++)
        if (!m->seeds[i].is_self && !net_addr_eq(&m->seeds[i].addr, &members_self(m->members)->addr))
            return true;
    return false;
}

void dial_describe(struct mesh *m, struct mesh_info *out)
{
    out->has_seeds_set = m->seeds != NULL;
    for (uint32_t i = 0; m->seeds && i < m->seeds_n; i++) {
        const struct seed *s = &m->seeds[i];
        const enum seed_state state = s->is_self                          ? SEED_SELF
                                      : identity_is_stranger(m, &s->addr) ? SEED_FOREIGN
                                      : is_member_at(m, &s->addr)         ? SEED_MEMBER
                                                                          : s->failure;
        out->seeds_own += s->is_self;
        out->is_dialing |= state == SEED_NEW || state == SEED_REFUSING;
        if (i < MESH_SEEDS_SHOWN_MAX)
            out->seeds[i] = (struct mesh_seed_info){s->addr, state};
    }
    for (uint32_t i = 0; i < m->peers_end; i++)
        out->is_dialing |= m->peers[i] && !m->peers[i]->wire && !m->peers[i]->was_silent;
}

bool mesh_wants_seeds(const struct mesh *m)
{
    if (m->view->count == 0)
        return true;
    for (uint32_t i = 0; i < m->peers_end; i++)
        if (m->peers[i] && m->peers[i]->is_dead)
            return true;
    return false;
}

/* A second call would take the place of the first, and what had been sent there would be in doubt. */
static bool is_called(const struct mesh *m, const struct net_addr *a)
{
    for (uint32_t i = 0; i < m->seeds_n; i++)
        if (m->seeds[i].is_called && m->now_ms < m->seeds[i].next_ms && net_addr_eq(&m->seeds[i].addr, a))
            return true;
    for (uint32_t i = 0; i < m->peers_end; i++) {
        const struct peer *p = m->peers[i];
        if (p && p->is_called && m->now_ms < p->dial_ms && net_addr_eq(&p->addr, a))
            return true;
    }
    list_each (l, &m->wires) {
        const struct wire *w = container_of(l, struct wire, all_link);
        if (w->side == WIRE_DIALED && w->state < WIRE_UP && net_addr_eq(&w->addr, a))
            return true;
    }
    return false;
}

static bool seed_take(struct mesh *m, struct net_addr *to)
{
    for (uint32_t i = 0; i < m->seeds_n; i++) {
        struct seed *s = &m->seeds[i];
        if (s->is_self || m->now_ms < s->next_ms || is_member_at(m, &s->addr) || is_called(m, &s->addr))
            continue;
        s->next_ms = m->now_ms + ATTEMPT_MS; /* unless the attempt fails earlier */
        s->is_called = true;
        *to = s->addr;
        return true;
    }
    return false;
}

void dial_is_over(struct mesh *m, const struct net_addr *a)
{
    for (uint32_t i = 0; i < m->seeds_n; i++)
        if (net_addr_eq(&m->seeds[i].addr, a))
            m->seeds[i] = (struct seed){.addr = *a,
                                        .is_self = m->seeds[i].is_self,
                                        .next_ms = m->seeds[i].next_ms,
                                        .wait_ms = m->seeds[i].wait_ms};
    for (uint32_t i = 0; i < m->peers_end; i++)
        if (m->peers[i] && net_addr_eq(&m->peers[i]->addr, a))
            m->peers[i]->is_called = false;
}

bool dial_expects(const struct mesh *m, const struct peer *p)
{
    const struct member *mb = members_find(m->members, &p->id);
    return mb && mb->state != MEMBER_LEFT;
}

static bool peer_is_due(const struct mesh *m, const struct peer *p)
{
    if (p->wire || !p->addr.port || m->now_ms < p->dial_ms || !dial_expects(m, p))
        return false;
    bool is_caller = node_id_cmp(&m->conf.id, &p->id) < 0;
    return (is_caller || m->now_ms - p->unlinked_ms >= CALLED_MS) && !is_called(m, &p->addr);
}

bool mesh_dial_take(struct mesh *m, struct net_addr *to)
{
    if (m->is_leaving || identity_is_void(m))
        return false;
    for (uint32_t i = 0; i < m->peers_end; i++) {
        struct peer *p = m->peers[i];
        if (!p || !peer_is_due(m, p))
            continue;
        p->dial_ms = m->now_ms + ATTEMPT_MS;
        p->is_called = true;
        *to = p->addr;
        return true;
    }
    return seed_take(m, to);
}

static uint32_t wait_take(uint32_t *wait_ms)
{
    uint32_t wait = *wait_ms;
    *wait_ms = wait_longer(wait, wait, DIAL_WAIT_MAX_MS);
    return wait;
}

/* Others may reach it already where this node does not. */
static bool is_gone(const struct mesh *m, const struct peer *p)
{
    const struct member *mb = members_find(m->members, &p->id);
    return !mb || mb->state > MEMBER_SUSPECT;
}

void mesh_on_dial_failed(struct mesh *m, const struct net_addr *to, bool is_refused)
{
    dial_is_over(m, to);
    for (struct seed *s = m->seeds; s && s < m->seeds + m->seeds_n; s++) {
        if (!net_addr_eq(&s->addr, to))
            continue;
        s->next_ms = m->now_ms + wait_take(&s->wait_ms);
        s->failure = is_refused ? SEED_REFUSING : SEED_SILENT;
    }
    for (uint32_t i = 0; i < m->peers_end; i++) {
        struct peer *p = m->peers[i];
        if (!p || p->wire || !net_addr_eq(&p->addr, to))
            continue;
        p->was_silent |= !is_refused;
        p->dial_ms = m->now_ms + (is_gone(m, p) ? KNOCK_MS : wait_take(&p->dial_wait_ms));
    }
}

/* ---- ready ---------------------------------------------------------------------------------------- */

bool mesh_is_ready(const struct mesh *m)
{
    if (m->is_leaving || identity_is_taken(m))
        return false;
    for (uint32_t i = 0; i < m->peers_end; i++) {
        const struct peer *p = m->peers[i];
        if (peer_is_reachable(p) && !p->take.is_complete)
            return false;
    }
    if (!retained_is_complete(m))
        return false;
    return m->had_contact || !dial_has_others(m) || m->now_ms - m->start_ms >= ALONE_MS;
}
