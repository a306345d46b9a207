/* SPDX-License-Identifier: Apache-2.0 */
/* The health of a group, from the statuses that members have sent. */
#include "cluster/raft/group.h"
#include "cluster/raft/status.h"
#include "proto/base/check.h"

static bool is_newer(const struct copy_status *a, const struct copy_status *b)
{
    if (a->identity.id != b->identity.id)
        return group_identity_outranks(&a->identity, &b->identity);
    if (a->last_term != b->last_term)
        return a->last_term > b->last_term;
    return a->last_index > b->last_index;
}

/* The copy with the latest configuration. The last status of a silent member counts too. NULL: none. */
static const struct copy_status *newest_copy(const struct group *g)
{
    const struct copy_status *newest = NULL;
    for (const struct peer *p = g->m->peers; p < g->m->peers + g->m->peers_n; p++) {
        const struct copy_status *c = &p->status.copies[g->number];
        if ((p->has_status || p == multiraft_self(g->m)) && c->identity.id &&
            !group_has_ended(g, c->identity.id) && (!newest || is_newer(c, newest)))
            newest = c;
    }
    return newest;
}

void multiraft_health(const struct multiraft *m, uint32_t group, struct multiraft_health *out)
{
    CHECK(group < m->conf.groups);
    const struct group *g = &m->groups[group];
    const struct copy_status *newest = newest_copy(g);
    uint64_t leader_term = 0;
    *out = (struct multiraft_health){0};
    for (uint32_t i = 0; newest && i < newest->config.n; i++) {
        const struct server *s = &newest->config.servers[i];
        const struct peer *p = peer_of_server(m, s);
        const struct copy_status *c = p && (p->is_linked || p == multiraft_self(m)) ? peer_copy(g, p) : NULL;
        const bool has_copy = c && c->identity.id == newest->identity.id;
        if (s->is_voter)
            out->voters[out->voters_n++] = (struct multiraft_voter){s->member, !p, has_copy};
        if (has_copy && c->is_serving && c->term > leader_term) {
            out->leader = s->member;
            leader_term = c->term;
        }
    }
}
