/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/node.h"

#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/tenant_id.h"

#include <sodium.h>
#include <stdlib.h>

enum err node_new(struct node **out, const struct node_conf *conf)
{
    CHECK(conf->shards > 0 && conf->shards <= NODE_SHARDS_MAX);
    struct node *n = mem_zalloc(sizeof *n);
    n->conf = *conf;
    node_set_settings(n, conf->settings);
    if (conf->partitions.count) {
        CHECK(conf->is_clustered && conf->partitions.count <= PARTITIONS_MAX);
        n->peers.partitions_unknown = UINT64_MAX >> (PARTITIONS_MAX - conf->partitions.count);
    }
    n->tag = node_tag_of(&conf->id, conf->epoch);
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

void node_runs_get(const struct node *n, struct node_runs *out)
{
    *out = n->conf.runs;
    if (out->n)
        out->v[out->n - 1].position = store_position(n->conf.store);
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

uint64_t node_tag_of(const struct node_id *id, uint64_t epoch)
{
    return hash_bytes(id->b, NODE_ID_N, epoch);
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
    bool uses_attrs = false;
    for (uint32_t i = 0; i < settings->listeners_n; i++)
        uses_attrs |= listener_needs_attrs(&settings->listeners[i]);
    __atomic_store_n(&n->peers.uses_attrs, uses_attrs, __ATOMIC_RELEASE);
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

uint32_t node_partition_shard(const struct node *n, struct bytes client_id)
{
    return n->conf.partitions.count ? node_partition(n, client_id) % n->conf.shards : node_home(n, client_id);
}

uint32_t node_former_partition(const struct node *n, struct bytes client_id)
{
    return partition_of_whole_id(&n->conf.partitions.key, n->conf.partitions.count, client_id);
}

uint32_t node_former_partition_shard(const struct node *n, struct bytes client_id)
{
    return n->conf.partitions.count ? node_former_partition(n, client_id) % n->conf.shards
                                    : node_home(n, client_id);
}

/* A partition is pinned if the home of its client ids is the shard that runs it, which saves mail between
 * threads. Each shard has equally many of those. The ids of the remaining partitions are spread over all. */
static uint32_t partitions_pinned(const struct node *n, uint32_t shards)
{
    return n->conf.partitions.count - n->conf.partitions.count % shards;
}

static uint32_t home_of(const struct node *n, struct bytes client_id, uint32_t shards,
                        const struct partition_key *key, uint32_t pinned)
{
    uint8_t h[crypto_shorthash_BYTES];
    if (shards == 1)
        return 0;
    const uint32_t partition = pinned ? partition_of_id(key, n->conf.partitions.count, client_id) : 0;
    if (partition < pinned)
        return partition % shards;
    client_id = client_id_bare(client_id); /* a connection gets its shard before its tenant is known */
    crypto_shorthash(h, client_id.p, client_id.n, n->conf.home_key);
    return be32_get(h) % shards;
}

uint32_t node_home(const struct node *n, struct bytes client_id)
{
    return home_of(n, client_id, n->conf.shards, &n->conf.partitions.key,
                   partitions_pinned(n, n->conf.shards));
}

bool node_has_homes_at(const struct node *n, uint32_t partition, uint32_t shard)
{
    return partition >= partitions_pinned(n, n->conf.shards) || partition % n->conf.shards == shard;
}

uint32_t node_home_before(const struct node *n, struct bytes client_id)
{
    const struct node_conf *c = &n->conf;
    if (c->partitions.key_before)
        return home_of(n, client_id, c->shards, c->partitions.key_before, partitions_pinned(n, c->shards));
    const uint32_t shards = c->shards_before ? c->shards_before : c->shards;
    const uint32_t pinned = c->had_homes_by_partition ? c->partitions.count : partitions_pinned(n, shards);
    return home_of(n, client_id, shards, &c->partitions.key, c->had_no_partitions ? 0 : pinned);
}
