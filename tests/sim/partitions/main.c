/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/state.h"
#include "node/core/shard_i.h"
#include "proto/base/hash.h"
#include "tests/sim/partitions/sim.h"

#include <inttypes.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static const char usage[] =
    "covey-sim-partitions [--from SEED] [--seeds N] [--seconds N] [--trace]\n"
    "                     [--nodes N] [--partitions N] [--mixed-shards] [--no-ids] [--blobs] [--histories]\n"
    "                     [--imports | --breaks | --handovers | --mirrors | --sick] [--old-disks]\n"
    "\n"
    "Replicated sessions on Raft under random faults. The seed chooses the number of nodes, the\n"
    "timers, cluster.without_majority, and which kinds of faults there are: changes of leaders;\n"
    "links too; nodes and their disks too; long outages too. Stops at the first finding.\n"
    "Without --nodes there are 3 or 5, and without --partitions 4.\n"
    "Traffic and faults last 15 simulated seconds, or --seconds. The first fault comes within 2.\n"
    "With --mixed-shards each node has 1, 3, 12 or 20 shards, changing at each start.\n"
    "With --no-ids some clients connect without a client id.\n"
    "With --blobs some payloads are so large that streams send them in parts.\n"
    "With --histories there are histories and their readers. It does not go with --mirrors.\n"
    "With --imports the sessions are local at first, and are imported under faults. In 3 seeds of\n"
    "7 a single node grows without faults instead, which duplicates and reorders nothing.\n"
    "With --breaks the only faults are broken connections between nodes, which double nothing.\n"
    "With --handovers leaders only hand over, which loses and doubles nothing with any QoS.\n"
    "With --mirrors there are delayed messages, and requests for a server that comes and goes.\n"
    "With --old-disks most faults are those of nodes, and a lost disk is restored from a snapshot.\n"
    "With --sick one node is full, slow, dead or has a wrong clock, or one link is cut, for 25 s.\n";

enum {
    LOCAL_MS = 4000,
    TRAFFIC_SECONDS = 15,
    SICK_MS = RECOVERY_MS + 10000,
    SLOW_COMMIT_MS = 500,
    SETTLE_MS = 60000,
    QUIET_MS = 300,
    SHORT_MS_MAX = 3000,
    OUTAGE_MS_MAX = 14000,
    SERVED_OUTAGE_MS_MAX = 30000, /* long enough to count as dead */
};

struct run run;

static struct {
    uint64_t nodes; /* 0: by the seed */
    uint64_t partitions, seconds;
    bool has_mixed_shards, has_no_ids, has_histories, has_blobs, has_old_disks;
} options = {.partitions = WORLD_PARTITIONS, .seconds = TRAFFIC_SECONDS};

/* One node is in trouble at a time, or two of five or more. */
static struct {
    uint64_t until_ms; /* 0: none is */
    uint64_t next_ms;
} trouble;

void finding(const char *fmt, ...)
{
    va_list ap;
    world_trace_print(run.world);
    printf("seed %" PRIu64 ": ", run.seed);
    va_start(ap, fmt);
    vprintf(fmt, ap);
    va_end(ap);
    printf("\n");
    fflush(stdout);
    _Exit(1);
}

/* A failed assertion names its seed too. */
static char abort_text[64];
static size_t abort_text_n;

static void on_abort(int number)
{
    (void)number;
    _Exit(write(STDOUT_FILENO, abort_text, abort_text_n) < 0 ? 2 : 1);
}

/* ---- faults ---- */

static void node_trouble(uint32_t node, uint32_t other)
{
    struct world *w = run.world;
    /* Local sessions and local outboxes have one disk. */
    const bool may_wipe = run.stage == STAGE_REPLICATED && !w->serves && world_is_safe(w);
    uint64_t what = world_random(w, options.has_old_disks ? 6 : 3);
    if (what == 0) {
        world_stop(w, node);
        trouble.until_ms += 2 * STOP_MS;
        return;
    }
    world_kill(w, node);
    if (what == 1 && w->nodes_n >= 5 && world_chance(w, 50)) {
        world_kill(w, other);
        run.ailing |= 1u << other;
    }
    if (what == 1 || !may_wipe)
        return;
    (options.has_old_disks ? world_restore : world_wipe)(w, node);
    run.totals.disks_lost++;
}

