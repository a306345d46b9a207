/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/route_sync.h"

#include "node/core/partition/clock.h"
#include "node/core/partition/route_ack.h"
#include "node/core/partition/shared_filters.h"
#include "node/core/partition/slices.h"

enum { PAUSE_MS_MAX = 3 * HANDOVER_NOTICE_MS };

static bool route_take(struct cursor *c, struct route_change *out)
{
    uint8_t is_gone = 0;
    bool is_whole = cursor_u8(c, &is_gone) && cursor_u32(c, &out->online) &&
                    cursor_lenbytes(c, &out->filter) && cursor_lenbytes(c, &out->group);
    out->is_gone = is_gone;
    return is_whole && out->filter.n && (size_t)out->filter.n + out->group.n <= UINT16_MAX;
}

/* While the node fetches the pages of a new leader, late changes of the old one only add routes. */
static void routes_take(struct shard *sh, const struct leadership *lead, struct bytes routes)
{
    const struct route_sync *sync = &sh->partitions->route_syncs[lead->partition];
    const bool is_late = sync->lead.epoch && !leadership_eq(&sync->lead, lead);
    const bool confirms = !is_late && (sync->stage == SYNC_CONFIRMING || sync->stage == SYNC_SWEEPING);
    struct route_change r;
    for (struct cursor c = cursor_of(routes); route_take(&c, &r);) {
        if (is_late && r.is_gone)
            continue;
        routes_partition_change(sh->node->routes, lead->partition, &r, confirms ? sync->at : UINT32_MAX);
        if (r.group.n)
            shared_filters_change(sh, lead->partition, &r);
    }
}

static void page_fetch(struct shard *sh, const struct route_sync *sync)
{
    const struct endpoint to = {
        .id = sync->lead.epoch, .peer = sync->peer, .to = (uint8_t)sync->lead.partition};
    SEND(sh, &to, routes_fetch, .partition = sync->lead.partition, .announcement = sync->digest_number);
}

void route_sync_step(struct shard *sh, uint32_t partition)
{
    struct route_sync *sync = &sh->partitions->route_syncs[partition];
    if (sync->stage == SYNC_CONFIRMING)
        return;
    if (sync->stage != SYNC_IDLE &&
        !routes_partition_sweep(sh->node->routes, partition, &sync->at, (uint32_t)slice_size(sh),
                                sync->stage == SYNC_SWEEPING ? UNCONFIRMED_GO : UNCONFIRMED_STAY)) {
        slice_request(sh, partition);
        return;
    }
    sync->at = 0;
    sync->stage = sync->lead.epoch ? SYNC_CONFIRMING : SYNC_IDLE;
    if (sync->lead.epoch)
        page_fetch(sh, sync);
}

static struct route_sync *sync_begin(struct shard *sh, uint32_t partition)
{
    struct route_sync *sync = &sh->partitions->route_syncs[partition];
    *sync = (struct route_sync){.stage = sync->stage == SYNC_IDLE ? SYNC_IDLE : SYNC_RESETTING};
    shared_filters_reset(sh, partition);
    return sync;
}

/* The node has all routes of the partition. */
static void sync_end(struct shard *sh, uint32_t partition)
{
    struct node *n = sh->node;
    struct route_sync *sync = &sh->partitions->route_syncs[partition];
    const uint64_t bit = 1ull << partition;
    if (sync->stage == SYNC_CONFIRMING)
        *sync = (struct route_sync){.stage = SYNC_SWEEPING};
    route_sync_step(sh, partition);
    shared_filters_complete(sh, partition);
    if (__atomic_fetch_and(&n->peers.partitions_unknown, ~bit, __ATOMIC_RELEASE) == bit)
        LOG(n->conf.log, LOG_NOTICE, "partitions all known count=%u", n->conf.partitions.count);
}

static void snapshot_take(struct shard *sh, const struct leadership *lead, struct bytes routes)
{
    struct route_sync *sync = sync_begin(sh, lead->partition);
    while (sync->stage == SYNC_RESETTING)
        route_sync_step(sh, lead->partition);
    if (routes_partition_digest(sh->node->routes, lead->partition)) /* else there is nothing to sweep */
        sync->stage = SYNC_CONFIRMING;
    routes_take(sh, lead, routes);
    sync_end(sh, lead->partition);
}

