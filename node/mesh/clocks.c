/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/clocks.h"

#include "node/core/clock/date.h"
#include "node/core/clock/own_time.h"

/* Bounds a difference of times from a peer, so that sums of a few cannot overflow. */
static int64_t difference_of(uint64_t ms)
{
    return (int64_t)ms % ((int64_t)1 << 48);
}

static void own_time_follow(struct mesh *m)
{
    const uint64_t step_ms = own_time_back(m->node) - m->back_ms;
    m->back_ms += step_ms;
    m->wall_ms -= step_ms;
    for (uint32_t i = 0; step_ms && i < m->peers_end; i++)
        if (m->peers[i])
            m->peers[i]->link_ms -= step_ms;
}

/* ---- the greeting ---- */

/* Peers follow the highest stamp for good, so a node on its first start keeps its own for the RESUME. */
void mesh_clocks_hello_fill(struct wire *w, struct rpc_hello *h)
{
    struct mesh *m = w->mesh;
    struct time_correction correction;
    date_correction(m->node, &correction);
    h->has_booted = correction.is_open;
    h->time_ms = m->wall_ms;
    h->date_ahead_ms = (uint64_t)own_time_ahead(m->node);
    h->is_date_agreed = m->is_date_agreed;
    h->stamp = date_is_unproven(m->node) ? 0 : mesh_stamp(m);
}

void mesh_clocks_on_hello(struct wire *w, const struct rpc_hello *h)
{
    struct mesh *m = w->mesh;
    const uint64_t time_ms = h->time_ms ? h->time_ms : own_time_shown(m->node, m->wall_ms);
    const int64_t ahead_ms = difference_of(time_ms + h->date_ahead_ms - m->wall_ms);
    date_on_greeting(m->node, m->now_ms,
                     (struct date_vote){.ahead_ms = ahead_ms, .has_majority = h->is_date_agreed});
    m->has_settled_peer |= !h->has_booted;
    own_time_follow(m);
    w->skew = skew_of(time_ms, m->wall_ms, 0);
    mesh_stamp_see(m, h->stamp);
}

void mesh_clocks_resume_fill(struct wire *w, struct rpc_resume *r)
{
    r->time_ms = w->mesh->wall_ms;
    r->machine_ahead_ms = w->clock_told_ms = (uint64_t)own_time_machine_ahead(w->mesh->node);
    r->stamp = mesh_stamp(w->mesh);
}

/* The time in RESUME was read between our HELLO and now; the peer's own HELLO may have waited for long. A
 * greeting is slow just when links are bad, and then retained messages are judged by it. */
void mesh_clocks_on_resume(struct wire *w, const struct rpc_resume *r)
{
    struct mesh *m = w->mesh;
    struct peer *p = w->peer;
    const struct skew now = r->time_ms ? skew_of(r->time_ms, m->wall_ms, m->now_ms - w->opened_ms) : w->skew;
    const bool is_known = p->skew_ms && p->epoch == w->peer_epoch;
    p->skew = is_known ? skew_best(p->skew, m->now_ms - p->skew_ms, now) : now;
    p->skew_ms = m->now_ms;
    p->machine_ahead_ms = r->machine_ahead_ms;
    mesh_stamp_see(m, r->stamp);
}

/* ---- clocks that are set ---- */

static void clock_tell(struct mesh *m, struct peer *p)
{
    const uint64_t ahead_ms = (uint64_t)own_time_machine_ahead(m->node);
    uint8_t body[CLOCK_PING_N] = {0};
    if (!p->wire || !peer_tells_clock(p) || p->wire->clock_told_ms == ahead_ms)
        return;
    p->wire->clock_told_ms = ahead_ms;
    be64_put(body, ahead_ms);
    link_push_control(&p->link, RPC_PING, bytes_of(body, sizeof body));
    peer_mark_dirty(m, p);
}

void mesh_clocks_on_ping(struct peer *p, struct bytes body)
{
    if (body.n == CLOCK_PING_N)
        p->machine_ahead_ms = be64_get(body.p);
}

/* ---- the vote ---- */

static bool peer_clock_is_known(const struct peer *p)
{
    return p->skew_ms && p->skew.doubt_ms < DATE_TOLERANCE_MS / 4;
}

static int64_t peer_clock_ms(const struct peer *p)
{
    return difference_of(p->skew.ahead_ms + p->machine_ahead_ms);
}

/* Of an earlier release only the own time is known, which is not its clock if that was ever set. So it may
 * uphold the date against this machine's clock, but never pulls the date away from that. */
static bool peer_has_vote(const struct peer *p, int64_t machine_ms, int64_t date_ms)
{
    return peer_clock_is_known(p) && (peer_tells_clock(p) || date_distance(peer_clock_ms(p), date_ms) <
                                                                 date_distance(machine_ms, date_ms));
}

void mesh_clocks_tick(struct mesh *m)
{
    const int64_t date_ms = own_time_ahead(m->node);
    int64_t clocks_ms[PEERS_MAX + 1] = {own_time_machine_ahead(m->node)};
    struct time_correction correction;
    uint32_t n = 1;
    bool has_members = false;
    for (uint32_t i = 0; i < m->peers_end; i++) {
        struct peer *p = m->peers[i];
        if (!p)
            continue;
        has_members = true;
        clock_tell(m, p);
        if (peer_has_vote(p, clocks_ms[0], date_ms))
            clocks_ms[n++] = peer_clock_ms(p);
    }
    struct date_vote vote = date_elect(clocks_ms, n, date_ms);
    date_correction(m->node, &correction);
    vote.awaits_members = has_members && !m->had_contact;
    /* Until a member answers, the stored date stands for the cluster's. */
    if (vote.awaits_members && !correction.doubt_ms && m->now_ms < m->start_ms + DATE_WAIT_MS &&
        !dates_agree(vote.ahead_ms, date_ms))
        vote.ahead_ms = date_ms;
    vote.is_final = vote.has_majority && m->has_settled_peer;
    m->is_date_agreed = vote.has_majority;
    date_decide(m->node, m->now_ms, vote);
    own_time_follow(m);
}

int64_t mesh_date_ahead_ms(const struct mesh *m)
{
    return own_time_ahead(m->node) - (int64_t)own_time_back(m->node);
}

int64_t mesh_clock_error_ms(const struct mesh *m, const struct peer *p)
{
    return p->wire && peer_tells_clock(p) && peer_clock_is_known(p)
               ? peer_clock_ms(p) - own_time_ahead(m->node)
               : 0;
}
