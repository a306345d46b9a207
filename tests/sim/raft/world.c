/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/raft/sim.h"

#include "cluster/raft/placement.h"
#include "proto/base/check.h"

#include <inttypes.h>
#include <stdio.h>

enum { HOUSEKEEPING_MS = 50, START_MS = 1000, STOP_MS_MAX = 1500, TURNS_A_MS_MAX = 2000 };

struct world world;

uint32_t random_below(uint32_t n)
{
    return (uint32_t)((placement_score(1, world.random += 0x9e3779b97f4a7c15ull) >> 32) * n >> 32);
}

void fail(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    printf("%s%sseed %" PRIu64 ": at %" PRIu64 " ms, ", world.story ? world.story : "",
           world.story ? ", " : "", world.seed, world.now_ms);
    vprintf(format, args);
    va_end(args);
    printf("\n");
    fflush(stdout);
    _Exit(1);
}

void trace(const char *format, ...)
{
    if (!world.is_tracing)
        return;
    va_list args;
    va_start(args, format);
    printf("%6" PRIu64 " ", world.now_ms);
    vprintf(format, args);
    va_end(args);
    printf("\n");
    fflush(stdout);
}

static void log_write(struct log_sink *sink, enum log_level level, const char *line, size_t n)
{
    (void)level;
    trace("n%u %.*s", container_of(sink, struct node, log)->number, (int)n, line);
}

/* ---- members ---- */

uint32_t members_count(void)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < world.nodes_n; i++)
        count += world.nodes[i].is_member;
    return count;
}

struct node *node_by_id(uint64_t id)
{
    for (struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        if (n->is_member && n->disk->id == id)
            return n;
    }
    return NULL;
}

static void members_tell(struct node *n)
{
    uint64_t members[NODES_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < world.nodes_n; i++) {
        if (world.nodes[i].is_member)
            members[count++] = world.nodes[i].member;
    }
    n->raft->conf.expect = world.conf.expect; /* an operator who shrinks a cluster lowers this too */
    multiraft_set_members(n->raft, members, count, world.now_ms);
    n->members_ms = UINT64_MAX;
}

/* The news of a change reaches each node at a time of its own. */
static void members_announce(void)
{
    for (struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        n->members_ms = world.now_ms + random_below(400);
        n->due_ms = world.now_ms;
    }
}

struct node *node_add(void)
{
    CHECK(world.nodes_n < NODES_MAX);
    struct node *n = &world.nodes[world.nodes_n];
    *n = (struct node){.number = world.nodes_n++,
                       .member = (uint64_t)random_below(UINT32_MAX) << 8 | world.nodes_n,
                       .is_member = true,
                       .disk = disk_new(),
                       .start_ms = UINT64_MAX,
                       .log = {.level = world.is_tracing ? LOG_DEBUG : LOG_ERROR + 1, .write = log_write}};
    members_announce();
    return n;
}

void node_forget(struct node *n)
{
    trace("n%u is forgotten", n->number);
    node_die(n, DEATH_KILL, UINT64_MAX);
    node_disk_replace(n, disk_new());
    n->is_member = false;
    if (world.conf.expect > members_count())
        world.conf.expect = members_count();
    members_announce();
}

/* ---- life and death ---- */

void node_disk_replace(struct node *n, struct disk *disk)
{
    CHECK(!n->raft);
    disk->capacity = n->disk->capacity;
    disk_free(n->disk);
    n->disk = disk;
    world.disks_lost++;
}

static void set_aside(struct node *n)
{
    if (!n->disk->may_be_set_aside && !n->disk->is_restored)
        fail("n%u sets aside a disk that may be needed", n->number);
    trace("n%u sets its disk aside", n->number);
    const bool keeps_copies = n->raft && multiraft_keeps_copies(n->raft);
    node_die(n, DEATH_KILL, 0);
    node_disk_replace(n, keeps_copies ? snapshot_copies_keep(n) : disk_new());
}

