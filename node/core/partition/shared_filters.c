/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/shared_filters.h"

#include "node/core/partition/state.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/topic/topic.h"
#include "storage/walk.h"

#include <stdlib.h>

#define SHARED_PREFIX "shared/"

enum { PARTITION_KEY_N = sizeof SHARED_PREFIX, FILTER_KEY_N = PARTITION_KEY_N + 8 };

struct shared_filters {
    uint64_t written[64]; /* hashes of rows: a route is announced again whenever a member comes or goes */
    /* As at the node's start: */
    uint64_t heard;        /* partitions, a bit each */
    struct buffer filters; /* u8 partition | be16 length, filter */
};

void shared_filters_init(struct shard *sh)
{
    sh->partitions->shared_filters = mem_zalloc(sizeof *sh->partitions->shared_filters);
}

static struct route_change shared_row_read(struct bytes value)
{
    const uint8_t *end = value.n ? memchr(value.p, 0, value.n) : NULL;
    if (!end)
        return (struct route_change){.filter = value};
    const size_t n = (size_t)(end - value.p);
    return (struct route_change){.filter = bytes_of(value.p, n), .group = bytes_of(end + 1, value.n - n - 1)};
}

static void shared_row_load(struct shard *sh, uint8_t partition, struct bytes value)
{
    const struct node *n = sh->node;
    const struct route_change r = shared_row_read(value);
    uint8_t *at = buffer_add(&sh->partitions->shared_filters->filters, 1 + 2 + (size_t)r.filter.n);
    *at = partition;
    bytes_put(be16_put(at + 1, (uint16_t)r.filter.n), r.filter);
    if (r.filter.n && r.group.n && partition < n->conf.partitions.count &&
        partition % n->conf.shards == sh->number)
        routes_partition_change(n->routes, partition, &r, UINT32_MAX);
}

void shared_filters_load(struct shard *sh, struct store_reader *reader)
{
    struct shared_filters *all = sh->partitions->shared_filters;
    struct store_walk w = {.reader = reader, .table = STORE_META, .prefix = bytes_str(SHARED_PREFIX)};
    bool is_whole = true;
    while (store_walk_next(&w)) {
        if (w.result != OK || w.key.n < PARTITION_KEY_N || w.value.n > UINT16_MAX) {
            is_whole = false;
            continue;
        }
        const uint8_t partition = w.key.p[w.prefix.n] % PARTITIONS_MAX;
        if (w.key.n == PARTITION_KEY_N)
            all->heard |= 1ull << partition;
        else
            shared_row_load(sh, partition, w.value);
    }
    all->heard = is_whole ? all->heard : 0;
}

void shared_filters_unload(struct shard *sh)
{
    const struct node *n = sh->node;
    const uint64_t unknown = peers_get(&n->peers.partitions_unknown);
    for (uint32_t i = sh->number; i < n->conf.partitions.count; i += n->conf.shards)
        if (unknown >> i & 1 && sh->partitions->route_syncs[i].stage == SYNC_IDLE &&
            routes_partition_digest(n->routes, i))
            routes_partition_sweep(n->routes, i, &(uint32_t){0}, UINT32_MAX, UNCONFIRMED_GO);
}

void shared_filters_fini(struct shard *sh)
{
    buffer_fini(&sh->partitions->shared_filters->filters);
    free(sh->partitions->shared_filters);
}

bool shared_filters_match(const struct shard *sh, uint64_t partitions, struct bytes topic)
{
    const struct shared_filters *all = sh->partitions->shared_filters;
    uint8_t partition;
    struct bytes filter;
    for (struct cursor c = cursor_of(buffer_bytes(&all->filters));
         cursor_u8(&c, &partition) && cursor_lenbytes(&c, &filter);)
        if (partitions >> partition & 1 && topic_match(filter, topic))
            return true;
    return partitions & ~all->heard;
}

static uint8_t *prefix_put(uint8_t key[FILTER_KEY_N], uint32_t partition)
{
    uint8_t *at = bytes_put(key, bytes_str(SHARED_PREFIX));
    *at = (uint8_t)partition;
    return at + 1;
}

void shared_filters_reset(struct shard *sh, uint32_t partition)
{
    uint8_t key[FILTER_KEY_N];
    prefix_put(key, partition);
    memset(sh->partitions->shared_filters->written, 0, sizeof sh->partitions->shared_filters->written);
    store_batch_del_prefix(&sh->persist.ops, STORE_META, bytes_of(key, PARTITION_KEY_N));
}

void shared_filters_complete(struct shard *sh, uint32_t partition)
{
    uint8_t key[FILTER_KEY_N];
    prefix_put(key, partition);
    persist_put(sh, STORE_META, bytes_of(key, PARTITION_KEY_N), bytes_str(""));
}

void shared_filters_change(struct shard *sh, uint32_t partition, const struct route_change *route)
{
    uint8_t key[FILTER_KEY_N];
    struct shared_filters *all = sh->partitions->shared_filters;
    const size_t n = (size_t)route->filter.n + 1 + route->group.n;
    uint8_t *value = mem_zalloc(n);
    bytes_put(bytes_put(value, route->filter) + 1, route->group);
    const uint64_t hash = hash_bytes(value, n, partition);
    uint64_t *written = &all->written[hash % array_len(all->written)];
    be64_put(prefix_put(key, partition), hash);
    if (route->is_gone) {
        *written = 0;
        persist_del(sh, STORE_META, bytes_of(key, sizeof key));
    } else if (*written != hash) {
        *written = hash;
        persist_put(sh, STORE_META, bytes_of(key, sizeof key), bytes_of(value, n));
        persist_hurry(sh);
    }
    free(value);
}
