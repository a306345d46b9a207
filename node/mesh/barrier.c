/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/mesh_i.h"

#include "node/core/session/pending.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* What waits until every reachable peer has something. SUBACKs wait for our routes, at most for barrier_ms:
 * what is subscribed is seen. */

enum {
    MUST_WAIT_MS = 250,
    FENCE_MS = 80, /* less than a claim waits before it asks all nodes */
};

struct barrier {
    struct list link;
    struct pending *pending;
    uint64_t seq;
    uint64_t until_ms;
    uint32_t shard;
};

uint64_t barrier_acked(const struct mesh *m)
{
    uint64_t least = UINT64_MAX;
    for (uint32_t i = 0; i < m->peers_end; i++) {
        const struct peer *p = m->peers[i];
        if (peer_is_reachable(p) && p->feed.acked < least)
            least = p->feed.acked;
    }
    return least;
}

static void release(struct mesh *m, uint32_t shard, struct pending *p)
{
    mesh_mail(m, shard, &(struct mail){.kind = MAIL_RESOLVED, .pending = p, .u.code = RC_SUCCESS});
}

void barrier_add(struct mesh *m, uint32_t shard, struct pending *p, uint32_t must)
{
    routes_sync_journal(m); /* what the subscription changed is in it */
    uint64_t seq = routelog_seq(m->routelog);
    uint32_t wait_ms = m->conf.barrier_ms ? m->conf.barrier_ms : must ? MUST_WAIT_MS : 0;
    if (!wait_ms || barrier_acked(m) >= seq) {
        release(m, shard, p);
        return;
    }
    MESH_COUNT(m, BARRIER_WAITS);
    struct barrier *b = mem_alloc(sizeof *b);
    *b = (struct barrier){.pending = p, .seq = seq, .shard = shard, .until_ms = m->now_ms + wait_ms};
    list_push(&m->barriers, &b->link);
}

/* ---- what was sent ---------------------------------------------------------------------------------- */

/* A client whose connection has ended here is let go to another node when the peers have what was sent to
 * them before: what comes from there is worked off behind it. */
struct fence {
    struct list link;
    struct release *release;
    uint64_t until_ms;
    uint64_t open;            /* peers that have not confirmed it, a bit each */
    uint64_t next[PEERS_MAX]; /* they have it when they have all frames below */
    uint32_t life[PEERS_MAX]; /* of the conversation */
};

static bool fence_is_passed(const struct mesh *m, struct fence *f)
{
    for (uint64_t left = f->open; left; left &= left - 1) {
        const uint32_t i = (uint32_t)__builtin_ctzll(left);
        const struct peer *p = m->peers[i];
        if (!peer_is_reachable(p) || p->life != f->life[i] || p->link.tx_acked >= f->next[i])
            f->open &= ~(1ull << i);
    }
    return !f->open || m->now_ms >= f->until_ms;
}

void fence_add(struct mesh *m, struct release *r)
{
    struct fence *f = mem_alloc(sizeof *f);
    f->release = r;
    f->until_ms = m->now_ms + FENCE_MS;
    f->open = 0;
    for (uint32_t i = 0; i < m->peers_end; i++) {
        const struct peer *p = m->peers[i];
        if (!peer_is_reachable(p))
            continue;
        f->open |= 1ull << i;
        f->next[i] = p->link.tx_next;
        f->life[i] = p->life;
    }
    list_push(&m->fences, &f->link);
    fences_step(m);
}

void fences_step(struct mesh *m)
{
    list_each_safe (l, &m->fences) {
        struct fence *f = container_of(l, struct fence, link);
        if (!fence_is_passed(m, f))
            continue;
        releases_answer(m, f->release);
        list_del(&f->link);
        free(f);
    }
}

void fences_fini(struct mesh *m)
{
    struct list *l;
    while ((l = list_pop(&m->fences))) {
        struct fence *f = container_of(l, struct fence, link);
        free(f->release);
        free(f);
    }
}

/* ---- routes ------------------------------------------------------------------------------------------ */

void barriers_step(struct mesh *m)
{
    uint64_t acked = barrier_acked(m);
    __atomic_store_n(&m->view->routes_acked, acked, __ATOMIC_RELEASE);
    /* In the order of their numbers and of their deadlines. */
    while (!list_is_empty(&m->barriers)) {
        struct barrier *b = container_of(m->barriers.next, struct barrier, link);
        if (b->seq > acked && m->now_ms < b->until_ms)
            return;
        if (b->seq > acked)
            MESH_COUNT(m, BARRIER_TIMEOUTS);
        release(m, b->shard, b->pending);
        list_del(&b->link);
        free(b);
    }
}

void barriers_fini(struct mesh *m)
{
    list_each_safe (l, &m->barriers) {
        struct barrier *b = container_of(l, struct barrier, link);
        pending_drop(b->pending);
        free(b);
    }
}
