/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/shard_i.h"
#include "tests/sim/world_i.h"

/* What may happen to nodes and to the ways between them. */

void world_cut(struct world *w, uint32_t a, uint32_t b)
{
    world_trace(w, "CUT %u -> %u", a, b);
    w->cut[a][b] = true;
}

bool world_has_cut(const struct world *w, uint32_t node)
{
    for (uint32_t other = 0; other < w->nodes_n; other++)
        if (w->cut[node][other] || w->cut[other][node])
            return true;
    return false;
}

void world_cut_link(struct world *w, uint32_t a, uint32_t b)
{
    world_cut(w, a, b);
    world_cut(w, b, a);
}

void world_heal_link(struct world *w, uint32_t a, uint32_t b)
{
    world_trace(w, "HEAL %u - %u", a, b);
    w->cut[a][b] = w->cut[b][a] = false;
}

void world_heal(struct world *w)
{
    world_trace(w, "HEAL");
    memset(w->cut, 0, sizeof w->cut);
}

void world_break(struct world *w, uint32_t a, uint32_t b)
{
    world_trace(w, "BREAK %u - %u", a, b);
    if (world_chance(w, w->raft_break_percent))
        raft_net_break(w, a, b);
    for (unsigned i = 0; i < w->streams_max; i++) {
        struct stream *s = w->streams[i];
        if (!s || !((s->ends[0].node == a && s->ends[1].node == b) ||
                    (s->ends[0].node == b && s->ends[1].node == a)))
            continue;
        s->is_broken = true;
        for (unsigned k = 0; k < 2; k++) /* some of what was on its way arrives, the rest is lost */
            if (s->ends[k].in.n)
                s->ends[k].in.n = world_random(w, s->ends[k].in.n + 1);
    }
}

void world_network(struct world *w, unsigned loss_percent, uint32_t delay_ms)
{
    w->loss_percent = loss_percent;
    w->delay_ms = delay_ms;
}

void world_lose(struct world *w, unsigned percent)
{
    w->loss_percent = w->resend_percent = percent;
}

void world_stall(struct world *w, uint32_t node, uint32_t ms)
{
    world_trace(w, "node %u STALLS for %u ms", node, ms);
    w->nodes[node].stalled_until_ms = w->now_ms + ms;
}

void world_clock_jump(struct world *w, uint32_t node, int64_t ms)
{
    world_trace(w, "node %u CLOCK %lld ms", node, (long long)ms);
    w->nodes[node].clock_ms += ms;
    w->nodes[node].machine_starts += !world_is_up(w, node);
}

void world_disk_full(struct world *w, uint32_t node, bool is_full)
{
    if (w->nodes[node].disk_full != is_full)
        world_trace(w, "node %u DISK %s", node, is_full ? "FULL" : "HAS ROOM");
    w->nodes[node].disk_full = is_full;
}

void world_disk_hang(struct world *w, uint32_t node, uint32_t ms)
{
    world_trace(w, "node %u DISK HANGS for %u ms", node, ms);
    w->nodes[node].disk_hangs_until_ms = w->now_ms + ms;
}

void world_stop(struct world *w, uint32_t node)
{
    struct world_node *n = &w->nodes[node];
    world_trace(w, "node %u STOPS", node);
    n->stop_ms = w->now_ms + STOP_MS;
    if (n->mesh) {
        replicas_stop(n);
        mesh_leave(n->mesh);
    }
    for (uint32_t i = 0; i < n->shards; i++)
        shard_shutdown(node_shard(n->node, i));
}

static bool has_stopped(const struct world_node *n)
{
    if (!n->node || !n->stop_ms || n->world->now_ms < n->stalled_until_ms)
        return false;
    if (n->world->now_ms >= n->stop_ms + STOP_MS)
        return true;
    return n->world->now_ms >= n->stop_ms && !world_node_is_busy(n);
}

void faults_turn(struct world *w)
{
    for (uint32_t i = 0; i < w->nodes_n; i++) {
        if (has_stopped(&w->nodes[i]))
            world_down(w, i);
    }
}
