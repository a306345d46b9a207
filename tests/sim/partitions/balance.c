/* SPDX-License-Identifier: Apache-2.0 */
/* The balance of each backlog: the jobs that it has received have ended, wait, or are held by a member. The
 * workers of this simulator fail no job for good, and nobody purges. So a job ends only at a worker. */
#include <inttypes.h>

#include "node/core/backlog/backlog_info.h"
#include "node/core/shard_i.h"
#include "tests/sim/partitions/sim.h"

enum { PERIOD_STEPS = 16 };

static void backlog_check(void *ctx, const struct backlog_info *b)
{
    const struct job_totals *t = &b->totals;
    uint64_t ended = 0;
    (void)ctx;
    for (unsigned why = 0; why < JOB_ENDS; why++)
        ended += t->ended[why];
    if (t->received != ended + b->waiting + b->in_flight)
        finding("a backlog has received %" PRIu64 " jobs, but %" PRIu64 " have ended, %" PRIu64
                " wait and %" PRIu64 " are held",
                t->received, ended, b->waiting, b->in_flight);
    if (ended != t->ended[JOB_END_ACKNOWLEDGED] + t->ended[JOB_END_HANDED_OVER])
        finding("a job has ended without a worker");
}

void balance_step(void)
{
    static uint64_t seed, steps;
    const struct world *w = run.world;
    steps = seed == run.seed ? steps + 1 : 0;
    seed = run.seed;
    for (const struct world_node *n = w->nodes; steps % PERIOD_STEPS == 0 && n < w->nodes + w->nodes_n; n++)
        for (uint32_t i = 0; n->node && i < n->node->conf.shards; i++)
            backlogs_each(n->node->shards[i], backlog_check, NULL);
}
