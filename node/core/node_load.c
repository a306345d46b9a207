/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/node.h"

#include "node/core/access/bans_change.h"
#include "node/core/backlog/job.h"
#include "node/core/partition/dispatch.h"
#include "node/core/retain/delayed.h"
#include "node/core/retain/retained.h"
#include "node/core/roam/handoff.h"
#include "node/core/roam/notice.h"
#include "node/core/session/session_load.h"
#include "node/core/shard_i.h"

/* What a node finds in its store when it starts. */

enum { SESSIONS_SHIFT = 32 /* sessions that a shard makes between two starts, as a power of two */ };

/* No session gets the number of one that was here before: other nodes, and what is noted of messages, go by
 * it. */
static uint64_t numbers_first(const struct node *n, uint64_t number_max)
{
    const uint64_t next = number_max / NODE_SHARDS_MAX + 1, of_this_start = n->conf.epoch << SESSIONS_SHIFT;
    return next > of_this_start ? next : of_this_start;
}

enum err node_load(struct node *n)
{
    uint64_t number_max;
    enum err e = sessions_load(n, &number_max);
    uint64_t first = numbers_first(n, number_max);
    for (uint32_t i = 0; i < n->conf.shards; i++)
        n->shards[i]->session_next = first;
    if (e == OK)
        e = bans_load(n);
    delayed_load(n);
    if (e == OK)
        e = retained_load(n);
    for (uint32_t i = 0; e == OK && n->conf.partitions.count && i < n->conf.shards; i++)
        e = partitions_load(n->shards[i]);
    e = e == OK ? notices_load(n) : e;
    e = e == OK ? jobs_load(n) : e;
    return e == OK ? handoff_load(n) : e;
}