void node_start(struct node *n)
{
    static const struct multiraft_host host = {net_send, net_backlog, disk_commit_begin, NULL};
    struct multiraft_conf conf = world.conf;
    if (n->disk->is_rebuild_due && !damage_rebuild(n))
        return;
    conf.host = &host;
    conf.damage_ctx = n;
    conf.ctx = n;
    conf.store = n->disk->store;
    conf.log = &n->log;
    conf.member = n->member;
    conf.zone = n->zone;
    conf.seed = (uint64_t)random_below(UINT32_MAX) << 32 | random_below(UINT32_MAX);
    conf.wall_ms = world.now_ms + random_below(300);
    enum err e = multiraft_new(&n->raft, &conf, world.now_ms);
    if (e == ERR_CORRUPT) {
        set_aside(n);
        return;
    }
    n->disk->is_rebuild_due = e == ERR_IO;
    if (n->disk->is_rebuild_due)
        return;
    EXPECT(e == OK);
    trace("n%u starts as %016" PRIx64, n->number, multiraft_id(n->raft));
    n->starts++;
    n->due_ms = world.now_ms;
    members_tell(n);
    multiraft_set_mode(n->raft, n->mode);
}

void node_die(struct node *n, enum death how, uint64_t down_ms)
{
    n->start_ms = down_ms == UINT64_MAX ? down_ms : world.now_ms + down_ms;
    if (!n->raft)
        return;
    trace("n%u %s", n->number, how == DEATH_KILL ? "is killed" : "loses power");
    disk_commit_cut(n);
    multiraft_free(n->raft);
    CHECK(store_journal_open(n->disk->store) == OK); /* lazy commits are lost */
    n->raft = NULL;
    n->is_doomed = false;
    n->stalled_until_ms = 0;
    if (n->mode == MULTIRAFT_STOPPING)
        n->mode = MULTIRAFT_SERVING;
    memset(n->writers, 0, sizeof n->writers);
    net_on_death(n, how);
}

void node_set_mode(struct node *n, enum multiraft_mode mode)
{
    trace("n%u %s", n->number, mode == MULTIRAFT_STOPPING ? "stops" : "leaves");
    n->mode = mode;
    n->stop_ms = world.now_ms + STOP_MS_MAX;
    n->due_ms = world.now_ms;
    multiraft_set_mode(n->raft, mode);
}

/* ---- the loop ---- */

