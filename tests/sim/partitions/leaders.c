/* SPDX-License-Identifier: Apache-2.0 */
/* The model of the replicated store. A partition has committed rows, which no fault of a node touches, and at
 * most one leadership that can commit. Deposed leaders run on until they hear of it. */
#include "node/core/partition/dispatch.h"
#include "node/core/partition/partition.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"
#include "tests/sim/partitions/sim.h"

#include <stdlib.h>

enum { LEADS_MAX = PARTITIONS * SIM_NODES_MAX, SILENCE_MS = 900, DEPOSED_MS_MAX = 3000 };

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

static struct {
    struct store *committed[PARTITIONS];
    uint64_t election_ms[PARTITIONS];
    uint64_t epoch;
    struct lead leads[LEADS_MAX];
} model;

static struct shard *shard_of(const struct lead *l)
{
    const struct world_node *n = &run.world->nodes[l->node];
    return node_shard(n->node, l->lead.partition % n->shards);
}

static bool is_running(uint32_t node)
{
    const struct world_node *n = &run.world->nodes[node];
    return n->node && run.world->now_ms >= n->stalled_until_ms;
}

static bool has_majority(uint32_t node)
{
    const struct world *w = run.world;
    uint32_t votes = 0;
    for (uint32_t i = 0; i < w->nodes_n; i++)
        votes += is_running(i) && !w->cut[node][i] && !w->cut[i][node];
    return is_running(node) && 2 * votes > w->nodes_n;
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
    struct lead *l = model.leads;
    (void)ctx;
    while (l->lead.epoch != lead->epoch)
        CHECK(++l < model.leads + LEADS_MAX);
    CHECK(!l->batch);
    l->batch = batch;
    l->commit_ms = run.world->now_ms + world_random(run.world, world_chance(run.world, 3) ? 400 : 40);
}

static void on_resign(void *ctx, const struct leadership *lead, enum err cause)
{
    (void)ctx;
    finding("partition %u cannot read its rows: %s", lead->partition, err_name(cause));
}

const struct partition_conf *leaders_init(void)
{
    static const struct replicator replicator = {NULL, on_submit, on_resign};
    static const struct partition_conf conf = {.count = PARTITIONS,
                                               .barrier_ms = 250,
                                               .claim_ms = 500,
                                               .forward_ms = 5000,
                                               .replicator = &replicator};
    memset(&model, 0, sizeof model);
    for (uint32_t i = 0; i < PARTITIONS; i++)
        model.committed[i] = store_new_mem();
    return &conf;
}

void leaders_fini(void)
{
    for (uint32_t i = 0; i < LEADS_MAX; i++)
        batch_free(&model.leads[i]);
    for (uint32_t i = 0; i < PARTITIONS; i++)
        store_close(model.committed[i]);
}

void leaders_tell_stage(void)
{
    const bool is_local = run.stage == STAGE_LOCAL;
    const struct partition_outage outage = {.is_local = is_local ? UINT64_MAX : 0, .has_no_groups = is_local};
    for (const struct world_node *n = run.world->nodes; n < run.world->nodes + run.world->nodes_n; n++)
        for (uint32_t i = 0; i < n->shards; i++)
            partitions_on_outage(node_shard(n->node, i), mem_dup(&outage, sizeof outage));
}

uint64_t leaders_rows(enum store_table table)
{
    uint64_t n = 0;
    for (uint32_t i = 0; i < PARTITIONS; i++)
        n += store_count(model.committed[i], table);
    return n;
}

/* NULL: the partition has no leader. */
static struct lead *lead_of(uint32_t partition)
{
    for (struct lead *l = model.leads; l < model.leads + LEADS_MAX; l++)
        if (l->lead.epoch && l->lead.partition == partition && !l->close_ms)
            return l;
    return NULL;
}

void leaders_depose(uint32_t partition)
{
    struct world *w = run.world;
    struct lead *l = lead_of(partition);
    if (!l)
        return;
    bool is_kept = l->batch && !l->is_committed && world_chance(w, 50);
    world_trace(w, "partition %u: node %u is DEPOSED%s", partition, l->node,
                is_kept ? ", its batch is kept" : "");
    if (is_kept)
        batch_commit(l, model.committed[partition]);
    l->close_ms = w->now_ms + (world_chance(w, 50) ? 0 : world_random(w, DEPOSED_MS_MAX));
    model.election_ms[partition] = w->now_ms + world_random(w, world_chance(w, 20) ? 1000 : 100);
}

static void lead_close(struct lead *l)
{
    const struct world_node *n = &run.world->nodes[l->node];
    if (n->node && n->starts == l->start) {
        world_trace(run.world, "partition %u: node %u closes it", l->lead.partition, l->node);
        partition_close(shard_of(l), &l->lead);
    }
    batch_free(l);
    l->lead.epoch = 0;
}

static void elect(uint32_t partition)
{
    struct world *w = run.world;
    uint32_t node = (uint32_t)world_random(w, w->nodes_n);
    if (w->now_ms < model.election_ms[partition] || !has_majority(node) || !world_is_up(w, node))
        return;
    struct lead *l = &model.leads[partition * SIM_NODES_MAX + node];
    if (l->lead.epoch)
        lead_close(l);
    *l = (struct lead){.lead = {partition, 1, ++model.epoch},
                       .node = node,
                       .start = w->nodes[node].starts,
                       .rows = store_mem_clone(model.committed[partition]),
                       .heard_ms = w->now_ms};
    world_trace(w, "partition %u: node %u LEADS", partition, node);
    run.totals.leaders++;
    partition_open(shard_of(l), &l->lead, l->rows);
}

static void lead_step(struct lead *l)
{
    struct world *w = run.world;
    const struct world_node *n = &w->nodes[l->node];
    bool is_gone = !n->node || n->starts != l->start;
    if (!is_gone && has_majority(l->node))
        l->heard_ms = w->now_ms;
    if (!l->close_ms && (is_gone || n->stop_ms || w->now_ms > l->heard_ms + SILENCE_MS))
        leaders_depose(l->lead.partition);
    if (is_gone || (l->close_ms && w->now_ms >= l->close_ms && is_running(l->node))) {
        lead_close(l);
    } else if (l->is_committed && is_running(l->node) && world_chance(w, 70)) {
        batch_commit(l, l->rows);
        batch_free(l);
        partition_on_stored(shard_of(l), &l->lead);
    } else if (l->batch && !l->is_committed && !l->close_ms && w->now_ms >= l->commit_ms &&
               has_majority(l->node)) {
        world_trace(w, "partition %u commits %u ops", l->lead.partition, l->batch->ops);
        batch_commit(l, model.committed[l->lead.partition]);
        l->is_committed = true;
    }
}

void leaders_step(void)
{
    for (struct lead *l = model.leads; l < model.leads + LEADS_MAX; l++)
        if (l->lead.epoch)
            lead_step(l);
    for (uint32_t i = 0; i < PARTITIONS; i++)
        if (!lead_of(i) && run.stage != STAGE_LOCAL)
            elect(i);
}