static void trouble_begin(void)
{
    struct world *w = run.world;
    uint32_t node = (uint32_t)world_random(w, w->nodes_n);
    uint32_t other = (node + 1 + (uint32_t)world_random(w, w->nodes_n - 1)) % w->nodes_n;
    bool is_long = run.faults == FAULTS_OUTAGES && world_chance(w, 50);
    uint32_t ms = 1 + (uint32_t)world_random(w, !is_long    ? SHORT_MS_MAX
                                                : w->serves ? SERVED_OUTAGE_MS_MAX
                                                            : OUTAGE_MS_MAX);
    trouble.until_ms = w->now_ms + ms;
    if (is_long)
        run.outage_until_ms = trouble.until_ms + 15000; /* the nodes take their time to meet again */
    uint64_t what = run.has_only_breaks ? 0 : world_random(w, run.faults >= FAULTS_NODES ? 8 : 5);
    what = is_long && w->serves && world_chance(w, 50) ? 3 : what;
    what = options.has_old_disks && world_chance(w, 60) ? 5 : what;
    run.ailing = (uint32_t)(what != 0 && what != 2) << node;
    if (what == 0) {
        world_break(w, node, other);
    } else if (what == 1) {
        world_stall(w, node, ms);
    } else if (what == 2) {
        world_cut_link(w, node, other);
    } else if (what == 3) {
        for (other = 0; other < w->nodes_n; other++)
            if (other != node)
                world_cut_link(w, node, other);
    } else if (what == 4) {
        world_hold_raft(w, node, ms);
    } else {
        node_trouble(node, other);
    }
}

static void sickness_begin(void)
{
    struct world *w = run.world;
    const uint32_t node = (uint32_t)world_random(w, w->nodes_n);
    const uint64_t what = run.seed % 5;
    run.changed_ms = w->now_ms;
    run.ailing = (uint32_t)(what != 2) << node;
    trouble.until_ms = w->now_ms + SICK_MS;
    run.outage_until_ms = what >= 2 ? w->now_ms + RECOVERY_MS : 0;
    if (what == 0)
        world_disk_full(w, node, true);
    else if (what == 1)
        w->nodes[node].disk_delay_ms = SLOW_COMMIT_MS;
    else if (what == 2)
        world_cut_link(w, node, (node + 1) % w->nodes_n);
    else
        world_kill(w, node);
    if (what != 4)
        return;
    world_clock_jump(w, node, 2 * 24 * 3600 * 1000); /* beyond the expiry of the sessions */
    world_up(w, node, WORLD_SAME_ADDRESS);
}

static void faults_step(void)
{
    struct world *w = run.world;
    if (trouble.until_ms && w->now_ms >= trouble.until_ms) {
        world_heal(w);
        for (uint32_t i = 0; i < w->nodes_n; i++) {
            world_disk_full(w, i, false);
            w->nodes[i].disk_delay_ms = 0;
            if (!world_is_up(w, i))
                world_up(w, i, WORLD_SAME_ADDRESS);
        }
        trouble.until_ms = run.ailing = 0;
        run.changed_ms = w->now_ms;
    }
    if (run.is_ending || run.has_sick_node || (run.is_growing && run.stage == STAGE_IMPORTING))
        return;
    if (!run.has_only_breaks && !world_random(w, run.stage == STAGE_IMPORTING ? 15 : 150))
        (run.has_only_handovers ? world_hand_over : world_depose)(w,
                                                                  (uint32_t)world_random(w, w->partitions_n));
    for (uint32_t i = 0; options.has_old_disks && i < w->nodes_n; i++)
        if (!w->nodes[i].old_disk.own || (!w->nodes[i].old_disk.may_be_outdated && !world_random(w, 1000)))
            world_snapshot(w, i);
    /* A fault begins when all nodes have been linked for a while, so that short ones do not add up. */
    if (trouble.until_ms || !world_is_linked(w))
        trouble.next_ms = w->now_ms + 500 + world_random(w, 1500);
    else if (run.faults > FAULTS_LEADERS && w->now_ms >= trouble.next_ms)
        trouble_begin();
}

