/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/node.h"

#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

#include <sodium.h>
#include <stdlib.h>

enum err node_new(struct node **out, const struct node_conf *conf)
{
    CHECK(conf->shards > 0 && conf->shards <= NODE_SHARDS_MAX);
    struct node *n = mem_zalloc(sizeof *n);
    n->conf = *conf;
    n->settings = conf->settings;
    if (conf->partitions.count) {
        CHECK(conf->is_clustered && conf->partitions.count <= PARTITIONS_MAX);
        n->peers.partitions_unknown = UINT64_MAX >> (PARTITIONS_MAX - conf->partitions.count);
    }
    n->tag = hash_bytes(conf->id.b, NODE_ID_N, conf->epoch);
    n->routes = (conf->is_clustered ? routes_new : routes_new_alone)(conf->seed, conf->shards, conf->defer);
    for (uint32_t i = 0; i < conf->shards; i++) {
        n->shards[i] = shard_new(n, i);
        enum err e = conf->store ? store_reader_new(&n->shards[i]->reader, conf->store) : OK;
        if (e != OK) {
            node_free(n);
            return e;
        }
    }
    *out = n;
    return OK;
}

void node_free(struct node *n)
{
    if (!n)
        return;
    for (uint32_t i = 0; i < n->conf.shards; i++)
        shard_free(n->shards[i]);
    routes_free(n->routes);
    free(n);
}

const struct node_conf *node_conf(const struct node *n)
{
    return &n->conf;
}

uint64_t node_stamp(struct node *n, uint64_t own_ms)
{
    return hlc_now(&n->hlc, own_ms);
}

void node_stamp_see(struct node *n, uint64_t stamp)
{
    hlc_see(&n->hlc, stamp);
}

void node_stamp_meet(struct node *n, uint64_t stamp, uint64_t own_ms)
{
    if (stamp < HLC_STAMP_MAX) /* else it is nobody's */
        hlc_meet(&n->hlc, stamp, own_ms);
}

uint64_t node_tag(const struct node *n)
{
    return n->tag;
}

const struct settings *node_settings(const struct node *n)
{
    return n->settings;
}

void node_set_settings(struct node *n, const struct settings *settings)
{
    n->settings = settings;
}

struct peers *node_peers(struct node *n)
{
    return &n->peers;
}

struct routes *node_routes(struct node *n)
{
    return n->routes;
}

struct shard *node_shard(struct node *n, uint32_t number)
{
    return n->shards[number];
}

uint32_t node_partition(const struct node *n, struct bytes client_id)
{
    return partition_of_id(&n->conf.partitions.key, n->conf.partitions.count, client_id);
}

/* With partitions, a client id's home is the shard that runs its partition whenever this node leads it. */
static uint32_t home_of(const struct node *n, struct bytes client_id, uint32_t shards, bool by_partition)
{
    uint8_t h[crypto_shorthash_BYTES];
    if (shards == 1)
        return 0;
    if (by_partition)
        return node_partition(n, client_id) % shards;
    crypto_shorthash(h, client_id.p, client_id.n, n->conf.home_key);
    return be32_get(h) % shards;
}

uint32_t node_home_among(const struct node *n, struct bytes client_id, uint32_t shards)
{
    return home_of(n, client_id, shards, n->conf.partitions.count != 0);
}

uint32_t node_home(const struct node *n, struct bytes client_id)
{
    return node_home_among(n, client_id, n->conf.shards);
}

uint32_t node_home_for_new_id(const struct node *n, uint32_t shard)
{
    return n->conf.partitions.count ? shard % n->conf.partitions.count : shard;
}

uint32_t node_home_before(const struct node *n, struct bytes client_id)
{
    if (n->conf.partitions.key_before)
        return partition_of_id(n->conf.partitions.key_before, n->conf.partitions.count, client_id) %
               n->conf.shards;
    return home_of(n, client_id, n->conf.shards_before ? n->conf.shards_before : n->conf.shards,
                   n->conf.partitions.count && !n->conf.had_no_partitions);
}
