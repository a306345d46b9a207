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

void shared_filters_load(struct shard *sh, struct store_reader *reader)
{
    struct shared_filters *all = sh->partitions->shared_filters;
    struct store_walk w = {.reader = reader, .table = STORE_META, .prefix = bytes_str(SHARED_PREFIX)};
    bool is_whole = true;
    while (store_walk_next(&w)) {
        is_whole &= w.result == OK && w.key.n >= PARTITION_KEY_N && w.value.n <= UINT16_MAX;
        if (!is_whole)
            break;
        const uint8_t partition = w.key.p[w.prefix.n] % PARTITIONS_MAX;
        if (w.key.n == PARTITION_KEY_N) {
            all->heard |= 1ull << partition;
            continue;
        }
        uint8_t *at = buffer_add(&all->filters, 1 + 2 + (size_t)w.value.n);
        *at = partition;
        bytes_put(be16_put(at + 1, (uint16_t)w.value.n), w.value);
    }
    all->heard = is_whole ? all->heard : 0;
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

void shared_filters_add(struct shard *sh, uint32_t partition, struct bytes filter)
{
    uint8_t key[FILTER_KEY_N];
    struct shared_filters *all = sh->partitions->shared_filters;
    const uint64_t hash = hash_bytes(filter.p, filter.n, partition);
    if (all->written[hash % array_len(all->written)] == hash)
        return;
    all->written[hash % array_len(all->written)] = hash;
    be64_put(prefix_put(key, partition), hash);
    persist_put(sh, STORE_META, bytes_of(key, sizeof key), filter);
}
