/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/backlog_info.h"

#include <stdlib.h>

#include "node/core/backlog/backlog.h"
#include "node/core/partition/state.h"
#include "node/core/session/queue_disk.h"
#include "proto/base/mem.h"

typedef void job_fn(void *ctx, const struct msg *job, bool was_sent);

static void jobs_each(struct session *s, uint32_t max, job_fn *fn, void *ctx)
{
    struct sendq *q = s->q;
    for (uint64_t seq = q ? sendq_low(q) : 0; q && max && seq < q->next; seq++) {
        if (seq >= q->sent && !queue_fetch(s, seq))
            return;
        const struct slot *job = ring_at(&q->win, seq);
        if (job->msg)
            fn(ctx, job->msg, job->state != SLOT_READY);
        max -= job->msg != NULL;
    }
}

static void on_oldest(void *created_ms, const struct msg *job, bool was_sent)
{
    (void)was_sent;
    *(uint64_t *)created_ms = job->created_ms;
}

static uint64_t list_length(const struct list *all)
{
    uint64_t n = 0;
    list_each (l, all)
        n++;
    return n;
}

/* After a start, jobs that had been sent count neither as queued nor as in flight until they are dispatched.
 */
static uint64_t jobs_count(const struct sendq *q)
{
    uint64_t n = q ? (uint64_t)q->queued + q->inflight : 0;
    for (uint64_t seq = q ? q->sent : 0; q && seq < q->win.end; seq++)
        n += ring_at(&q->win, seq)->state == SLOT_RESEND;
    return n;
}

static struct backlog_info info_of(const struct group_backlog *b)
{
    const struct sendq *q = b->session->q;
    const uint64_t wall_ms = b->shard->wall_ms;
    struct backlog_info info = {.name = backlog_name(b), .waiting_bytes = q ? q->queued_bytes : 0};
    uint64_t created_ms = wall_ms;
    jobs_each(b->session, 1, on_oldest, &created_ms);
    for (uint32_t i = 0; i < b->consumers_n; i++)
        info.in_flight += list_length(&b->consumers[i]->leases);
    info.waiting = jobs_count(q) - info.in_flight;
    info.oldest_ms = wall_ms > created_ms ? wall_ms - created_ms : 0;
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
        const struct group_backlog *b = container_of(l, struct group_backlog, link);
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

static struct session *session_of(struct shard *sh, struct group_name name)
{
    uint8_t *id = mem_alloc(backlog_id_size(name));
    const struct bytes key = backlog_id_put(id, name);
    const struct group_backlog *b =
        backlog_find(sh, sh->partitions ? sh->partitions->led[node_partition(sh->node, key)] : NULL, key);
    free(id);
    return b ? b->session : NULL;
}

bool backlog_peek(struct shard *sh, struct group_name name, uint32_t max, job_fn *fn, void *ctx)
{
    struct session *s = session_of(sh, name);
    if (s)
        jobs_each(s, max < BACKLOG_PEEK_MAX ? max : BACKLOG_PEEK_MAX, fn, ctx);
    return s != NULL;
}

bool backlog_purge(struct shard *sh, struct group_name name, uint64_t *count)
{
    struct session *s = session_of(sh, name);
    if (!s)
        return false;
    *count = jobs_count(s->q);
    session_end(s);
    return true;
}
