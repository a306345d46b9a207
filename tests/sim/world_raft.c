/* SPDX-License-Identifier: Apache-2.0 */
/* The simulator's stand-in for node/replication/io and cluster/raft/io. */
#include "tests/sim/world_raft.h"

#include "cluster/raft/placement.h"
#include "node/core/partition/dispatch.h"
#include "node/replication/survey_input.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum { SURVEY_MS = 100, CALL_WAITS_PERCENT = 20, FAULTS_DIVISOR = 50 };

/* ---- calls between the shards and the replicated store ---- */

static void call_push(struct list *to, const struct raft_call *call)
{
    struct raft_call *own = mem_dup(call, sizeof *call);
    list_push(to, &own->link);
}

static void on_submit(void *ctx, const struct leadership *lead, struct store_batch *batch)
{
    struct raft_node *r = ctx;
    call_push(&r->from_shards, &(struct raft_call){.what = CALL_SUBMIT, .arg = batch, .lead = *lead});
}

static void on_answered(void *ctx, uint32_t partition)
{
    struct raft_node *r = ctx;
    call_push(&r->from_shards, &(struct raft_call){.what = CALL_ANSWERED, .lead.partition = partition});
}

static void on_call(void *ctx, uint32_t partition, void (*fn)(struct shard *sh, void *arg), void *arg)
{
    struct raft_node *r = ctx;
    call_push(&r->to_shard[partition % r->node->shards], &(struct raft_call){.fn = fn, .arg = arg});
}

/* A leadership that has ended may lose its replica before the shard has closed the partition. */
static void on_resign(void *ctx, const struct leadership *lead, enum err cause)
{
    struct raft_node *r = ctx;
    if (cause == OK)
        call_push(&r->from_shards, &(struct raft_call){.what = CALL_RESIGN, .lead = *lead});
    else
        CHECK(cause == ERR_CLOSED && r->leads.of[lead->partition].lead.epoch != lead->epoch);
}

static struct multiraft *on_raft(void *ctx)
{
    return ((struct raft_node *)ctx)->raft;
}

static struct store *on_file(void *ctx)
{
    return ((struct raft_node *)ctx)->file;
}

static struct raft_call *call_take(struct world *w, struct list *calls)
{
    const bool waits = list_is_empty(calls) || world_chance(w, CALL_WAITS_PERCENT);
    return waits ? NULL : container_of(list_pop(calls), struct raft_call, link);
}

static void call_free(struct raft_call *call)
{
    if (call->what == CALL_SUBMIT) {
        store_batch_fini(call->arg);
        free(call->arg);
    }
    free(call);
}

static void calls_drop(struct list *calls)
{
    for (struct list *at; (at = list_pop(calls));) {
        struct raft_call *call = container_of(at, struct raft_call, link);
        if (call->what == CALL_SHARD)
            leads_call_drop(call->arg);
        call_free(call);
    }
}

void replicas_shard_turn(struct world_node *n, uint32_t shard)
{
    struct list now;
    struct list *calls = &raft_node_of(n)->to_shard[shard];
    list_init(&now);
    list_splice(&now, calls); /* a call that these calls make belongs to the next turn */
    for (struct raft_call *call; (call = call_take(n->world, &now)); call_free(call))
        call->fn(node_shard(n->node, shard), call->arg);
    list_splice(&now, calls);
    list_splice(calls, &now);
}

/* ---- the disk ---- */

static void on_commit_begin(void *ctx, struct store_batch *batch, bool is_lazy)
{
    struct raft_node *r = ctx;
    struct world *w = r->node->world;
    CHECK(!r->batch);
    r->batch = batch;
    r->way = is_lazy ? STORE_LAZILY : STORE_UNDER_LOAD;
    store_journal_set(r->file, w->timers.journal_cost, 0);
    if (is_lazy && w->timers.journal_cost) {
        r->commit_ms = w->now_ms;
        return;
    }
    r->commit_ms = w->now_ms + r->node->disk_delay_ms +
                   world_random(w, world_chance(w, 1) ? 10 * w->raft_commit_ms : w->raft_commit_ms);
}

static bool on_may_commit(void *ctx)
{
    const struct world *w = ((struct raft_node *)ctx)->node->world;
    return !w->timers.has_rounds || w->now_ms % 16 < 12;
}

/* A failed commit silences all groups of the node for a second, so it is rarer than in the node's own store.
 */
