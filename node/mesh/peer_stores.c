/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/peer_stores.h"

#include "node/core/session/persist.h"
#include "proto/base/mem.h"
#include "storage/walk.h"

#include <stdlib.h>

enum {
    PEER_STORES_MAX = 2 * PEERS_MAX,
    SAVE_INTERVAL_MS = 300000,
    /* Saving is a commit of which the peers hear, so idle nodes would never end if each one counted. */
    SAVE_COMMITS_MIN = 3,
    /* Two nodes that refuse each other read no BYE. That takes two disks which have lost synced commits. */
    REFUSALS_MAX = 10,
};

struct peer_store {
    struct node_id id;
    struct node_run heard; /* id 0: the row is to be deleted */
    uint64_t saved_position;
    uint64_t refused_start;
    uint32_t refusals; /* of that start */
};

struct peer_stores {
    uint64_t saved_ms;
    uint32_t n;
    struct peer_store v[PEER_STORES_MAX];
};

/* ---- rows ---- */

static void peer_store_write(struct shard *sh, void *arg)
{
    const struct peer_store *s = arg;
    uint8_t key[sizeof WITNESS_PREFIX - 1 + NODE_ID_N], value[NODE_RUN_BYTES];
    bytes_put(bytes_put(key, bytes_str(WITNESS_PREFIX)), node_id_bytes(&s->id));
    if (s->heard.id)
        persist_put(sh, STORE_META, bytes_of(key, sizeof key), node_run_put(value, &s->heard));
    else
        persist_del(sh, STORE_META, bytes_of(key, sizeof key));
    persist_hurry(sh);
    free(arg);
}

static void peer_store_save(struct mesh *m, struct peer_store *s)
{
    s->saved_position = s->heard.position;
    mesh_call(m, 0, peer_store_write, free, mem_dup(s, sizeof *s));
}

static void advanced_save(struct mesh *m, uint64_t distance_min)
{
    struct peer_stores *all = m->peer_stores;
    all->saved_ms = m->now_ms;
    for (struct peer_store *s = all->v; s < all->v + all->n; s++)
        if (s->heard.position - s->saved_position >= distance_min)
            peer_store_save(m, s);
}

void peer_stores_save(struct mesh *m)
{
    advanced_save(m, 1);
}

void peer_stores_tick(struct mesh *m)
{
    if (m->now_ms - m->peer_stores->saved_ms >= SAVE_INTERVAL_MS)
        advanced_save(m, (uint64_t)SAVE_COMMITS_MIN << STORE_POSITION_SHIFT);
}

void peer_stores_init(struct mesh *m)
{
    struct peer_stores *all = m->peer_stores = mem_zalloc(sizeof *all);
    struct store_walk w = {.table = STORE_META, .prefix = bytes_str(WITNESS_PREFIX)};
    all->saved_ms = m->now_ms;
    if (store_look_begin(&w.reader, node_conf(m->node)->store) != OK)
        return;
    while (all->n < PEER_STORES_MAX && store_walk_next(&w)) {
        struct peer_store *s = &all->v[all->n];
        all->n += node_run_read(&s->heard, w.value) &&
                  node_id_read(&s->id, bytes_of(w.key.p + w.prefix.n, w.key.n - w.prefix.n));
        s->saved_position = s->heard.position;
    }
    store_look_end(w.reader);
}

void peer_stores_fini(struct mesh *m)
{
    free(m->peer_stores);
}

/* ---- hearing and judging ---- */

static struct peer_store *peer_store_find(struct peer_stores *all, const struct node_id *id)
{
    for (struct peer_store *s = all->v; s < all->v + all->n; s++)
        if (node_id_eq(&s->id, id))
            return s;
    return NULL;
}

/* A full table gives up the forgotten member with the oldest run. */
static struct peer_store *peer_store_add(struct mesh *m)
{
    struct peer_stores *all = m->peer_stores;
    struct peer_store *oldest = NULL;
    if (all->n < PEER_STORES_MAX)
        return &all->v[all->n++];
    for (struct peer_store *s = all->v; s < all->v + all->n; s++)
        if (!peer_find(m, &s->id) && (!oldest || s->heard.clock_ms < oldest->heard.clock_ms))
            oldest = s;
    CHECK(oldest != NULL);
    oldest->heard.id = 0;
    peer_store_save(m, oldest);
    return oldest;
}

void peer_stores_hear(struct mesh *m, const struct peer *p, struct bytes body)
{
    struct node_run run;
    if (!node_run_read(&run, body) || !run.id)
        return;
    struct peer_store *s = peer_store_find(m->peer_stores, &p->id);
    if (s && s->heard.id == run.id) {
        s->heard = run;
        return;
    }
    s = s ? s : peer_store_add(m);
    *s = (struct peer_store){.id = p->id, .heard = run};
    peer_store_save(m, s);
}

const struct node_run *peer_stores_judge(struct mesh *m, const struct rpc_hello *h)
{
    struct peer_store *s = peer_store_find(m->peer_stores, &h->node_id);
    struct node_runs runs;
    if (!s || !node_runs_read(&runs, h->runs) || !node_runs_lack(&runs, &s->heard))
        return NULL;
    s->refusals = s->refused_start == h->start ? s->refusals + 1 : 1;
    s->refused_start = h->start;
    return s->refusals <= REFUSALS_MAX ? &s->heard : NULL;
}
