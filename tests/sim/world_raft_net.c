/* SPDX-License-Identifier: Apache-2.0 */
/* Raft's own links: connections that keep their order, stand still where the way is cut, and end when they
 * have been silent for long. */
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "tests/sim/world_raft.h"

#include <stdlib.h>

enum { SILENCE_MS = 5000 }; /* as in cluster/raft/io/links.c */

struct raft_packet {
    struct list link;
    enum { RAFT_FRAME, RAFT_LINK_UP, RAFT_LINK_DOWN } kind;
    uint32_t connection;
    uint64_t due_ms;
    uint32_t n;
    uint8_t bytes[];
};

static struct raft_connection *connection_of(const struct world *w, uint32_t a, uint32_t b)
{
    return a < b ? &w->raft->connections[a][b] : &w->raft->connections[b][a];
}

static uint32_t node_of(const struct world *w, uint64_t member)
{
    uint32_t i = 0;
    while (w->nodes[i].member != member)
        CHECK(++i < w->nodes_n);
    return i;
}

static bool is_blocked(const struct world *w, uint32_t from, uint32_t to)
{
    return w->cut[from][to] || w->cut[to][from] || w->now_ms < w->raft->nodes[to].links[from].held_until_ms;
}

static uint8_t *packet_push(struct world *w, uint32_t from, uint32_t to, int kind, uint32_t n)
{
    struct raft_link *l = &w->raft->nodes[to].links[from];
    struct raft_packet *p = mem_alloc(sizeof *p + n);
    *p = (struct raft_packet){.kind = kind,
                              .connection = connection_of(w, from, to)->number,
                              .due_ms = net_due_ms(w, from, to),
                              .n = n};
    list_push(&l->inbox, &p->link);
    l->inbox_bytes += n;
    return p->bytes;
}

static void inbox_clear(struct raft_link *l)
{
    for (struct list *at; (at = list_pop(&l->inbox));)
        free(container_of(at, struct raft_packet, link));
    l->inbox_bytes = 0;
}

void raft_net_send(void *raft_node, uint64_t member, struct bytes head, struct bytes body)
{
    const struct raft_node *r = raft_node;
    struct world *w = r->node->world;
    const uint32_t from = r->node->number, to = node_of(w, member);
    if (r->links[to].connection && r->links[to].connection == connection_of(w, from, to)->number)
        bytes_put(bytes_put(packet_push(w, from, to, RAFT_FRAME, head.n + body.n), head), body);
}

size_t raft_net_backlog(void *raft_node, uint64_t member)
{
    const struct world_node *n = ((struct raft_node *)raft_node)->node;
    return n->world->raft->nodes[node_of(n->world, member)].links[n->number].inbox_bytes;
}

void raft_net_deliver(struct raft_node *r)
{
    const struct world *w = r->node->world;
    for (uint32_t from = 0; from < w->nodes_n; from++) {
        struct raft_link *l = &r->links[from];
        const uint64_t member = w->nodes[from].member;
        list_each_safe (at, &l->inbox) {
            struct raft_packet *p = container_of(at, struct raft_packet, link);
            if (p->due_ms > w->now_ms || is_blocked(w, from, r->node->number))
                break;
            list_del(at);
            l->inbox_bytes -= p->n;
            if (p->kind != RAFT_FRAME) {
                l->connection = p->kind == RAFT_LINK_UP ? p->connection : 0;
                multiraft_on_link(r->raft, member, p->kind == RAFT_LINK_UP, w->now_ms);
            } else if (r->members >> from & 1) {
                CHECK(multiraft_on_frame(r->raft, member, bytes_of(p->bytes, p->n), w->now_ms));
            }
            free(p);
        }
    }
}

void raft_net_break(struct world *w, uint32_t a, uint32_t b)
{
    const uint32_t ends[] = {a, b};
    if (a == b || !connection_of(w, a, b)->number)
        return;
    *connection_of(w, a, b) = (struct raft_connection){0};
    for (unsigned i = 0; i < 2; i++) {
        struct raft_node *r = &w->raft->nodes[ends[i]];
        if (!r->raft || world_chance(w, 50))
            inbox_clear(&r->links[ends[!i]]);
        if (r->raft)
            packet_push(w, ends[!i], ends[i], RAFT_LINK_DOWN, 0);
    }
}

void raft_net_drop(struct raft_node *r)
{
    struct world *w = r->node->world;
    for (uint32_t i = 0; i < w->nodes_n; i++) {
        raft_net_break(w, r->node->number, i);
        inbox_clear(&r->links[i]);
        r->links[i].connection = 0;
    }
}

static void connection_step(struct world *w, uint32_t a, uint32_t b)
{
    struct raft_connection *c = connection_of(w, a, b);
    const struct raft_node *x = &w->raft->nodes[a], *y = &w->raft->nodes[b];
    const bool works = x->raft && y->raft && x->members >> b & 1 && y->members >> a & 1 &&
                       !is_blocked(w, a, b) && !is_blocked(w, b, a);
    if (works || !c->silent_ms)
        c->silent_ms = works ? 0 : w->now_ms;
    if (!works && w->now_ms >= c->silent_ms + SILENCE_MS)
        raft_net_break(w, a, b);
    if (c->number || !works)
        return;
    c->number = ++w->raft->connections_made;
    packet_push(w, a, b, RAFT_LINK_UP, 0);
    packet_push(w, b, a, RAFT_LINK_UP, 0);
}

void raft_net_step(struct world *w)
{
    for (uint32_t a = 0; a < w->nodes_n; a++)
        for (uint32_t b = a + 1; b < w->nodes_n; b++)
            connection_step(w, a, b);
}

void world_hold_raft(struct world *w, uint32_t node, uint32_t ms)
{
    world_trace(w, "the Raft links of node %u STAND STILL for %u ms", node, ms);
    for (uint32_t i = 0; i < w->nodes_n; i++)
        w->raft->nodes[node].links[i].held_until_ms = w->raft->nodes[i].links[node].held_until_ms =
            w->now_ms + ms;
}