static uint64_t earlier(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static void events_take(struct node *n)
{
    struct multiraft_event e;
    while (n->raft && multiraft_event_take(n->raft, &e)) {
        n->disk->is_rebuild_due |= e.kind == MULTIRAFT_REBUILD;
        if (e.kind == MULTIRAFT_SET_ASIDE)
            set_aside(n);
        else if (e.kind == MULTIRAFT_REBUILD)
            node_die(n, DEATH_KILL, 0);
        else
            writer_on_event(n, &e);
    }
}

static void node_turn(struct node *n)
{
    if (n->members_ms <= world.now_ms)
        members_tell(n);
    net_deliver(n);
    disk_commit_step(n);
    uint64_t capacity = n->disk->capacity;
    multiraft_set_room(n->raft,
                       n->tight_until_ms <= world.now_ms && (!capacity || disk_used(n->disk) < capacity / 2));
    multiraft_set_usage(n->raft, world.used_bytes, capacity ? 0 : world.free_bytes);
    events_take(n);
    if (!n->raft)
        return;
    if (world.write_ms && n->write_ms <= world.now_ms) {
        writer_write(n);
        n->write_ms = world.now_ms + 1 + random_below(world.write_ms);
    }
    multiraft_flush(n->raft, world.now_ms);
    events_take(n);
    if (!n->raft)
        return;
    n->due_ms = earlier(earlier(multiraft_deadline_ms(n->raft), net_due_ms(n)), n->members_ms);
    n->due_ms = earlier(n->due_ms, n->batch ? n->commit_ms : UINT64_MAX);
    n->due_ms = earlier(n->due_ms, world.write_ms ? n->write_ms : UINT64_MAX);
    if (n->is_doomed)
        node_die(n, DEATH_POWER, random_below(1500));
}

static void housekeeping(void)
{
    world.housekeeping_ms = world.now_ms + HOUSEKEEPING_MS;
    for (struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        if (!n->raft && n->is_member && n->start_ms <= world.now_ms)
            node_start(n);
        damage_update(n);
        if (!n->raft || n->mode == MULTIRAFT_SERVING)
            continue;
        bool is_done = multiraft_is_handed_over(n->raft);
        if (n->mode == MULTIRAFT_STOPPING && (is_done || n->stop_ms <= world.now_ms))
            node_die(n, DEATH_KILL, n->start_ms == UINT64_MAX ? UINT64_MAX : random_below(2000));
        else if (n->mode == MULTIRAFT_LEAVING && is_done)
            node_forget(n);
    }
    net_update();
}

void world_run(uint64_t ms)
{
    uint64_t end = world.now_ms + ms;
    for (uint32_t turns = 0;; turns++) {
        struct node *next = NULL;
        uint64_t due = world.housekeeping_ms;
        for (struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
            uint64_t at = n->due_ms > n->stalled_until_ms ? n->due_ms : n->stalled_until_ms;
            if (n->raft && at < due) {
                due = at;
                next = n;
            }
        }
        if (due > end)
            break;
        if (due > world.now_ms) {
            world.now_ms = due;
            turns = 0;
        }
        if (turns > TURNS_A_MS_MAX)
            fail("a node is busy without end");
        if (next)
            node_turn(next);
        else
            housekeeping();
    }
    world.now_ms = end;
}

static void state_trace(void)
{
    for (uint32_t group = 0; group < world.conf.groups; group++) {
        for (const struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
            const struct group *g = n->raft ? &n->raft->groups[group] : NULL;
            char servers[CONFIG_SERVERS_MAX * 8 + 1] = "";
            if (!g || !g->record.identity.id)
                continue;
            for (const struct server *s = g->config.servers; s < g->config.servers + g->config.n; s++) {
                const struct node *other = node_by_id(s->id);
                snprintf(servers + strlen(servers), 8, " %s%d", s->is_voter ? "v" : "s",
                         other ? (int)other->number : -1);
            }
            trace("state n%u group=%u id=%04x term=%" PRIu64 " lead=%d copy=%u log=%" PRIu64 "..%" PRIu64
                  " applied=%" PRIu64 "%s%s",
                  n->number, group, (unsigned)(g->record.identity.id >> 48), g->record.term, g->lead.state,
                  g->log.copy, g->log.base, group_log_last(&g->log), g->record.applied, servers,
                  g->config.is_new ? " new" : "");
        }
    }
}

void world_await(const char *(*obstacle)(void), uint64_t ms)
{
    uint64_t end = world.now_ms + ms;
    for (const char *what = obstacle(); what; what = obstacle()) {
        if (world.now_ms >= end && world.is_tracing)
            state_trace();
        if (world.now_ms >= end)
            fail("after %" PRIu64 " ms, %s", ms, what);
        world_run(HOUSEKEEPING_MS);
    }
}

void world_init(uint64_t seed, uint32_t nodes, uint32_t groups)
{
    world = (struct world){.seed = seed,
                           .random = seed << 20,
                           .now_ms = START_MS,
                           .story = world.story,
                           .is_tracing = world.is_tracing,
                           .latency_ms = 3,
                           .disk_ms = 4,
                           .write_ms = 100,
                           .journal_cost = seed % 4 ? 8000u << seed % 4 * 2 : 0,
                           .value_bytes = 40};
    multiraft_conf_default(&world.conf);
    world.conf.groups = groups;
    world.conf.expect = nodes;
    world.conf.dead_ms = 5000;
    world.conf.lead_back_ms = 2000;
    world.conf.log_bytes = 4000;
    world.conf.window_bytes = 8000;
    world.conf.piece_bytes = 300;
    world.conf.unreadable_ms = 5000;
    world.conf.scrub = &world.scrub;
    world.conf.on_damage = damage_on_report;
    world.conf.placeholder_tables = 1u << STORE_QUEUE;
    world.scrub.interval_ms = 1500;
    for (uint32_t i = 0; i < nodes; i++)
        node_add();
}

void world_fini(void)
{
    for (struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++)
        node_die(n, DEATH_KILL, UINT64_MAX);
    for (struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        disk_free(n->disk);
        snapshot_drop(n);
    }
    net_fini();
    oracle_fini();
}
