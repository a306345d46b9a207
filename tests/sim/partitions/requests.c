/* SPDX-License-Identifier: Apache-2.0 */
/* In place of the rule engine: each message that is not delayed makes a request, which is its payload. A
 * server that comes and goes takes the requests out of the nodes' stores, not always in their order. */
#include "node/core/partition/mirror/mirror.h"
#include "node/core/publication.h"
#include "node/core/shard_i.h"
#include "storage/walk.h"
#include "tests/sim/partitions/sim.h"

#include <stdio.h>
#include <stdlib.h>

enum { ACTION = 7, KEY_N = 17, AWAY_MS_MAX = 6000 };

static struct {
    uint64_t starts[SIM_NODES_MAX]; /* of each node, when it last got the feature */
    uint64_t away_until_ms;
} server;

static void request_put(struct shard *sh, struct publication *p, struct bytes request)
{
    uint8_t key[KEY_N];
    be64_put(key, ACTION);
    key[8] = (uint8_t)sh->number;
    be64_put(key + 9, node_stamp(sh->node, sh->wall_ms));
    mirror_put(sh, p, STORE_REQUESTS, bytes_of(key, sizeof key), request);
}

static enum answer on_publish(struct shard *sh, struct told_publish *t)
{
    if (t->message->conn && bytes_starts(t->message->m.topic, bytes_str("t/")))
        request_put(sh, t->message, t->message->m.payload);
    return ANSWER_GO_ON;
}

static enum answer on_request(struct shard *sh, struct told_request *t)
{
    CHECK(t->action == ACTION);
    request_put(sh, &(struct publication){0}, t->record);
    return ANSWER_CHANGED;
}

static void requests_take(struct store *store)
{
    struct store_walk w = {.table = STORE_REQUESTS};
    struct store_batch done;
    const struct store_batch *list = &done;
    char text[16];
    store_batch_init(&done);
    CHECK(store_look_begin(&w.reader, store) == OK);
    while (store_walk_next(&w)) {
        if (world_chance(run.world, 30))
            continue;
        snprintf(text, sizeof text, "%.*s", (int)w.value.n, w.value.p);
        judge_requested((uint32_t)strtoul(text, NULL, 10));
        store_batch_del(&done, STORE_REQUESTS, w.key);
    }
    store_look_end(w.reader);
    CHECK(store_commit(store, &list, 1) == OK);
    store_batch_fini(&done);
}

void requests_init(void)
{
    memset(&server, 0, sizeof server);
}

void requests_step(void)
{
    struct world *w = run.world;
    if (!run.is_ending && !world_random(w, 300))
        server.away_until_ms = w->now_ms + world_random(w, AWAY_MS_MAX);
    for (struct world_node *n = w->nodes; n < w->nodes + w->nodes_n; n++) {
        if (!n->node)
            continue;
        for (uint32_t i = 0; server.starts[n->number] != n->starts && i < n->shards; i++) {
            points_on_publish(node_shard(n->node, i), FEATURE_RULES, on_publish);
            points_on_request(node_shard(n->node, i), FEATURE_RULES, on_request);
        }
        server.starts[n->number] = n->starts;
        if (w->now_ms >= server.away_until_ms && w->now_ms >= n->stalled_until_ms && world_chance(w, 10))
            requests_take(n->store);
    }
}