static void digest_take(struct shard *sh, const struct leader *from, const struct message_routes_digest *m)
{
    const uint32_t partition = from->lead.partition;
    struct route_sync *sync = sync_begin(sh, partition);
    routes_take(sh, &from->lead, m->changes.routes);
    if (m->digest && m->digest == routes_partition_digest(sh->node->routes, partition)) {
        sync_end(sh, partition);
        return;
    }
    sync->lead = from->lead;
    sync->peer = from->peer;
    sync->digest_number = m->changes.announcement;
    route_sync_step(sh, partition);
}

static bool leadership_is_older(const struct leadership *a, const struct leadership *b)
{
    return a->group_id == b->group_id && a->epoch < b->epoch;
}

static bool announcement_is_current(const struct partitions *all, const struct leadership *lead,
                                    enum message_kind kind)
{
    const struct leadership *known = &all->leaders[lead->partition].lead;
    const struct route_sync *sync = &all->route_syncs[lead->partition];
    if (kind == MESSAGE_ROUTES || kind == MESSAGE_ROUTES_DIGEST)
        return !leadership_is_older(lead, known) && !leadership_is_older(lead, &sync->lead);
    if (kind == MESSAGE_ROUTE_CHANGES)
        return leadership_eq(lead, known) || leadership_eq(lead, &sync->lead);
    return leadership_eq(lead, &sync->lead) && sync->stage == SYNC_CONFIRMING;
}

bool announcement_take(struct shard *sh, const struct shard_message *m, struct leader *out)
{
    const struct message_routes *a =
        m->kind == MESSAGE_ROUTES_DIGEST ? &m->routes_digest.changes : &m->routes;
    const uint32_t partition = a->partition;
    *out = (struct leader){.lead = {partition, a->group_id, m->id}, .peer = m->peer};
    if (partition >= sh->node->conf.partitions.count || partition % sh->node->conf.shards != sh->number ||
        !announcement_is_current(sh->partitions, &out->lead, m->kind))
        return false;
    struct leader *known = &sh->partitions->leaders[partition];
    const struct route_sync *sync = &sh->partitions->route_syncs[partition];
    partition_clock_hear(sh, &out->lead, a->time_ms);
    if (m->kind == MESSAGE_ROUTES)
        snapshot_take(sh, &out->lead, a->routes);
    else if (m->kind == MESSAGE_ROUTES_DIGEST)
        digest_take(sh, out, &m->routes_digest);
    else
        routes_take(sh, &out->lead, a->routes);
    if (m->kind == MESSAGE_ROUTES_PAGE)
        page_fetch(sh, sync);
    else if (m->kind == MESSAGE_ROUTES_END)
        sync_end(sh, partition);
    if (leadership_eq(&out->lead, &sync->lead)) /* pages are missing */
        return false;
    __atomic_store_n(&sh->node->route_generations[partition], sh->partitions->links[m->peer].generation,
                     __ATOMIC_RELEASE);
    known->announced = out->announced = a->announcement;
    route_ack_send(sh, m, a);
    return !leadership_eq(&out->lead, &known->lead);
}

uint64_t partitions_unannounced(const struct shard *sh, uint64_t partitions)
{
    for (uint64_t left = partitions; left; left &= left - 1) {
        const uint32_t partition = (uint32_t)__builtin_ctzll(left), peer = leader_link(sh, partition);
        const uint64_t generation =
            __atomic_load_n(&sh->node->route_generations[partition], __ATOMIC_ACQUIRE);
        if (peer != LINKS && generation == sh->partitions->links[peer].generation)
            partitions &= ~(left & -left);
    }
    return partitions;
}

/* A partition without a majority holds up the messages of other subscribers for a limited time only. */
void stale_routes_end(struct shard *sh)
{
    enum { SNAPSHOT_MS = 2000 };
    struct partitions *all = sh->partitions;
    if (all->stale && sh->now_ms >= all->relinked_ms + SNAPSHOT_MS)
        all->stale =
            sh->now_ms < all->relinked_ms + TUNNEL_GRACE_MS ? partitions_unannounced(sh, all->stale) : 0;
}

bool resignation_take(struct shard *sh, const struct shard_message *m, struct leader *out)
{
    *out = sh->partitions->leaders[m->resigned.partition];
    if (m->kind == MESSAGE_RESIGNED)
        out->has_resigned = true;
    else
        out->paused_until_ms = sh->now_ms + PAUSE_MS_MAX + peers_disk_wait_ms(&sh->node->peers);
    return out->lead.epoch == m->id && out->lead.group_id == m->resigned.group_id && out->peer == m->peer;
}