static void commit_step(struct raft_node *r)
{
    struct world *w = r->node->world;
    const struct store_batch *batch = r->batch;
    if (!batch || w->now_ms < r->commit_ms || w->now_ms < r->node->disk_hangs_until_ms)
        return;
    const bool fails = world_random(w, 100 * FAULTS_DIVISOR) < w->fault_percent;
    CHECK(fails || store_commit_by(r->file, &batch, 1, r->way) == OK);
    r->batch = NULL;
    multiraft_on_commit(r->raft, fails ? ERR_IO : OK, w->now_ms);
}

void replicas_commit_some(struct world_node *n)
{
    const struct raft_node *r = raft_node_of(n);
    if (r->batch && world_chance(n->world, 50))
        CHECK(store_commit_by(r->file, &r->batch, 1, r->way) == OK);
    else if (r->batch)
        store_mem_tear(r->file, r->batch, n->world->now_ms * 0x9e3779b97f4a7c15u);
}

void replicas_wipe(struct world_node *n)
{
    struct raft_node *r = raft_node_of(n);
    store_close(r->file);
    r->file = store_new_mem();
}

/* ---- members and outages ---- */

static void members_tell(struct raft_node *r, const struct survey *s)
{
    const struct world *w = r->node->world;
    uint64_t keys[REPLICATION_NODES_MAX];
    r->members = 0;
    for (uint32_t i = 0; i < s->members_n; i++) {
        keys[i] = s->members[i].key;
        for (uint32_t k = 0; k < w->nodes_n; k++)
            r->members |= (uint32_t)(w->nodes[k].member == keys[i]) << k;
    }
    multiraft_set_members(r->raft, keys, s->members_n, w->now_ms);
}

static void outage_tell(struct raft_node *r, const struct partition_outage *outage)
{
    if (partition_outage_eq(outage, &r->outage))
        return;
    r->outage = *outage;
    world_trace(r->node->world, "n%u: outage spills=%llx is_local=%llx", r->node->number,
                (unsigned long long)outage->spills, (unsigned long long)outage->is_local);
    for (uint32_t i = 0; i < r->node->shards; i++)
        partitions_on_outage(node_shard(r->node->node, i), mem_dup(outage, sizeof *outage));
}

static void survey_run(struct raft_node *r)
{
    const struct world *w = r->node->world;
    const struct partition_outage unfounded = {
        .is_local = UINT64_MAX, .has_no_groups = true, .is_alone = w->is_first_alone && r->node->number == 0};
    static struct survey s; /* too large for every stack frame of the sanitizers */
    struct mesh_info info;
    s = (struct survey){.expect = w->nodes_n,
                        .serves = w->serves,
                        .up_ms = w->now_ms - r->started_ms,
                        .groups_n = w->partitions_n,
                        .unknown = peers_get(&node_peers(r->node->node)->partitions_unknown)};
    r->survey_ms = w->now_ms + SURVEY_MS;
    mesh_info(r->node->mesh, &info);
    survey_members_take(&s, &info, w->now_ms);
    members_tell(r, &s);
    survey_groups_take(&s, r->raft);
    multiraft_set_expect(r->raft,
                         survey_may_found(&s) && !w->is_unfounded ? s.expect : MULTIRAFT_NO_FOUNDING);
    const struct partition_outage outage = survey_outage(&s);
    outage_tell(r, w->is_unfounded ? &unfounded : &outage);
    multiraft_set_room(r->raft, !r->node->disk_full);
    leads_tell_room(&r->leads);
    free(info.peers);
}

void world_set_founded(struct world *w, bool is_founded)
{
    w->is_unfounded = !is_founded;
    for (struct raft_node *r = w->raft->nodes; r < w->raft->nodes + w->nodes_n; r++) {
        CHECK(!r->raft || is_founded || !multiraft_is_founded(r->raft));
        if (r->raft)
            survey_run(r);
    }
}

void world_set_first_alone(struct world *w)
{
    w->is_first_alone = true;
    world_set_founded(w, false);
}

/* ---- a turn ---- */

static void events_pass(struct raft_node *r)
{
    struct multiraft_event event;
    while (multiraft_event_take(r->raft, &event)) {
        r->node->old_disk.is_set_aside_due |= event.kind == MULTIRAFT_SET_ASIDE;
        CHECK((event.kind != MULTIRAFT_SET_ASIDE || r->node->old_disk.own) &&
              event.kind != MULTIRAFT_REBUILD && event.kind != MULTIRAFT_SUPERSEDED);
        r->node->world->raft->leaderships += event.kind == MULTIRAFT_LEAD;
        leads_on_event(&r->leads, &event);
    }
}

