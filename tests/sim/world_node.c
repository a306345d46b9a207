/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/memory_spool.h"
#include "node/core/clock/own_time.h"
#include "node/core/shard_i.h"
#include "node/features/features.h"
#include "proto/base/check.h"
#include "proto/base/hash.h"
#include "storage/walk.h"
#include "tests/sim/world_i.h"

#include <stdio.h>
#include <stdlib.h>

static struct settings settings_make(void)
{
    return (struct settings){
        .listener = "sim",
        .anonymous_allowed = true,
        .packet_size_max = 1 << 16,
        .client_id_bytes_max = 64,
        .topic_levels_max = 16,
        .qos_max = 2,
        .topic_alias_max = 8,
        .retain_available = true,
        .wildcard_available = true,
        .shared_available = true,
        .delayed_available = true,
        .idle_timeout_ms = 15000,
        .inflight_max = 8,
        .receive_max = 20,
        .session_expiry_default_s = 1000000,
        .session_expiry_max_s = SECONDS_FOREVER,
        .queue_len_max = 0,
        .backlogs.orderly_leaves_max = 10,
        .keep_alive_percent = 150,
        .outbuf_bytes_max = 1 << 16,
        .response_info = "",
    };
}

static void log_write(struct log_sink *sink, enum log_level level, const char *line, size_t n)
{
    struct world_node *node = container_of(sink, struct world_node, log);
    (void)level;
    world_trace(node->world, "n%u: %.*s", node->number, (int)n, line);
}

/* Each disk of each node has an id of its own. The seeds that mutants name depend on these ids. */
static struct node_id id_of(const struct world_node *n)
{
    const uint32_t number = n->number + n->wipes * (n->world->nodes_n <= 5 ? 5 : SIM_NODES_MAX);
    struct node_id id;
    for (unsigned i = 0; i < NODE_ID_N; i += 8)
        be64_put(id.b + i, hash_u64(number + 1, i));
    return id;
}

void world_node_init(struct world_node *n, struct world *w, uint32_t number)
{
    n->world = w;
    n->number = number;
    n->settings = settings_make();
    n->store = store_new_mem();
    n->log = (struct log_sink){.level = LOG_DEBUG, .write = log_write};
    n->addr = net_addr_v4(10, 0, 0, (uint8_t)(number + 1), 7946);
    snprintf(n->name, sizeof n->name, "n%u", number);
    for (unsigned i = 0; i < SIM_SHARDS_MAX; i++)
        store_batch_init(&n->commits[i].batch);
    store_batch_init(&n->deferred);
}

/* Begins the own time as node/app does. */
static struct own_time_start time_begin(struct world_node *n)
{
    struct store_reader *r;
    struct store_batch b;
    const struct store_batch *batches[1] = {&b};
    struct own_time_machine m = {world_node_clock_ms(n), n->world->now_ms,
                                 bytes_of(&n->machine_starts, sizeof n->machine_starts)};
    store_batch_init(&b);
    CHECK(store_look_begin(&r, n->store) == OK);
    const struct own_time_start start = own_time_begin(r, &b, &m);
    n->own_ms = start.own_ms - n->world->now_ms;
    store_look_end(r);
    CHECK(store_commit(n->store, batches, 1) == OK);
    store_batch_fini(&b);
    return start;
}

static struct partition_conf partitions_of(const struct world_node *n)
{
    static struct spool_ops spool = {.submit = memory_spool_submit};
    return (struct partition_conf){.count = n->replicator ? n->world->partitions_n : 0,
                                   .barrier_ms = 250,
                                   .claim_ms = WORLD_CLAIM_MS,
                                   .forward_ms = n->world->timers.forward_ms,
                                   .gather_ms = n->world->timers.gather_ms,
                                   .piece_bytes = n->world->timers.piece_bytes,
                                   .blob_window_bytes = n->world->timers.blob_window_bytes,
                                   .outbox_memory_bytes = n->world->timers.outbox_memory_bytes,
                                   .slice_size = n->world->timers.slice_size,
                                   .payloads = n->world->timers.payloads,
                                   .spool = &spool,
                                   .takeover_ms = 20000,
                                   .replicator = n->replicator};
}

