/* SPDX-License-Identifier: Apache-2.0 */
/* The model of the replicated store. A partition has committed rows, which no fault of a node touches, and at
 * most one leadership that can commit. Deposed leaders run on until they hear of it. */
#include "node/core/partition/dispatch.h"
#include "node/core/partition/partition.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"
#include "proto/record/record.h"
#include "storage/walk.h"
#include "tests/sim/world_i.h"

#include <stdlib.h>

enum { LEADS_MAX = WORLD_PARTITIONS * SIM_NODES_MAX, SILENCE_MS = 900, DEPOSED_MS_MAX = 3000 };

struct lead {
    struct leadership lead; /* epoch 0: the place is free */
    uint32_t node;
    uint64_t start;            /* of that node */
    struct store *rows;        /* the partition's, which closes it */
    struct store_batch *batch; /* under way */
    uint64_t commit_ms;
    uint64_t close_ms; /* deposed: it hears so then; 0: it leads */
    uint64_t heard_ms;
    bool is_committed; /* its batch, and it has not heard so yet */
};

struct leaders {
    struct replicator replicator;
    struct store *committed[WORLD_PARTITIONS];
    uint64_t election_ms[WORLD_PARTITIONS];
    uint64_t epoch;
    struct lead leads[LEADS_MAX];
};

static struct shard *shard_of(const struct world *w, const struct lead *l)
{
    const struct world_node *n = &w->nodes[l->node];
    return node_shard(n->node, l->lead.partition % n->shards);
}

static bool is_running(const struct world *w, uint32_t node)
{
    const struct world_node *n = &w->nodes[node];
    return n->node && w->now_ms >= n->stalled_until_ms;
}

static bool has_majority(const struct world *w, uint32_t node)
{
    uint32_t votes = 0;
    for (uint32_t i = 0; i < w->nodes_n; i++)
        votes += is_running(w, i) && !w->cut[node][i] && !w->cut[i][node];
    return is_running(w, node) && 2 * votes > w->nodes_n;
}

static void batch_free(struct lead *l)
{
    if (l->batch)
        store_batch_fini(l->batch);
    free(l->batch);
    l->batch = NULL;
    l->is_committed = false;
}

static void batch_commit(const struct lead *l, struct store *store)
{
    const struct store_batch *b = l->batch;
    CHECK(store_commit(store, &b, 1) == OK);
}

static void on_submit(void *ctx, const struct leadership *lead, struct store_batch *batch)
{
    struct world *w = ctx;
    struct lead *l = w->leaders->leads;
    while (l->lead.epoch != lead->epoch)
        CHECK(++l < w->leaders->leads + LEADS_MAX);
    CHECK(!l->batch);
    l->batch = batch;
    l->commit_ms = w->now_ms + world_random(w, world_chance(w, 3) ? 400 : 40);
}

static void on_resign(void *ctx, const struct leadership *lead, enum err cause)
{
    (void)ctx, (void)lead, (void)cause;
    CHECK(!"a partition cannot read its rows");
}

void leaders_init(struct world *w)
{
    struct leaders *all = w->leaders = mem_zalloc(sizeof *all);
    all->replicator = (struct replicator){w, on_submit, on_resign};
    w->partitions = (struct partition_conf){.count = WORLD_PARTITIONS,
                                            .barrier_ms = 250,
                                            .claim_ms = 500,
                                            .forward_ms = 5000,
                                            .gather_ms = 20,
                                            .takeover_ms = 20000,
                                            .replicator = &all->replicator};
    for (uint32_t i = 0; i < WORLD_PARTITIONS; i++)
        all->committed[i] = store_new_mem();
}

void leaders_fini(struct world *w)
{
    for (uint32_t i = 0; i < LEADS_MAX; i++)
        batch_free(&w->leaders->leads[i]);
    for (uint32_t i = 0; i < WORLD_PARTITIONS; i++)
        store_close(w->leaders->committed[i]);
    free(w->leaders);
}

void leaders_tell_outage(const struct world_node *n)
{
    const bool is_local = n->world->is_unfounded;
    const struct partition_outage outage = {.is_local = is_local ? UINT64_MAX : 0, .has_no_groups = is_local};
    for (uint32_t i = 0; n->node && i < n->shards; i++)
        partitions_on_outage(node_shard(n->node, i), mem_dup(&outage, sizeof outage));
}

void world_set_founded(struct world *w, bool is_founded)
{
    w->is_unfounded = !is_founded;
    for (uint32_t i = 0; i < w->nodes_n; i++)
        leaders_tell_outage(&w->nodes[i]);
}

uint64_t world_elections(const struct world *w)
{
    return w->leaders ? w->leaders->epoch : 0;
}

bool world_has_stored(const struct world *w, const char *client_id)
{
    bool is_there = false;
    for (uint32_t i = 0; w->leaders && i < WORLD_PARTITIONS; i++) {
        struct store_walk all = {.table = STORE_SESSIONS};
        struct record_session r;
        CHECK(store_look_begin(&all.reader, w->leaders->committed[i]) == OK);
        while (store_walk_next(&all) && record_session_read(&r, all.value)) {
            is_there |= bytes_eq(r.client_id, bytes_str(client_id));
            record_session_fini(&r);
        }
        store_look_end(all.reader);
    }
    return is_there;
}

