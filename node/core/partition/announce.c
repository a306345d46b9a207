/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/announce.h"

#include <stdlib.h>

#include "node/core/partition/clock.h"
#include "node/core/partition/slices.h"
#include "node/core/session/pending.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"

enum { ROUTE_PAGE_BYTES = 256 << 10, ROUTE_PAGES_A_SLICE = 4 };

/* A node's progress in getting the routes. From HAS_DIGEST on, it gets the changes of each announcement. */
enum follower_state {
    WANTS_SNAPSHOT,
    SNAPSHOT_IS_SEALED,
    DIGEST_IS_SEALED,
    HAS_DIGEST, /* it may fetch pages */
    WANTS_END,
    END_IS_SEALED,
    HAS_SNAPSHOT,
};

struct route_barrier {
    struct list link;
    struct pending *pending;
    uint64_t number;   /* of the announcement that it waits for */
    uint64_t until_ms; /* 0: that is not committed yet */
};

void announcer_init(struct partition *p)
{
    p->announcer = (struct announcer){.is_wanted = true};
    list_init(&p->announcer.barriers);
}

static void buffers_fini(struct announcer *a)
{
    buffer_fini(&a->changes);
    buffer_fini(&a->snapshot);
    buffer_fini(&a->with_digest);
}

void announcer_fini(struct partition *p)
{
    list_each_safe (l, &p->announcer.barriers) {
        struct route_barrier *b = container_of(l, struct route_barrier, link);
        pending_drop(b->pending);
        free(b);
    }
    buffers_fini(&p->announcer);
}

static bool is_linked(const struct partition *p, uint32_t peer)
{
    return p->shard->partitions->links[peer].state == PEER_LINK_UP;
}

/* ---- barriers ---- */

/* Returns true if this node and all linked nodes have the announcement. */
static bool is_confirmed(const struct partition *p, uint64_t number)
{
    for (uint32_t peer = 0; peer < LINKS; peer++)
        if ((peer == LINK_SELF || is_linked(p, peer)) && p->announcer.of[peer].acked < number)
            return false;
    return true;
}

static void barriers_release(struct partition *p)
{
    struct announcer *a = &p->announcer;
    const uint32_t wait_ms = p->shard->node->conf.partitions.barrier_ms;
    list_each_safe (l, &a->barriers) {
        struct route_barrier *b = container_of(l, struct route_barrier, link);
        if (b->number > a->stored)
            return;
        if (!b->until_ms)
            b->until_ms = p->shard->now_ms + wait_ms;
        if (!is_confirmed(p, b->number)) {
            if (p->shard->now_ms < b->until_ms || a->of[LINK_SELF].acked < b->number)
                continue;
            if (wait_ms && b->number > a->timed_out) {
                a->timed_out = b->number;
                COUNT(p->shard, SUBSCRIBE_TIMEOUTS);
            }
        }
        list_del(&b->link);
        pending_release(p->shard, b->pending, RC_SUCCESS);
        free(b);
    }
}

/* The next batch has an announcement in any case, so the barrier is released outside of the caller. */
void announcer_await(struct partition *p, struct pending *pending)
{
    struct route_barrier *b = mem_alloc(sizeof *b);
    *b = (struct route_barrier){.pending = pending, .number = p->announcer.sealed + 1};
    list_push(&p->announcer.barriers, &b->link);
}

/* A new leader and a node without the routes set is_wanted, and then `changed` passes all earlier answers. */
bool announcer_is_settled(const struct partition *p)
{
    const struct announcer *a = &p->announcer;
    return !a->is_wanted && !routes_journal_pending(p->routes) && is_confirmed(p, a->changed);
}

void announcer_tick(struct partition *p)
{
    barriers_release(p);
}

void announcer_on_ack(struct partition *p, const struct shard_message *m)
{
    p->announcer.of[m->peer].acked = m->routes_ack.announcement;
    barriers_release(p);
}

/* ---- announcements ---- */

static void route_put(struct buffer *b, const struct route_change *c)
{
    uint8_t *at = buffer_add(b, 1 + 4 + 2 + 2 + (size_t)c->filter.n + c->group.n);
    *at++ = c->is_gone;
    at = bytes_put(be16_put(be32_put(at, c->online), (uint16_t)c->filter.n), c->filter);
    bytes_put(be16_put(at, (uint16_t)c->group.n), c->group);
}

static void on_change(void *buffer, const struct route_change *c)
{
    route_put(buffer, c);
}

static void on_route(void *buffer, const struct route *r, uint32_t online)
{
    route_put(buffer,
              &(struct route_change){.filter = route_filter(r), .group = route_group(r), .online = online});
}

bool announcer_is_due(const struct partition *p)
{
    const struct announcer *a = &p->announcer;
    struct list *last = a->barriers.prev;
    return a->is_wanted || routes_journal_pending(p->routes) ||
           (last != &a->barriers && container_of(last, struct route_barrier, link)->number > a->sealed);
}

static void digest_seal(struct partition *p)
{
    struct announcer *a = &p->announcer;
    buffer_put(&a->with_digest, buffer_bytes(&a->changes));
    const bool is_whole =
        routes_shared_each(p->routes, (uint32_t)slice_size(p->shard), on_route, &a->with_digest);
    a->digest = is_whole ? routes_own_digest(p->routes) : 0;
}