void world_node_start(struct world_node *n, uint32_t shards)
{
    static const uint32_t mixed[] = {1, 3, 12, 20};
    struct world *w = n->world;
    const uint32_t shards_before = n->shards;
    n->shards = shards == SHARDS_MIXED ? mixed[world_random(w, array_len(mixed))] : shards;
    world_trace(w, "node %u has %u shards", n->number, n->shards);
    const struct node_runs runs = old_disk_boot(n);
    const struct own_time_start start = time_begin(n);
    struct node_conf nc = {.name = n->name,
                           .version = "0",
                           .blob_bytes = w->timers.blob_bytes,
                           .journal_cost = w->timers.journal_cost,
                           .shards = n->shards,
                           .seed = w->random | 1,
                           .shards_before = shards_before,
                           .boot_wall_ms = world_node_own_ms(n),
                           .id = id_of(n),
                           .partitions = partitions_of(n),
                           .epoch = ++n->epoch,
                           .runs = runs,
                           .is_clustered = w->nodes_n > 1,
                           .flush_interval_ms = w->flush_ms,
                           .settings = &n->settings,
                           .attach = features_attach,
                           .store = n->store,
                           .log = w->nodes_n > 1 ? &n->log : NULL};
    n->starts++;
    CHECK(node_new(&n->node, &nc) == OK);
    own_time_begun(n->node, &start);
    for (uint32_t i = 0; i < n->shards; i++)
        shard_set_time(node_shard(n->node, i), w->now_ms, world_node_own_ms(n));
    CHECK(node_load(n->node) == OK);
    if (!nc.is_clustered)
        return;
    net_mesh_start(n);
    replicas_start(n);
}

static void mail_drop(struct world_node *n)
{
    for (unsigned a = 0; a <= SIM_SHARDS_MAX; a++) {
        for (unsigned b = 0; b <= SIM_SHARDS_MAX; b++) {
            while (n->mail[a][b]) {
                struct mailbag *next = n->mail[a][b]->next;
                mailbag_free(n->mail[a][b]);
                n->mail[a][b] = next;
            }
        }
    }
}

void world_node_drop(struct world_node *n)
{
    if (!n->node)
        return;
    pipes_cut(n);
    mail_drop(n);
    for (unsigned a = 0; a < SIM_SHARDS_MAX; a++) {
        n->commits[a].under_way = false;
        store_batch_reset(&n->commits[a].batch);
    }
    store_batch_reset(&n->deferred);
    n->deferring = n->deferred_lost = 0;
    net_mesh_drop(n);
    node_free(n->node);
    n->node = NULL;
    if (n->replicator)
        replicas_drop(n);
}

void world_node_fini(struct world_node *n)
{
    world_node_drop(n);
    store_close(n->store);
    old_disk_fini(&n->old_disk);
    for (unsigned i = 0; i < SIM_SHARDS_MAX; i++)
        store_batch_fini(&n->commits[i].batch);
    store_batch_fini(&n->deferred);
}

void world_defer(struct world *w, uint32_t flush_ms)
{
    w->flush_ms = flush_ms;
    for (uint32_t i = 0; i < w->nodes_n; i++)
        if (w->nodes[i].node)
            w->nodes[i].node->conf.flush_interval_ms = flush_ms;
}

static void deferred_commit(struct world_node *n)
{
    const struct store_batch *b = &n->deferred;
    if (store_batch_is_empty(b))
        return;
    if (n->disk_full || world_chance(n->world, n->world->fault_percent))
        n->deferred_lost |= n->deferring;
    else
        CHECK(store_commit_by(n->store, &b, 1, STORE_UNDER_LOAD) == OK);
    n->deferring = 0;
    store_batch_reset(&n->deferred);
}

static void deferred_take(struct world_node *n, uint32_t i)
{
    struct store_batch *b = &n->commits[i].batch;
    if (n->commits[i].under_way || !shard_take_deferred(node_shard(n->node, i), b))
        return;
    store_batch_append(&n->deferred, b);
    store_batch_reset(b);
    n->deferring |= 1ull << i;
}

/* ---- a turn --------------------------------------------------------------------------------------- */

static void store_step(struct world_node *n, uint32_t i)
{
    struct world *w = n->world;
    struct commit *c = &n->commits[i];
    struct shard *sh = node_shard(n->node, i);
    const struct store_batch *b = &c->batch;
    if (c->under_way && w->now_ms >= c->due_ms && w->now_ms >= n->disk_hangs_until_ms) {
        deferred_commit(n);
        if (n->disk_full)
            store_mem_fail_next(n->store, ERR_NOSPC, 1);
        else if (world_chance(w, w->fault_percent))
            store_mem_fail_next(n->store, world_chance(w, 50) ? ERR_NOSPC : ERR_IO, 1);
        enum err e = store_commit_by(n->store, &b, 1, STORE_UNDER_LOAD);
        store_mem_fail_next(n->store, OK, 0); /* a commit that changes nothing needs no write */
        world_trace(w, "n%u shard %u commit %u ops: %s", n->number, i, b->ops, err_name(e));
        store_batch_reset(&c->batch);
        c->under_way = false;
        if (n->deferred_lost >> i & 1)
            shard_on_deferred_lost(sh);
        n->deferred_lost &= ~(1ull << i);
        shard_on_stored(sh, e);
    }
    deferred_take(n, i);
    if (c->under_way || shard_seal_state(sh) == SHARD_SEAL_NOTHING)
        return;
    if (shard_seal_state(sh) == SHARD_SEAL_SOON && (world_chance(w, 60) || !shard_seal_is_overdue(sh)))
        return;
    c->under_way = shard_seal(sh, &c->batch);
    c->due_ms = w->now_ms + n->disk_delay_ms + world_random(w, w->commit_ms);
}