bool leaders_are_busy(const struct world *w)
{
    for (const struct lead *l = w->leaders->leads; l < w->leaders->leads + LEADS_MAX; l++)
        if (l->batch || (l->lead.epoch && l->close_ms))
            return true;
    return world_rows(w, STORE_HANDOFF) != 0;
}

bool leaders_are_known(const struct world *w)
{
    for (const struct world_node *n = w->nodes; n < w->nodes + w->nodes_n; n++)
        if (!n->node || (!w->is_unfounded && n->node->peers.partitions_unknown))
            return false;
    return true;
}

uint64_t world_rows(const struct world *w, enum store_table table)
{
    uint64_t n = 0;
    for (uint32_t i = 0; i < WORLD_PARTITIONS; i++)
        n += store_count(w->leaders->committed[i], table);
    return n;
}

uint64_t world_queued(const struct world *w)
{
    uint64_t count = 0;
    for (const struct world_node *n = w->nodes; n < w->nodes + w->nodes_n; n++) {
        for (uint32_t i = 0; n->node && i < n->node->conf.shards; i++) {
            const struct session *s;
            for (uint32_t at = 0; (s = ptrtab_next(&n->node->shards[i]->sessions, &at));)
                count += s->q && (s->conn || s->is_backlog) ? s->q->queued : 0;
        }
    }
    return count;
}

/* NULL: the partition has no leader. */
static struct lead *lead_of(const struct world *w, uint32_t partition)
{
    for (struct lead *l = w->leaders->leads; l < w->leaders->leads + LEADS_MAX; l++)
        if (l->lead.epoch && l->lead.partition == partition && !l->close_ms)
            return l;
    return NULL;
}

void world_depose(struct world *w, uint32_t partition)
{
    struct lead *l = lead_of(w, partition);
    if (!l)
        return;
    bool is_kept = l->batch && !l->is_committed && world_chance(w, 50);
    world_trace(w, "partition %u: node %u is DEPOSED%s", partition, l->node,
                is_kept ? ", its batch is kept" : "");
    if (is_kept)
        batch_commit(l, w->leaders->committed[partition]);
    l->close_ms = w->now_ms + (world_chance(w, 50) ? 0 : world_random(w, DEPOSED_MS_MAX));
    w->leaders->election_ms[partition] = w->now_ms + world_random(w, world_chance(w, 20) ? 1000 : 100);
}

static void lead_close(struct world *w, struct lead *l)
{
    const struct world_node *n = &w->nodes[l->node];
    if (n->node && n->starts == l->start) {
        world_trace(w, "partition %u: node %u closes it", l->lead.partition, l->node);
        partition_close(shard_of(w, l), &l->lead);
    }
    batch_free(l);
    l->lead.epoch = 0;
}

static void elect(struct world *w, uint32_t partition)
{
    uint32_t node = (uint32_t)world_random(w, w->nodes_n);
    if (w->now_ms < w->leaders->election_ms[partition] || !has_majority(w, node) || !world_is_up(w, node))
        return;
    struct lead *l = &w->leaders->leads[partition * SIM_NODES_MAX + node];
    if (l->lead.epoch)
        lead_close(w, l);
    *l = (struct lead){.lead = {partition, 1, ++w->leaders->epoch},
                       .node = node,
                       .start = w->nodes[node].starts,
                       .rows = store_mem_clone(w->leaders->committed[partition]),
                       .heard_ms = w->now_ms};
    world_trace(w, "partition %u: node %u LEADS", partition, node);
    partition_open(shard_of(w, l), &l->lead, l->rows);
}

static void lead_step(struct world *w, struct lead *l)
{
    const struct world_node *n = &w->nodes[l->node];
    bool is_gone = !n->node || n->starts != l->start;
    if (!is_gone && has_majority(w, l->node))
        l->heard_ms = w->now_ms;
    if (!l->close_ms && (is_gone || n->stop_ms || w->now_ms > l->heard_ms + SILENCE_MS))
        world_depose(w, l->lead.partition);
    if (is_gone || (l->close_ms && w->now_ms >= l->close_ms && is_running(w, l->node))) {
        lead_close(w, l);
    } else if (l->is_committed && is_running(w, l->node) && world_chance(w, 70)) {
        batch_commit(l, l->rows);
        batch_free(l);
        partition_on_stored(shard_of(w, l), &l->lead);
    } else if (l->batch && !l->is_committed && !l->close_ms && w->now_ms >= l->commit_ms &&
               has_majority(w, l->node)) {
        world_trace(w, "partition %u commits %u ops", l->lead.partition, l->batch->ops);
        batch_commit(l, w->leaders->committed[l->lead.partition]);
        l->is_committed = true;
    }
}

void leaders_step(struct world *w)
{
    for (struct lead *l = w->leaders->leads; l < w->leaders->leads + LEADS_MAX; l++)
        if (l->lead.epoch)
            lead_step(w, l);
    for (uint32_t i = 0; i < WORLD_PARTITIONS; i++)
        if (!lead_of(w, i) && !w->is_unfounded)
            elect(w, i);
}