/* ---- a run ---- */

static bool are_imports_done(void)
{
    for (uint32_t i = 0; i < run.world->nodes_n; i++)
        if (!world_is_up(run.world, i) || peers_get(&node_peers(run.world->nodes[i].node)->shards_importing))
            return false;
    return true;
}

static void step(void)
{
    if (run.stage == STAGE_IMPORTING && are_imports_done()) {
        world_trace(run.world, "all sessions are IMPORTED");
        run.stage = STAGE_REPLICATED;
    }
    if (trouble.until_ms || !world_is_linked(run.world))
        run.troubled_ms = run.world->now_ms;
    if (run.has_mirrors)
        requests_step();
    world_step(run.world);
    judge_deaths();
    clients_step();
    if (options.has_histories)
        readers_step();
    balance_step();
    if (run.has_blobs)
        budgets_step();
}

static const char *promises_missing(void)
{
    const char *missing = options.has_histories ? readers_missing() : NULL;
    if (!missing && run.has_blobs && !budgets_are_free())
        return "a large payload stays in a transfer or at an edge";
    return missing ? missing : judge_missing();
}

static void settle(void)
{
    const uint64_t until_ms = run.world->now_ms + SETTLE_MS;
    for (uint64_t since_ms = run.world->now_ms; run.world->now_ms < since_ms + QUIET_MS;) {
        const char *missing = !clients_are_settled() ? "a client waits"
                              : trouble.until_ms     ? "trouble"
                              : !run.world->is_unfounded && !world_is_safe(run.world)
                                  ? "a partition lacks a replica"
                                  : promises_missing();
        if (missing && run.world->now_ms > until_ms)
            finding("%s", missing);
        since_ms = missing ? run.world->now_ms : since_ms;
        for (int i = 0; i < 10; i++) {
            step();
            if (run.is_ending)
                faults_step();
        }
    }
}

/* Imports must lose nothing without the pause either: it has a time limit, and 0.3.0 has none. */
static void import_pauses_skip(void)
{
    for (const struct world_node *n = run.world->nodes; n < run.world->nodes + run.world->nodes_n; n++)
        for (uint32_t i = 0; i < n->shards; i++)
            node_shard(n->node, i)->partitions->import_pause.is_over = true;
}

/* The first fault comes while the imports begin. */
static void local_run(void)
{
    struct world *w = run.world;
    for (const uint64_t until_ms = w->now_ms + LOCAL_MS; w->now_ms < until_ms;)
        step();
    world_trace(w, "the partitions are FOUNDED");
    run.stage = STAGE_IMPORTING;
    judge_on_founding();
    if (run.seed % 7 > 3)
        import_pauses_skip();
    world_set_founded(w, true);
    trouble.next_ms = w->now_ms + world_random(w, 400);
}

static uint32_t one_of(uint64_t *dice, const uint32_t choices[4])
{
    *dice = hash_u64(*dice, 1);
    return choices[*dice >> 62];
}

/* Clean publishers get errors after forward_ms, so that is short only in runs in which they may get some. */
static struct world_timers timers_draw(uint64_t dice)
{
    struct world_timers t = {.forward_ms = 5000, .has_old_disks = options.has_old_disks};
    if (run.faults > FAULTS_LEADERS && !run.has_only_breaks)
        t.forward_ms = one_of(&dice, (const uint32_t[]){100, 300, 1000, 5000});
    t.gather_ms = one_of(&dice, (const uint32_t[]){0, 8, 50, 200});
    t.election_ms = one_of(&dice, (const uint32_t[]){500, 800, 800, 1000});
    t.lead_back_ms =
        run.has_only_breaks ? UINT32_MAX : one_of(&dice, (const uint32_t[]){1000, 5000, 60000, 60000});
    t.log_bytes = one_of(&dice, (const uint32_t[]){2 << 10, 32 << 10, 32 << 20, 32 << 20});
    t.has_rounds = one_of(&dice, (const uint32_t[]){0, 1, 1, 1});
    t.blob_bytes = one_of(&dice, (const uint32_t[]){0, 0, 1, 2}); /* payloads are numbers */
    t.piece_bytes = one_of(&dice, (const uint32_t[]){0, 12, 20, 32000});
    t.outbox_memory_bytes = one_of(&dice, (const uint32_t[]){1, 400, 2000, 4 << 20});
    t.journal_cost = one_of(&dice, (const uint32_t[]){0, 16 << 10, 256 << 10, 16 << 20});
    t.slice_size = one_of(&dice, (const uint32_t[]){0, 0, 1, 3});
    if (run.has_blobs) {
        t.blob_bytes = 4096;
        t.payloads = (struct payload_conf){.shared_bytes_min = 16000, .piece_bytes = 9000};
        t.stall_ms = 900;
        t.payloads.window_bytes = one_of(&dice, (const uint32_t[]){20000, 60000, 200000, 4 << 20});
        t.payloads.budget_bytes = one_of(&dice, (const uint32_t[]){1, 1, 300000, 128 << 20});
        if (run.has_only_handovers) /* all QoS 0 is owed there, which a full budget may drop */
            t.payloads.budget_bytes = PAYLOAD_CONF_DEFAULT.budget_bytes;
        t.piece_bytes = 32000;
        t.blob_window_bytes = 16000;
    }
    return t;
}

