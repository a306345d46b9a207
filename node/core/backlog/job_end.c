/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/job_end.h"

#include "node/core/backlog/backlog_base.h"
#include "node/core/note.h"
#include "node/core/publish_out.h"
#include "node/core/session/persist.h"
#include "proto/base/check.h"

enum { RATE_PERIOD_MS = 5000 };

static_assert(C_JOBS_DROPPED - C_JOBS_ACKNOWLEDGED + 1 == JOB_ENDS, "a counter for each end, in their order");

uint64_t jobs_count(const struct group_backlog *b)
{
    return sendq_unfinished(b->session->q);
}

/* The node's counters leave out dead letters: those have ended as jobs. */
void jobs_count_in(struct group_backlog *b)
{
    b->totals.received++;
    b->shard->counters.v[C_JOBS_RECEIVED] += !backlog_is_dead_letters(b);
}

void jobs_count_end(struct group_backlog *b, enum job_end why, uint64_t n)
{
    b->totals.ended[why] += n;
    if (!backlog_is_dead_letters(b))
        b->shard->counters.v[(unsigned)C_JOBS_ACKNOWLEDGED + why] += n;
}

void job_end(struct group_backlog *b, uint64_t seq, enum job_end why)
{
    struct sendq *q = b->session->q;
    const struct slot *job = ring_at(&q->win, seq);
    CHECK(ring_has(&q->win, seq) && job->msg); /* a job ends once */
    if (why == JOB_END_EXPIRED) {
        COUNT(b->shard, DROPPED_EXPIRED);
        note_drop_queued(b->session, job->msg, JOURNAL_EXPIRED);
    }
    if (job->state == SLOT_READY)
        sendq_count_out(q, job);
    q->inflight += seq >= q->sent;
    jobs_count_end(b, why, 1);
    session_acked(b->session, seq);
}

uint64_t jobs_end_all(struct group_backlog *b, enum job_end why)
{
    char id[LOG_ESCAPED_MAX];
    const uint64_t n = jobs_count(b);
    if (n)
        LOG(b->shard->node->conf.log, LOG_WARNING, "backlog deleted backlog=\"%s\" jobs=%llu why=\"%s\"",
            log_escape(id, backlog_id(b)), (unsigned long long)n,
            why == JOB_END_PURGED ? "an operator has purged it"
            : b->expiry_reason    ? b->expiry_reason
                                  : "its last subscription has ended, and shared_groups does not keep it");
    jobs_count_end(b, why, n);
    session_end(b->session);
    return n;
}

void jobs_measure(struct group_backlog *b)
{
    struct job_totals *t = &b->totals;
    struct job_rates *r = &b->rates;
    if (!b->is_counted) {
        const uint64_t before = t->received;
        t->received = jobs_count(b);
        for (unsigned why = 0; why < JOB_ENDS; why++)
            t->received += t->ended[why];
        r->received += t->received - before;
        b->is_counted = true;
    }
    const uint64_t now_ms = b->shard->now_ms, passed_ms = now_ms - r->at_ms;
    const uint64_t done = t->ended[JOB_END_ACKNOWLEDGED] + t->ended[JOB_END_HANDED_OVER];
    if (!r->at_ms)
        r->at_ms = now_ms;
    else if (passed_ms >= RATE_PERIOD_MS)
        *r = (struct job_rates){.received_tenths = (t->received - r->received) * 10000 / passed_ms,
                                .done_tenths = (done - r->done) * 10000 / passed_ms,
                                .at_ms = now_ms,
                                .received = t->received,
                                .done = done};
}