void world_node_commit_some(struct world_node *n)
{
    if (n->replicator)
        replicas_commit_some(n);
    for (uint32_t i = 0; i < n->shards && !n->disk_full; i++) {
        const struct store_batch *b = &n->commits[i].batch;
        if (n->commits[i].under_way && world_chance(n->world, 50)) {
            deferred_commit(n);
            CHECK(store_commit_by(n->store, &b, 1, STORE_UNDER_LOAD) == OK);
        }
    }
}

static void mail_append(struct mailbag **at, struct mailbag *bag)
{
    while (*at)
        at = &(*at)->next;
    *at = bag;
}

/* Bags of one sender arrive in the order in which it sent them; the cluster thread is the last number. */
static void mail_out(struct world_node *n, uint32_t from)
{
    struct shard *sh = node_shard(n->node, from);
    for (uint32_t to = 0; to < n->shards; to++) {
        if (to != from)
            mail_append(&n->mail[from][to], shard_outbox_take(sh, to));
    }
    struct mailbag *bag = shard_outbox_take(sh, MAIL_TO_CLUSTER);
    if (bag && n->mesh)
        mail_append(&n->mail[from][SIM_SHARDS_MAX], bag);
    else if (bag)
        mailbag_free(bag);
}

/* The next bag, unless it takes longer. */
static struct mailbag *mail_take(struct world_node *n, uint32_t from, uint32_t to)
{
    struct mailbag *bag = n->mail[from][to];
    if (!bag || world_chance(n->world, 30))
        return NULL;
    n->mail[from][to] = bag->next;
    bag->next = NULL;
    return bag;
}

/* With partitions a bag leaves in nearly every turn, so one a turn would fall behind without end. */
static unsigned bags_a_turn(const struct world_node *n)
{
    return n->replicator ? 8 : 1;
}

static void mail_in(struct world_node *n, uint32_t i, uint32_t from)
{
    struct mailbag *bag;
    for (unsigned k = 0; k < bags_a_turn(n) && (bag = mail_take(n, from, i)); k++)
        shard_on_mail(node_shard(n->node, i), bag);
}

static void shard_turn(struct world_node *n, uint32_t i)
{
    struct shard *sh = node_shard(n->node, i);
    shard_set_time(sh, n->world->now_ms, world_node_own_ms(n));
    pipes_turn(n, sh);
    for (uint32_t from = 0; from < n->shards; from++)
        mail_in(n, i, from);
    mail_in(n, i, SIM_SHARDS_MAX);
    if (n->replicator)
        replicas_shard_turn(n, i);
    if (i == 0)
        own_time_look(sh, world_node_clock_ms(n));
    shard_tick(sh);
    pipes_flush(n, sh);
    store_step(n, i);
    pipes_flush(n, sh);
    mail_out(n, i);
}

static void mesh_turn(struct world_node *n)
{
    mesh_set_time(n->mesh, n->world->now_ms, world_node_own_ms(n));
    for (uint32_t i = 0; i < n->shards; i++) {
        struct mailbag *bag;
        for (unsigned k = 0; k < bags_a_turn(n) && (bag = mail_take(n, i, SIM_SHARDS_MAX)); k++)
            mesh_on_mail(n->mesh, bag);
    }
    net_turn(n);
    for (uint32_t i = 0; i < n->shards; i++)
        mail_append(&n->mail[SIM_SHARDS_MAX][i], mesh_outbox_take(n->mesh, i));
}

void world_node_turn(struct world_node *n)
{
    uint32_t first = (uint32_t)world_random(n->world, n->shards);
    if (!n->node || n->world->now_ms < n->stalled_until_ms)
        return;
    for (uint32_t i = 0; i < n->shards; i++)
        shard_turn(n, (first + i) % n->shards);
    if (!n->mesh)
        return;
    mesh_turn(n);
    replicas_turn(n);
    old_disk_turn(n);
}

bool world_node_is_busy(const struct world_node *n)
{
    for (uint32_t i = 0; i < n->shards; i++) {
        const struct shard *sh = node_shard(n->node, i);
        if (n->commits[i].under_way || shard_seal_state(sh) != SHARD_SEAL_NOTHING ||
            sh->persist.retry_ms > sh->now_ms || sh->persist.flush_ms)
            return true;
    }
    for (uint32_t i = 0; i <= SIM_SHARDS_MAX; i++) {
        for (uint32_t k = 0; k <= SIM_SHARDS_MAX; k++) {
            if (n->mail[i][k])
                return true;
        }
    }
    return false;
}