static void world_make(uint64_t seed)
{
    static const struct group_settings impatient = {
        .name = "g", .ack_timeout_ms = 1000, .dead_letter_topic = ""};
    const struct world_timers timers = timers_draw(seed);
    const uint32_t nodes = seed / 4 % 4 ? 3 : 5, shards = 1 + (uint32_t)(seed / 16 % 3);
    const struct world_size size = {.nodes = options.nodes ? (uint32_t)options.nodes : nodes,
                                    .shards = options.has_mixed_shards ? SHARDS_MIXED : shards,
                                    .partitions = (uint32_t)options.partitions};
    struct world *w = run.world = world_new_timed(seed, size, &timers);
    w->raft_break_percent = run.has_only_breaks || run.has_only_handovers ? 0 : w->raft_break_percent;
    for (uint32_t i = 0; seed % 3 == 0 && i < w->nodes_n; i++) {
        w->nodes[i].settings.backlogs.groups = &impatient;
        w->nodes[i].settings.backlogs.groups_n = 1;
    }
    for (uint32_t i = 0; run.has_blobs && i < w->nodes_n; i++)
        w->nodes[i].settings.outbuf_bytes_max = 16 << 20;
    for (uint32_t i = 0; seed % 5 == 4 && i < w->nodes_n; i++)
        w->nodes[i].settings.share_strategy = SHARE_HASH_TOPIC;
}

static void seed_run(uint64_t seed, const char *mode, bool is_tracing)
{
    const bool has_imports = strcmp(mode, "--imports") == 0, has_only_breaks = strcmp(mode, "--breaks") == 0;
    const bool has_only_handovers = strcmp(mode, "--handovers") == 0,
               has_sick_node = strcmp(mode, "--sick") == 0;
    fflush(stdout);
    abort_text_n =
        (size_t)snprintf(abort_text, sizeof abort_text, "seed %" PRIu64 ": an assertion has failed\n", seed);
    run = (struct run){.seed = seed,
                       .faults = has_only_breaks         ? FAULTS_LINKS
                                 : has_only_handovers    ? FAULTS_LEADERS
                                 : has_sick_node         ? FAULTS_OUTAGES
                                 : options.has_old_disks ? (seed % 4 ? FAULTS_NODES : FAULTS_OUTAGES)
                                                         : (enum faults)(seed % FAULT_KINDS),
                       .has_only_handovers = has_only_handovers,
                       .has_only_breaks = has_only_breaks,
                       .has_sick_node = has_sick_node,
                       .has_mirrors = strcmp(mode, "--mirrors") == 0,
                       .has_blobs = options.has_blobs,
                       .totals = run.totals,
                       .has_imports = has_imports,
                       .is_growing = has_imports && seed % 7 < 3,
                       .stage = has_imports ? STAGE_LOCAL : STAGE_REPLICATED};
    memset(&trouble, 0, sizeof trouble);
    world_make(seed);
    if (is_tracing)
        world_trace_live(run.world);
    judge_init();
    progress_init();
    clients_init();
    if (options.has_no_ids)
        clients_drop_ids();
    requests_init();
    if (options.has_histories)
        readers_init();
    if (has_imports)
        world_set_founded(run.world, false);
    if (has_imports && seed % 7 < 5 && !options.has_histories)
        world_set_first_alone(run.world);
    if (has_imports && options.has_histories)
        readers_add_local_histories();
    settle();
    run.world->serves = seed % 5 < 2 && !has_imports && !has_sick_node && !options.has_histories;
    clients_start_publishing();
    if (has_imports)
        local_run();
    if (has_sick_node)
        sickness_begin();
    for (const uint64_t until_ms = run.world->now_ms + (has_sick_node ? SICK_MS : options.seconds * 1000);
         run.world->now_ms < until_ms; step())
        faults_step();
    run.is_ending = true;
    settle();
    judge_count();
    clients_fini();
    run.totals.leaders += world_elections(run.world);
    world_free(run.world);
}