void replicas_turn(struct world_node *n)
{
    struct raft_node *r = raft_node_of(n);
    struct world *w = n->world;
    if (w->now_ms >= r->survey_ms)
        survey_run(r);
    commit_step(r);
    raft_net_deliver(r);
    events_pass(r);
    for (struct raft_call *call; (call = call_take(w, &r->from_shards)); call_free(call)) {
        if (call->what == CALL_SUBMIT)
            leads_submit(&r->leads, &call->lead, call->arg);
        else if (call->what == CALL_RESIGN)
            leads_resign(&r->leads, &call->lead, OK);
        else
            leads_on_answered(&r->leads, call->lead.partition);
    }
    leads_flush(&r->leads, w->now_ms);
    multiraft_flush(r->raft, w->now_ms);
    events_pass(r);
}

bool replicas_is_busy(const struct world *w)
{
    for (const struct raft_node *r = w->raft->nodes; r < w->raft->nodes + w->nodes_n; r++) {
        bool is_busy = !list_is_empty(&r->from_shards);
        for (uint32_t i = 0; i < SIM_SHARDS_MAX; i++)
            is_busy |= !list_is_empty(&r->to_shard[i]);
        for (uint32_t i = 0; i < w->partitions_n; i++)
            is_busy |= lead_slot_is_busy(&r->leads.of[i]);
        if (is_busy)
            return true;
    }
    return world_rows(w, STORE_HANDOFF) != 0;
}

/* ---- life ---- */

void replicas_init(struct world *w)
{
    w->raft = mem_zalloc(sizeof *w->raft);
    for (uint32_t i = 0; i < w->nodes_n; i++) {
        struct raft_node *r = &w->raft->nodes[i];
        *r = (struct raft_node){
            .node = &w->nodes[i], .file = store_new_mem(), .replicator = {r, on_submit, on_resign}};
        w->nodes[i].member = placement_key(w->nodes[i].name);
        w->nodes[i].replicator = &r->replicator;
        list_init(&r->from_shards);
        for (uint32_t k = 0; k < SIM_SHARDS_MAX; k++)
            list_init(&r->to_shard[k]);
        for (uint32_t k = 0; k < SIM_NODES_MAX; k++)
            list_init(&r->links[k].inbox);
    }
}

void replicas_fini(struct world *w)
{
    for (uint32_t i = 0; i < w->nodes_n; i++)
        store_close(w->raft->nodes[i].file);
    free(w->raft);
}

void replicas_start(struct world_node *n)
{
    static const struct multiraft_host raft_host = {raft_net_send, raft_net_backlog, on_commit_begin,
                                                    on_may_commit};
    static const struct leads_host leads_host = {on_raft, on_file, on_call, on_answered};
    struct raft_node *r = raft_node_of(n);
    struct world *w = n->world;
    struct multiraft_conf conf;
    multiraft_conf_default(&conf);
    conf.host = &raft_host;
    conf.ctx = r;
    conf.store = r->file;
    conf.log = &n->log;
    conf.member = n->member;
    conf.seed = world_random(w, UINT64_MAX);
    conf.wall_ms = world_node_clock_ms(n);
    conf.groups = w->partitions_n;
    conf.notice_ms = HANDOVER_NOTICE_MS;
    conf.expect = MULTIRAFT_NO_FOUNDING;
    conf.election_ms = w->timers.election_ms;
    conf.lead_back_ms = w->timers.lead_back_ms;
    conf.log_bytes = w->timers.log_bytes;
    CHECK(multiraft_new(&r->raft, &conf, w->now_ms) == OK);
    r->leads =
        (struct leads){.host = &leads_host, .ctx = r, .log = &n->log, .has_rounds = w->timers.has_rounds};
    r->started_ms = w->now_ms;
    r->outage = (struct partition_outage){0};
    survey_run(r);
}

void replicas_stop(struct world_node *n)
{
    multiraft_set_mode(raft_node_of(n)->raft, MULTIRAFT_STOPPING);
}

void replicas_drop(struct world_node *n)
{
    struct raft_node *r = raft_node_of(n);
    leads_close(&r->leads);
    calls_drop(&r->from_shards);
    for (uint32_t i = 0; i < SIM_SHARDS_MAX; i++)
        calls_drop(&r->to_shard[i]);
    multiraft_free(r->raft);
    CHECK(store_journal_open(r->file) == OK);
    r->raft = NULL;
    r->batch = NULL;
    r->members = 0;
    raft_net_drop(r);
}
