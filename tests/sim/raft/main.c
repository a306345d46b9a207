/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/raft/sim.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

static const char usage[] =
    "covey-sim-raft [SCENARIO | scenarios] [--from SEED] [--seeds N] [--nodes N] [--trace]\n"
    "\n"
    "Without a scenario: random faults, on 2, 3, 5 or 9 nodes as the seed chooses. Stops at the first "
    "finding.\n";

/* A failed assertion, in Covey or in libraft, names its seed too. */
static char abort_text[64];
static size_t abort_text_n;

static void on_abort(int number)
{
    (void)number;
    _Exit(write(STDOUT_FILENO, abort_text, abort_text_n) < 0 ? 2 : 1);
}

static void seed_begin(uint64_t seed)
{
    fflush(stdout);
    abort_text_n =
        (size_t)snprintf(abort_text, sizeof abort_text, "seed %" PRIu64 ": an assertion has failed\n", seed);
}

static bool scenarios_run(const struct scenario *scenarios, const char *name, uint64_t from, uint64_t seeds)
{
    bool is_found = false;
    for (const struct scenario *s = scenarios; s->name; s++) {
        if (strcmp(name, "scenarios") != 0 && strcmp(name, s->name) != 0)
            continue;
        is_found = true;
        world.story = s->name;
        for (uint64_t seed = from; seed < from + seeds; seed++) {
            seed_begin(seed);
            s->run(seed);
            world_fini();
        }
        printf("%s: %" PRIu64 " seeds, no finding\n", s->name, seeds);
    }
    return is_found;
}

static void scenarios_list(const struct scenario *scenarios)
{
    for (const struct scenario *s = scenarios; s->name; s++)
        fprintf(stderr, "  %s\n", s->name);
}

static void seeds_run(uint64_t from, uint64_t seeds, uint32_t nodes)
{
    struct world sum = {0};
    for (uint64_t seed = from; seed < from + seeds; seed++) {
        seed_begin(seed);
        faults_run(seed, nodes);
        for (uint32_t group = 0; group < world.conf.groups; group++)
            sum.acked[0] += world.acked[group];
        sum.elections += world.elections;
        sum.fills += world.fills;
        sum.disks_lost += world.disks_lost;
        sum.commits_failed += world.commits_failed;
        sum.recoveries += world.recoveries;
        sum.imports += world.imports;
        sum.repaired += world.repaired;
        sum.lost += world.lost;
        sum.rebuilds += world.rebuilds;
        world_fini();
    }
    printf("%" PRIu64 " seeds, no finding: %" PRIu64 " batches, %" PRIu64 " leaders, %" PRIu64
           " fills, %" PRIu64 " lost disks, %" PRIu64 " failed commits, %" PRIu64
           " forced recoveries, %" PRIu64 " imports\n",
           seeds, sum.acked[0], sum.elections, sum.fills, sum.disks_lost, sum.commits_failed, sum.recoveries,
           sum.imports);
    printf("damage: %" PRIu64 " records repaired, %" PRIu64 " without a good copy, %" PRIu64
           " stores rebuilt\n",
           sum.repaired, sum.lost, sum.rebuilds);
}

static bool number_read(const char *text, uint64_t *out)
{
    char *end = NULL;
    *out = text ? strtoull(text, &end, 10) : 0;
    return text && end != text && !*end;
}

int main(int argc, char **argv)
{
    uint64_t from = 1, seeds = 1, nodes = 0;
    const char *scenario = NULL;
    bool is_ok = true;
    for (int i = 1; is_ok && i < argc; i++) {
        if (strcmp(argv[i], "--trace") == 0)
            world.is_tracing = true;
        else if (strcmp(argv[i], "--from") == 0)
            is_ok = number_read(argv[++i], &from);
        else if (strcmp(argv[i], "--seeds") == 0)
            is_ok = number_read(argv[++i], &seeds);
        else if (strcmp(argv[i], "--nodes") == 0)
            is_ok = number_read(argv[++i], &nodes) && nodes >= 2 && nodes <= NODES_MAX;
        else
            scenario = argv[i];
    }
    signal(SIGABRT, on_abort);
    if (is_ok && !scenario)
        seeds_run(from, seeds, (uint32_t)nodes);
    if (is_ok && scenario) {
        is_ok = scenarios_run(scenarios_leaders, scenario, from, seeds);
        is_ok |= scenarios_run(scenarios_fitness, scenario, from, seeds);
        is_ok |= scenarios_run(scenarios_members, scenario, from, seeds);
        is_ok |= scenarios_run(scenarios_damage, scenario, from, seeds);
        is_ok |= scenarios_run(scenarios_snapshots, scenario, from, seeds);
    }
    if (is_ok)
        return 0;
    fprintf(stderr, "%s\nScenarios:\n", usage);
    scenarios_list(scenarios_leaders);
    scenarios_list(scenarios_fitness);
    scenarios_list(scenarios_members);
    scenarios_list(scenarios_damage);
    scenarios_list(scenarios_snapshots);
    return 2;
}