static bool number_read(const char *text, uint64_t *out)
{
    char *end = NULL;
    *out = text ? strtoull(text, &end, 10) : 0;
    return text && end != text && !*end;
}

int main(int argc, char **argv)
{
    uint64_t from = 1, seeds = 1;
    const char *mode = "";
    bool is_tracing = false;
    for (int i = 1; i < argc; i++) {
        uint64_t *number = strcmp(argv[i], "--from") == 0         ? &from
                           : strcmp(argv[i], "--seeds") == 0      ? &seeds
                           : strcmp(argv[i], "--seconds") == 0    ? &options.seconds
                           : strcmp(argv[i], "--nodes") == 0      ? &options.nodes
                           : strcmp(argv[i], "--partitions") == 0 ? &options.partitions
                                                                  : NULL;
        if (strcmp(argv[i], "--trace") == 0) {
            is_tracing = true;
        } else if (strcmp(argv[i], "--mixed-shards") == 0) {
            options.has_mixed_shards = true;
        } else if (strcmp(argv[i], "--blobs") == 0) {
            options.has_blobs = true;
        } else if (strcmp(argv[i], "--old-disks") == 0) {
            options.has_old_disks = true;
        } else if (strcmp(argv[i], "--no-ids") == 0) {
            options.has_no_ids = true;
        } else if (strcmp(argv[i], "--histories") == 0) {
            options.has_histories = true;
        } else if (!strcmp(argv[i], "--imports") || !strcmp(argv[i], "--breaks") ||
                   !strcmp(argv[i], "--handovers") || !strcmp(argv[i], "--mirrors") ||
                   !strcmp(argv[i], "--sick")) {
            mode = argv[i];
        } else if (!number || !number_read(argv[++i], number)) {
            fputs(usage, stderr);
            return 2;
        }
    }
    signal(SIGABRT, on_abort);
    for (uint64_t seed = from; seed < from + seeds; seed++)
        seed_run(seed, mode, is_tracing);
    const struct totals *t = &run.totals;
    printf("%" PRIu64 " seeds, no finding: %" PRIu64 " messages acknowledged, %" PRIu64 " delivered, %" PRIu64
           " wills, %" PRIu64 " connections, %" PRIu64 " leaders, %" PRIu64 " lost disks\n",
           seeds, t->acked, t->delivered, t->wills, t->connections, t->leaders, t->disks_lost);
    printf("%" PRIu64 " deliveries judged. Not judged: %" PRIu64
           " for subscriptions made during a fault, %" PRIu64
           " for clean subscribers when a node died, %" PRIu64 " after a local session; the order of %" PRIu64
           " during imports\n",
           t->judged, t->unjudged[UNJUDGED_SUBSCRIPTION], t->unjudged[UNJUDGED_CLEAN],
           t->unjudged[UNJUDGED_LOCAL], t->unjudged[UNJUDGED_IMPORT]);
    printf("%" PRIu64 " waits for an answer judged, the longest of %" PRIu64 " ms\n", t->answers,
           t->answer_ms_max);
    if (options.has_histories)
        printf("%" PRIu64 " messages recorded, %" PRIu64 " read, %" PRIu64 " gaps\n", t->recorded, t->read,
               t->gaps);
    return 0;
}
