/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/clock.h"

#include "node/core/partition/message.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "storage/walk.h"

#define CLOCK_PREFIX "clock/"

/* The stored difference is so much lower than the one that was heard, so that it seldom changes. */
enum { SLACK_MS = 1000, VALUE_BYTES = 16 };

void clocks_load(struct shard *sh, struct store_reader *reader)
{
    struct store_walk w = {.reader = reader, .table = STORE_META, .prefix = bytes_str(CLOCK_PREFIX)};
    while (store_walk_next(&w)) {
        if (w.key.n != w.prefix.n + 1 || w.value.n != VALUE_BYTES)
            continue;
        const int64_t offset = (int64_t)be64_get(w.value.p + 8);
        sh->partitions->clocks[w.key.p[w.prefix.n] % PARTITIONS_MAX] =
            (struct partition_clock){.group_id = be64_get(w.value.p), .offset = offset, .stored = offset};
    }
}

static void clock_store(struct shard *sh, uint32_t partition)
{
    struct partition_clock *c = &sh->partitions->clocks[partition];
    uint8_t key[sizeof CLOCK_PREFIX], value[VALUE_BYTES];
    c->stored = c->offset - SLACK_MS;
    *bytes_put(key, bytes_str(CLOCK_PREFIX)) = (uint8_t)partition;
    be64_put(be64_put(value, c->group_id), (uint64_t)c->stored);
    persist_put(sh, STORE_META, bytes_of(key, sizeof key), bytes_of(value, sizeof value));
}

void partition_clock_hear(struct shard *sh, const struct leadership *lead, uint64_t time_ms)
{
    struct partition_clock *c = &sh->partitions->clocks[lead->partition];
    const int64_t offset = (int64_t)(time_ms - sh->wall_ms);
    const bool is_new_group = c->group_id != lead->group_id;
    if (time_ms >= INT64_MAX / 4)
        return;
    /* The fastest announcement of a leader gives the best estimate of its time. One from before a step of
     * the own time would seem the fastest. */
    if (is_new_group || c->epoch != lead->epoch || (offset > c->offset && !hlc_is_stepping(&sh->node->hlc)))
        *c = (struct partition_clock){lead->group_id, lead->epoch, offset, c->stored};
    if (is_new_group || c->offset < c->stored || c->offset > c->stored + 2 * SLACK_MS)
        clock_store(sh, lead->partition);
}

void clocks_on_link(struct shard *sh, uint32_t peer)
{
    if (sh->number == 0 && link_has_verdicts(sh->partitions, peer))
        SEND_TO_NODE(sh, peer, clock, .wall_ms = sh->wall_ms);
}

void clocks_on_message(struct shard *sh, const struct shard_message *m)
{
    sh->partitions->skews[m->peer].ahead_ms = (int64_t)(sh->wall_ms - m->clock.wall_ms % (INT64_MAX / 4));
    sh->partitions->skews[m->peer].is_known = true;
}

/* The most that this node's clock is ahead of half of the linked nodes, itself among them. */
static int64_t ahead_of_median(const struct partitions *all)
{
    int64_t ahead[LINKS] = {0}, median = 0;
    uint32_t n = 1;
    for (uint32_t peer = 0; peer < PEERS_MAX; peer++)
        if (all->skews[peer].is_known && all->links[peer].state == PEER_LINK_UP)
            ahead[n++] = all->skews[peer].ahead_ms;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t at_least = 0;
        for (uint32_t k = 0; k < n; k++)
            at_least += ahead[k] >= ahead[i];
        median = 2 * at_least >= n && ahead[i] > median ? ahead[i] : median;
    }
    return median > SLACK_MS ? median : 0;
}

static struct bytes time_key(void)
{
    return bytes_str("time");
}

/* A node that has never heard the partition's time goes on from the last batch. */
enum err partition_clock_open(struct partition *p, struct store_reader *reader)
{
    const struct partition_clock *c = &p->shard->partitions->clocks[p->lead.partition];
    struct bytes value;
    enum err e = store_get(reader, STORE_META, time_key(), &value);
    if (e != OK || value.n != 8)
        return e == ERR_NOTFOUND ? OK : e == OK ? ERR_CORRUPT : e;
    const int64_t of_rows = (int64_t)(be64_get(value.p) - p->shard->wall_ms);
    const int64_t ahead = c->epoch ? 0 : ahead_of_median(p->shard->partitions), heard = c->offset - ahead;
    if (ahead)
        LOG(p->shard->node->conf.log, LOG_WARNING,
            "partition clock ahead of the other nodes partition=%u seconds=%lld", p->lead.partition,
            (long long)(ahead / 1000));
    p->time_offset = (uint64_t)(c->group_id == p->lead.group_id && heard > of_rows ? heard : of_rows);
    return OK;
}

uint64_t partition_time_ms(const struct partition *p)
{
    return p->shard->wall_ms + p->time_offset;
}

void partition_clock_seal(const struct partition *p, struct store_batch *b)
{
    be64_put(store_batch_reserve(b, STORE_META, time_key(), 8),
             partition_time_ms(p) - (uint64_t)p->shard->correction.doubt_ms);
}
