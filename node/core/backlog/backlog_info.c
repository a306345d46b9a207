/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/backlog_info.h"

#include <stdlib.h>

#include "node/core/backlog/backlog.h"
#include "node/core/backlog/dead_letter.h"
#include "node/core/backlog/dead_letter_retry.h"
#include "node/core/backlog/job_end.h"
#include "node/core/backlog/keep.h"
#include "node/core/backlog/lease.h"
#include "node/core/partition/alone.h"
#include "node/core/partition/state.h"
#include "node/core/session/queue_disk.h"
#include "proto/base/mem.h"

/* The number of the oldest job that is not done, from this one on; 0: there is none. The job is in memory
 * then. */
static uint64_t job_next(struct session *s, uint64_t from)
{
    struct sendq *q = s->q;
    for (uint64_t seq = q && from < sendq_low(q) ? sendq_low(q) : from; q && seq < q->next; seq++) {
        if (seq >= q->sent && !queue_fetch(s, seq))
            break;
        if (ring_at(&q->win, seq)->msg)
            return seq;
    }
    return 0;
}

static struct backlog_info info_of(struct group_backlog *b)
{
    const uint64_t wall_ms = b->shard->wall_ms, oldest = job_next(b->session, 0);
    const uint64_t created_ms = oldest ? ring_at(&b->session->q->win, oldest)->msg->created_ms : wall_ms;
    jobs_measure(b);
    struct backlog_info info = {.name = backlog_name(b),
                                .waiting_bytes = backlog_session_bytes(b->session),
                                .totals = b->totals,
                                .rates = b->rates};
    for (uint32_t i = 0; i < b->consumers_n; i++)
        info.in_flight += b->consumers[i]->held;
    info.waiting = jobs_count(b) - info.in_flight;
    info.oldest_ms = wall_ms > created_ms ? wall_ms - created_ms : 0;
    if (b->shard->now_ms < b->losses.until_ms)
        info.losses = b->losses;
    info.awaits_workers = b->session->subs_n && !b->consumers_n;
    if (b->session->is_orphaned && backlog_members_online(b) < 0)
        info.orphan_left_ms = backlog_orphan_left_ms(b);
    backlog_limits(b, &info.len_max, &info.bytes_max);
    return info;
}

bool backlogs_exist(const struct node *n, uint32_t shard)
{
    return __atomic_load_n(&n->shards[shard]->backlogs_n, __ATOMIC_RELAXED) != 0;
}

void backlogs_each(struct shard *sh, void (*fn)(void *ctx, const struct backlog_info *info), void *ctx)
{
    if (!sh->groups)
        return;
    list_each (l, &sh->groups->backlogs) {
        struct group_backlog *b = container_of(l, struct group_backlog, link);
        if (!b->session)
            continue;
        const struct backlog_info info = info_of(b);
        fn(ctx, &info);
    }
}

void group_members_each(struct shard *sh, void (*fn)(void *ctx, const struct group_member_info *info),
                        void *ctx)
{
    if (!sh->groups)
        return;
    list_each (l, &sh->groups->members) {
        const struct group_member *m = container_of(l, struct group_member, link);
        fn(ctx, &(struct group_member_info){.name = backlog_id_read(bytes_of(m->id, m->id_n)),
                                            .client_id = session_id(m->session),
                                            .deliveries = m->deliveries,
                                            .leases = m->leases,
                                            .is_stalled = m->session->is_stalled || m->is_holding_up});
    }
}

/* NULL: it has no session on this shard. */
static struct group_backlog *backlog_named(struct shard *sh, struct group_name name)
{
    uint8_t *id = mem_alloc(backlog_id_size(name));
    const struct bytes key = backlog_id_put(id, name);
    struct group_backlog *b =
        backlog_find(sh, node_is_alone(sh) ? NULL : sh->partitions->led[queue_place(sh, key)], key);
    free(id);
    return b && b->session ? b : NULL;
}

static struct job_info job_info_of(const struct group_backlog *b, uint64_t seq)
{
    const struct sendq *q = b->session->q;
    const struct lease *l = seq < q->sent ? lease_find(b, seq) : NULL;
    struct job_info job = {.msg = ring_at(&q->win, seq)->msg,
                           .id = seq,
                           .attempts = l ? l->attempts : 0,
                           .is_held = l && l->holder};
    job.props = msg_props(job.msg);
    if (backlog_is_dead_letters(b)) {
        const struct dead_letter letter = dead_letter_read(job.props);
        job.props = letter.props;
        job.worker = letter.worker;
        job.attempts = letter.attempts;
        job.reason = letter.reason;
    }
    return job;
}

bool backlog_peek(struct shard *sh, struct group_name name, uint32_t max,
                  void (*fn)(void *ctx, const struct job_info *job), void *ctx)
{
    const struct group_backlog *b = backlog_named(sh, name);
    uint64_t seq = 0;
    for (uint32_t i = 0; b && i < max && i < BACKLOG_PEEK_MAX && (seq = job_next(b->session, seq + 1)); i++) {
        const struct job_info job = job_info_of(b, seq);
        fn(ctx, &job);
    }
    return b != NULL;
}

static bool has_job(const struct group_backlog *b, uint64_t id)
{
    uint64_t seq = 0;
    for (uint32_t i = 0; i < BACKLOG_PEEK_MAX && seq < id && (seq = job_next(b->session, seq + 1)); i++)
        if (seq == id)
            return true;
    return false;
}

bool backlog_peek_one(struct shard *sh, struct group_name name, uint64_t id,
                      void (*fn)(void *ctx, const struct job_info *job), void *ctx)
{
    const struct group_backlog *b = backlog_named(sh, name);
    if (!b || !has_job(b, id))
        return false;
    const struct job_info job = job_info_of(b, id);
    fn(ctx, &job);
    return true;
}

bool backlog_purge(struct shard *sh, struct group_name name, uint64_t id, uint64_t *count)
{
    struct group_backlog *b = backlog_named(sh, name);
    if (!b || (id != JOBS_ALL && !has_job(b, id)))
        return false;
    struct lease *l = id != JOBS_ALL ? lease_find(b, id) : NULL;
    *count = 1;
    if (id == JOBS_ALL)
        *count = jobs_end_all(b, JOB_END_PURGED);
    else if (l)
        lease_end(b, l, JOB_END_PURGED);
    else
        job_end(b, id, JOB_END_PURGED);
    backlog_wake(b);
    return true;
}

bool backlog_retry(struct shard *sh, struct group_name name, uint64_t id, uint64_t *count)
{
    struct group_backlog *b = group_is_dead_letters(name.group) ? backlog_named(sh, name) : NULL;
    if (!b || (id != JOBS_ALL && !has_job(b, id)))
        return false;
    *count = id == JOBS_ALL ? jobs_count(b) : 1;
    if (id == JOBS_ALL)
        dead_letters_retry(b);
    else
        dead_letter_retry(b, id);
    return true;
}