static void snapshots_seal(struct partition *p)
{
    struct announcer *a = &p->announcer;
    const bool is_large = routes_id_max(p->routes) > (uint32_t)slice_size(p->shard);
    bool needs_snapshot = false, needs_digest = false;
    for (uint32_t peer = 0; peer < LINKS; peer++) {
        const bool takes_digest = is_large && p->shard->partitions->links[peer].features & RPC_FEATURE_SLICES;
        uint8_t *state = &a->of[peer].state;
        if (*state == WANTS_END)
            *state = END_IS_SEALED;
        else if (*state == WANTS_SNAPSHOT && is_linked(p, peer))
            *state = takes_digest ? DIGEST_IS_SEALED : SNAPSHOT_IS_SEALED;
        needs_snapshot |= *state == SNAPSHOT_IS_SEALED;
        needs_digest |= *state == DIGEST_IS_SEALED;
    }
    if (needs_snapshot)
        routes_page(p->routes, &(uint32_t){0}, UINT32_MAX, on_route, &a->snapshot);
    if (needs_digest)
        digest_seal(p);
}

bool announcer_seal(struct partition *p)
{
    struct announcer *a = &p->announcer;
    if (!announcer_is_due(p))
        return false;
    a->sealed++;
    routes_journal_each(p->routes, on_change, &a->changes);
    if (a->changes.n || a->is_wanted)
        a->changed = a->sealed;
    if (a->is_wanted)
        snapshots_seal(p);
    a->is_wanted = false;
    return true;
}

static struct endpoint follower_endpoint(const struct partition *p, uint32_t peer)
{
    return (struct endpoint){.id = p->lead.epoch, .peer = (uint8_t)peer, .to = (uint8_t)p->lead.partition};
}

static struct message_routes announcement_of(const struct partition *p, const struct buffer *routes)
{
    return (struct message_routes){.partition = p->lead.partition,
                                   .announcement = p->announcer.stored,
                                   .group_id = p->lead.group_id,
                                   .time_ms = partition_time_ms(p),
                                   .routes = buffer_bytes(routes)};
}

static void routes_send(struct partition *p, uint32_t peer, typeof(message_routes_put) *put,
                        const struct buffer *routes)
{
    const struct endpoint to = follower_endpoint(p, peer);
    const struct message_routes m = announcement_of(p, routes);
    put(endpoint_frame(p->shard, &to), to.id, &m);
}

static void announce(struct partition *p, uint32_t peer)
{
    struct announcer *a = &p->announcer;
    const struct endpoint to = follower_endpoint(p, peer);
    switch ((enum follower_state)a->of[peer].state) {
    case WANTS_SNAPSHOT:
        break;
    case SNAPSHOT_IS_SEALED:
        routes_send(p, peer, message_routes_put, &a->snapshot);
        a->of[peer].state = HAS_SNAPSHOT;
        break;
    case DIGEST_IS_SEALED:
        SEND(p->shard, &to, routes_digest, .changes = announcement_of(p, &a->with_digest),
             .digest = a->digest);
        a->of[peer].state = HAS_DIGEST;
        a->of[peer].digest_number = a->stored;
        a->of[peer].page_at = 0;
        break;
    case END_IS_SEALED:
        routes_send(p, peer, message_routes_end_put, &a->changes);
        a->of[peer].state = HAS_SNAPSHOT;
        break;
    case HAS_DIGEST:
    case WANTS_END:
    case HAS_SNAPSHOT:
        routes_send(p, peer, message_route_changes_put, &a->changes);
        break;
    }
}

void announcer_on_stored(struct partition *p)
{
    struct announcer *a = &p->announcer;
    if (a->stored == a->sealed)
        return;
    a->stored = a->sealed;
    for (uint32_t peer = 0; peer < LINKS; peer++)
        announce(p, peer);
    buffers_fini(a);
    barriers_release(p);
}

/* A page may lack a route whose end is not committed yet. So MESSAGE_ROUTES_END, at which the node drops what
 * the pages lack, waits for another commit. Pages are small, because a node may fetch those of all partitions
 * at the same time. */
void announcer_on_fetch(struct partition *p, const struct shard_message *m)
{
    struct announcer *a = &p->announcer;
    uint32_t *at = &a->of[m->peer].page_at;
    if (a->of[m->peer].state != HAS_DIGEST || a->of[m->peer].digest_number != m->routes_fetch.announcement)
        return;
    struct buffer page = {0};
    bool is_last = false;
    for (int32_t work = slice_size(p->shard); work > 0 && page.n < ROUTE_PAGE_BYTES && !is_last;
         work -= ROUTE_PAGES_A_SLICE)
        is_last = routes_page(p->routes, at, 1, on_route, &page);
    routes_send(p, m->peer, message_routes_page_put, &page);
    buffer_fini(&page);
    if (is_last) {
        a->of[m->peer].state = WANTS_END;
        a->is_wanted = true;
    }
}

void announcer_resign(struct partition *p, enum message_kind kind)
{
    const struct message_resigned m = {.partition = p->lead.partition, .group_id = p->lead.group_id};
    for (uint32_t peer = 0; peer < LINKS; peer++) {
        const struct endpoint to = follower_endpoint(p, peer);
        if (link_has_verdicts(p->shard->partitions, peer))
            (kind == MESSAGE_RESIGNED ? message_resigned_put
                                      : message_resigning_put)(endpoint_frame(p->shard, &to), to.id, &m);
    }
}

void announcer_on_break(struct partition *p, uint32_t peer)
{
    p->announcer.of[peer].state = WANTS_SNAPSHOT;
}

void announcer_on_link(struct partition *p, uint32_t peer)
{
    p->announcer.is_wanted |= is_linked(p, peer) && p->announcer.of[peer].state == WANTS_SNAPSHOT;
    barriers_release(p);
}
