/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/tunnel/edge_set.h"

#include "node/core/partition/handover.h"
#include "node/core/partition/slices.h"
#include "node/core/partition/tunnel/edge.h"
#include "node/core/partition/tunnel/edge_cache.h"
#include "node/core/partition/tunnel/edge_spool.h"

enum { WINDOWS_A_SLICE = 8 /* a leader takes the windows of several shards in one turn */ };

void edges_init(struct shard *sh)
{
    list_init(&sh->partitions->edges_waiting);
    endpoints_init(&sh->partitions->cached);
    list_init(&sh->partitions->cached_in_use);
    for (uint32_t i = 0; i < PARTITIONS_MAX; i++) {
        struct edge_set *set = &sh->partitions->edge_sets[i];
        list_init(&set->visited);
        list_init(&set->unvisited);
        list_init(&set->queue);
    }
}

void edges_fini(struct shard *sh)
{
    for (uint32_t i = 0; i < PARTITIONS_MAX; i++) {
        struct edge_set *set = &sh->partitions->edge_sets[i];
        list_splice(&set->unvisited, &set->visited);
        list_each_safe (l, &set->unvisited)
            edge_free(container_of(l, struct edge, set_link));
    }
    edge_spool_fini(sh);
    edge_cache_clear(sh, LINKS);
    endpoints_fini(&sh->partitions->cached);
}

/* ---- the queue ---- */

static void deadline_note(const struct edge *e)
{
    struct edge_set *set = edge_set_of(e);
    if (e->deadline_ms && !edge_is_urgent(e) && (!set->deadline_ms || e->deadline_ms < set->deadline_ms))
        set->deadline_ms = e->deadline_ms;
}

void edge_wait(struct edge *e)
{
    list_del(&e->wait_link);
    list_push(edge_is_urgent(e) ? &e->shard->partitions->edges_waiting : &edge_set_of(e)->queue,
              &e->wait_link);
    deadline_note(e);
}

void edge_hurry(struct edge *e)
{
    if (!edge_is_urgent(e))
        return;
    edge_wait(e);
    edge_try(e);
}

static void window_fill(struct shard *sh, uint32_t partition)
{
    struct edge_set *set = &sh->partitions->edge_sets[partition];
    const bool has_leader = leader_link(sh, partition) != LINKS;
    while (has_leader && !list_is_empty(&set->queue) && set->reopening * WINDOWS_A_SLICE < slice_size(sh)) {
        struct edge *e = container_of(list_pop(&set->queue), struct edge, wait_link);
        e->is_reopening = true;
        set->reopening++;
        edge_try(e);
    }
    if (!set->owes_note || !list_is_empty(&set->unvisited) || (has_leader && !list_is_empty(&set->queue)))
        return;
    set->owes_note = false;
    handover_note(sh, partition);
}

void edge_window_leave(struct edge *e)
{
    edge_set_of(e)->reopening -= e->is_reopening;
    e->is_reopening = false;
}

void edge_on_reopened(struct edge *e)
{
    struct edge_set *set = edge_set_of(e);
    if (!list_is_empty(&set->queue))
        set->patience_ms = e->shard->now_ms + TUNNEL_GRACE_MS;
    edge_window_leave(e);
    window_fill(e->shard, e->partition);
}

void edges_note(struct shard *sh, uint32_t partition)
{
    sh->partitions->edge_sets[partition].owes_note = true;
    window_fill(sh, partition);
}

/* fn may move or end any edge. */
static void urgent_each(struct shard *sh, void (*fn)(struct edge *e))
{
    struct list due;
    list_init(&due);
    list_splice(&due, &sh->partitions->edges_waiting);
    for (struct list *l; (l = list_pop(&due));) {
        list_push(&sh->partitions->edges_waiting, l);
        fn(container_of(l, struct edge, wait_link));
    }
}

void edges_try(struct shard *sh)
{
    urgent_each(sh, edge_try);
    for (uint32_t i = 0; i < sh->node->conf.partitions.count; i++)
        window_fill(sh, i);
}

/* ---- the sweep ---- */

static void sweep_continue(struct shard *sh, uint32_t partition, int32_t *work)
{
    struct edge_set *set = &sh->partitions->edge_sets[partition];
    for (struct list *l; *work > 0 && (l = list_pop(&set->unvisited)); --*work) {
        struct edge *e = container_of(l, struct edge, set_link);
        list_push(&set->visited, l);
        edge_drop_stale(e);
        edge_pace(e);
        deadline_note(e);
        if (set->checks_deadlines && !edge_is_urgent(e))
            edge_tick(e);
    }
    if (!list_is_empty(&set->unvisited))
        slice_request(sh, partition);
}

static void sweep_begin(struct shard *sh, uint32_t partition, bool checks_deadlines, int32_t *work)
{
    struct edge_set *set = &sh->partitions->edge_sets[partition];
    list_splice(&set->unvisited, &set->visited);
    set->checks_deadlines = checks_deadlines;
    set->deadline_ms = 0;
    sweep_continue(sh, partition, work);
}

void edges_step(struct shard *sh, uint32_t partition)
{
    sweep_continue(sh, partition, &(int32_t){slice_size(sh)});
    window_fill(sh, partition);
}

void edges_on_notice(struct shard *sh, uint32_t partition)
{
    sweep_begin(sh, partition, false, &(int32_t){slice_size(sh)});
}

void edges_on_leader(struct shard *sh, uint32_t partition)
{
    struct edge_set *set = &sh->partitions->edge_sets[partition];
    set->leader_changes++;
    set->owes_note = false;
    sweep_begin(sh, partition, false, &(int32_t){slice_size(sh)});
    edges_try(sh);
}

void edges_on_break(struct shard *sh)
{
    int32_t work = slice_size(sh);
    for (uint32_t i = 0; i < sh->node->conf.partitions.count; i++)
        sweep_begin(sh, i, false, &work);
}

void edges_tick(struct shard *sh)
{
    int32_t work = slice_size(sh);
    urgent_each(sh, edge_tick);
    edge_spool_tick(sh);
    edge_cache_report(sh, UINT32_MAX);
    for (uint32_t i = 0; i < sh->node->conf.partitions.count; i++) {
        const struct edge_set *set = &sh->partitions->edge_sets[i];
        if (set->deadline_ms && sh->now_ms >= set->deadline_ms && sh->now_ms >= set->patience_ms &&
            list_is_empty(&set->unvisited))
            sweep_begin(sh, i, true, &work);
    }
    edges_try(sh);
}
