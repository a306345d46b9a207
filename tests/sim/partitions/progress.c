/* SPDX-License-Identifier: Apache-2.0 */
/* The promise of progress, for the persistent clients of healthy nodes while at most one node ails or one
 * link is cut:
 *
 * - a client that waits for a CONNACK or an acknowledgement gets one within RECOVERY_MS
 * - once a fault has lasted for RECOVERY_MS, it gets one within ANSWER_MS, and no CONNECT is refused */
#include "tests/sim/partitions/sim.h"

enum { ANSWER_MS = 2000 };

static uint64_t waits_since_ms[CLIENTS]; /* 0: it does not wait, or is not judged */

void progress_init(void)
{
    memset(waits_since_ms, 0, sizeof waits_since_ms);
}

static bool is_judged(uint32_t node)
{
    return run.stage == STAGE_REPLICATED && !(run.ailing >> node & 1) && __builtin_popcount(run.ailing) <= 1;
}

static bool has_recovered(uint64_t at_ms)
{
    return run.has_sick_node && at_ms >= run.changed_ms + RECOVERY_MS;
}

void progress_waits(uint32_t client, uint32_t node)
{
    const uint64_t now_ms = run.world->now_ms;
    uint64_t *since_ms = &waits_since_ms[client];
    *since_ms = !is_judged(node) ? 0 : *since_ms ? *since_ms : now_ms;
    if (!*since_ms || *since_ms > now_ms)
        return;
    const uint64_t waited_ms = now_ms - *since_ms;
    run.totals.answer_ms_max = waited_ms > run.totals.answer_ms_max ? waited_ms : run.totals.answer_ms_max;
    if (waited_ms > RECOVERY_MS || (waited_ms > ANSWER_MS && has_recovered(now_ms - ANSWER_MS)))
        finding("client %u has had no answer for %u ms at the healthy node %u", client, (unsigned)waited_ms,
                node);
}

void progress_answered(uint32_t client)
{
    run.totals.answers += waits_since_ms[client] != 0;
    waits_since_ms[client] = 0;
}

void progress_pauses(uint32_t client, uint64_t ms)
{
    waits_since_ms[client] += waits_since_ms[client] ? ms : 0;
}

void progress_refused(uint32_t client, uint32_t node)
{
    if (is_judged(node) && has_recovered(run.world->now_ms))
        finding("client %u was refused at the healthy node %u", client, node);
}
