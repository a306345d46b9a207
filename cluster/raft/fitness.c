/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/fitness.h"

#include "proto/base/log.h"

enum {
    SLOW_MS = 250,
    SLOW_COMMITS = 3,   /* make a node slow, unless a quick one comes between them */
    QUICK_COMMITS = 10, /* in a row, of half that time at most, end that */
    STUCK_MS = 1000,    /* one commit that lasts so long makes it slow too */
    PROBE_MS = 500,
    COMMIT_BYTES_MIN = 256 << 10,
    BYTES_A_MS = 4096, /* the slowest disk that is not called slow */
};

bool commit_is_late(const struct multiraft *m, uint32_t ms)
{
    const uint64_t flushed = store_journal_flushes(m->conf.store).begun - m->flushed_before;
    return m->now_ms - m->commit_began_ms >= ms + (m->committing.n + flushed) / BYTES_A_MS;
}

static void slow_set(struct multiraft *m, bool is_slow)
{
    LOG(m->conf.log, is_slow ? LOG_WARNING : LOG_NOTICE, "raft %s commit_ms=%llu",
        is_slow ? "disk_slow" : "disk_quick_again", (unsigned long long)(m->now_ms - m->commit_began_ms));
    m->is_slow = is_slow;
    m->contrary_commits = 0;
    m->is_status_changed = true;
}

/* Only a large commit shows the speed of the disk. */
static void speed_note(struct multiraft *m)
{
    if (m->committing.n < COMMIT_BYTES_MIN)
        return;
    const uint64_t bytes = m->committing.n * m->conf.tick_ms / (m->now_ms - m->commit_began_ms + 1);
    m->commit_bytes_max = (m->commit_bytes_max + (bytes > COMMIT_BYTES_MIN ? bytes : COMMIT_BYTES_MIN)) / 2;
}

void fitness_on_commit(struct multiraft *m)
{
    speed_note(m);
    const bool is_quick = !commit_is_late(m, SLOW_MS / 2);
    const bool is_contrary = m->is_slow ? is_quick : commit_is_late(m, SLOW_MS);
    if (!m->is_slow && !is_quick && !is_contrary)
        return;
    m->contrary_commits = is_contrary ? m->contrary_commits + 1 : 0;
    if (m->contrary_commits == (m->is_slow ? QUICK_COMMITS : SLOW_COMMITS))
        slow_set(m, !m->is_slow);
}

void fitness_tick(struct multiraft *m)
{
    if (!m->is_slow && m->is_committing && commit_is_late(m, STUCK_MS))
        slow_set(m, true);
    m->is_dirty |= m->is_slow && !m->is_committing && m->now_ms - m->commit_began_ms >= PROBE_MS;
}

int fitness_compare(const struct node_status *a, const struct node_status *b)
{
    if (a->has_room != b->has_room)
        return a->has_room - b->has_room;
    if (a->is_slow != b->is_slow)
        return b->is_slow - a->is_slow;
    return a->reached && b->reached ? (a->reached > b->reached) - (a->reached < b->reached) : 0;
}
