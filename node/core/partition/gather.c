/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/gather.h"

#include "node/core/partition/announce.h"
#include "node/core/session/queue_disk.h"

enum { STATE_GATHER_MS = 100, GATHER_MS_MAX = 64, SESSIONS_A_STEP = 8 };

static bool is_wanted_now(const struct partition *p)
{
    const struct persist *ps = &p->persist;
    return ps->urgent || ps->waiting_n || ps->ops.ops || announcer_is_due(p) || partition_is_full(p);
}

/* Returns true if a session has something overdue. Those that have nothing to store any more leave the batch.
 * The states of all partitions are due at the same moments, and so share a commit. */
static bool sessions_look(struct partition *p)
{
    const uint64_t now_ms = p->shard->now_ms, step_ms = p->shard->node->conf.partitions.gather_ms;
    const bool are_states_due =
        p->next_check_ms && now_ms / STATE_GATHER_MS != p->last_check_ms / STATE_GATHER_MS;
    bool is_due = false;
    uint64_t n = 0;
    list_each_safe (l, &p->persist.sessions) {
        struct session *s = container_of(l, struct session, dirty_link);
        is_due |= (s->q && queue_has_overdue(s->q)) || (s->state_dirty && are_states_due);
        if (s->state_dirty || (s->q && s->q->sealed < s->q->next))
            n++;
        else
            list_del(l);
    }
    const uint64_t more_ms = step_ms * (n / SESSIONS_A_STEP);
    p->last_check_ms = now_ms;
    p->next_check_ms = n ? now_ms + step_ms + (more_ms < GATHER_MS_MAX ? more_ms : GATHER_MS_MAX) : 0;
    return is_due;
}

bool partition_gathers(const struct partition *p)
{
    return p->shard->node->conf.partitions.gather_ms && p->handover.stage != HANDOVER_DRAINING;
}

bool partition_batch_is_due(struct partition *p)
{
    if (!partition_gathers(p))
        return is_wanted_now(p) || !list_is_empty(&p->persist.sessions);
    return (p->shard->now_ms >= p->next_check_ms && sessions_look(p)) || is_wanted_now(p);
}
