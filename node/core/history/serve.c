/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/history/serve.h"

#include "node/core/clock/own_time.h"
#include "node/core/history/ops.h"
#include "node/core/history/recording.h"
#include "node/core/history/request.h"
#include "node/core/history/space.h"
#include "node/core/history/state.h"
#include "node/core/partition/lead_check.h"
#include "node/core/partition/message.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"

enum {
    HOLD_MS = 2000,
    PASS_MS = 20, /* a live reader gets a page at most so often */
    READS_MAX = 16384,
};

/* A read looks its history up at each step, because that may end at any time. */
struct served_read {
    struct history_job job;
    struct list link;
    struct endpoint asker;
    struct leadership lead;
    struct bytes name;
    uint64_t awaited; /* it is held until this position is committed, */
    uint64_t held_until_ms;
    bool is_from_now;
    uint8_t text[];
};

static void result_send(struct shard *sh, const struct endpoint *asker, enum history_result result)
{
    SEND(sh, asker, history_page, .result = (uint8_t)result);
}

enum history_result history_lookup(struct shard *sh, const struct leadership *lead, struct bytes name,
                                   struct history **out)
{
    struct partition *p;
    *out = NULL;
    if (!history_belongs_here(sh, name, &p) || (p && (!leadership_eq(&p->lead, lead) || p->imports.is_first)))
        return HISTORY_UNAVAILABLE;
    *out = history_find(sh, p, name);
    if (*out)
        return HISTORY_OK;
    if (!history_definition_find(sh->settings, name))
        return HISTORY_NOT_FOUND;
    return members_lack_histories(sh) ? HISTORY_OLD_MEMBERS : HISTORY_UNAVAILABLE;
}

/* ---- scans ---- */

void history_job_drop(void *job)
{
    struct served_read *r = container_of(job, struct served_read, job);
    buffer_fini(&r->job.scanned.memory);
    free(r);
}

static void read_answer(struct shard *sh, struct served_read *r)
{
    const struct history_page *page = &r->job.scanned.page;
    const enum err e = r->job.result;
    if (e == OK)
        SEND(sh, &r->asker, history_page, .result = HISTORY_OK, .position = page->position,
             .since_ms = page->since_ms, .end = (uint8_t)page->end, .has_gap = page->has_gap,
             .messages = page->messages);
    else
        result_send(sh, &r->asker,
                    e == ERR_CORRUPT || e == ERR_IO ? HISTORY_UNREADABLE : HISTORY_UNAVAILABLE);
    if (e == ERR_CORRUPT && sh->partitions)
        history_damage_report(partition_led(sh->partitions, &r->lead));
    sh->histories->reads.n--;
    history_job_drop(&r->job);
}

static enum err scan_here(struct store_reader *reader, struct history_job *job)
{
    enum err e = store_read_begin(reader);
    if (e != OK)
        return e;
    e = history_scan_run(reader, &job->scan, &job->scanned);
    store_read_end(reader);
    return e;
}

static void read_start(struct shard *sh, struct served_read *r)
{
    const struct history_ops *ops = sh->node->conf.histories;
    struct history_scan *scan = &r->job.scan;
    struct history *h;
    if (history_lookup(sh, &r->lead, r->name, &h) != HISTORY_OK || h->session->number != scan->session) {
        r->job.result = ERR_CLOSED;
        read_answer(sh, r);
        return;
    }
    const struct partition *p = session_partition(h->session);
    scan->seq_end = h->session->q->next;
    scan->now_ms = sh->wall_ms + session_time_offset(h->session);
    scan->newest_run = h->newest_date.run;
    scan->skips = history_skips(p);
    if (r->is_from_now) /* the next leader may give a position again that is not committed */
        scan->after = r->awaited < h->committed ? r->awaited : h->committed;
    if (ops) {
        sh->histories->reads.scanning++;
        ops->scan(ops->ctx, &r->job);
        return;
    }
    r->job.result = scan_here(p ? p->reader : sh->reader, &r->job);
    read_answer(sh, r);
}

static void reads_start(struct shard *sh)
{
    struct histories *all = sh->histories;
    for (struct list *l; all->reads.scanning < HISTORY_JOBS_MAX && (l = list_pop(&all->reads.ready));)
        read_start(sh, container_of(l, struct served_read, link));
}

void history_on_scanned(struct shard *sh, void *job)
{
    sh->histories->reads.scanning--;
    read_answer(sh, container_of(job, struct served_read, job));
    reads_start(sh);
}

/* ---- reads ---- */

/* The time that a bound stands for, or `otherwise` if it is no time. */
static uint64_t time_of(uint8_t kind, uint64_t value, uint64_t now_ms, uint64_t otherwise)
{
    if (kind == HISTORY_FROM_AGE)
        return value < now_ms ? now_ms - value : 0;
    return kind == HISTORY_FROM_TIME ? value : otherwise;
}

static struct served_read *read_new(struct shard *sh, const struct history *h, const struct shard_message *m)
{
    const struct message_history_read *q = &m->history_read;
    const uint64_t now_ms = own_time_clock(sh);
    struct served_read *r = mem_alloc(sizeof *r + q->name.n + q->filter.n);
    uint8_t *text = r->text;
    *r = (struct served_read){.job = {.shard = sh->number, .partition = h->session->partition},
                              .asker = SENDER_OF(m),
                              .lead = q->to,
                              .held_until_ms = sh->now_ms + HOLD_MS,
                              .is_from_now = (q->from_kind == HISTORY_FROM_AGE && !q->from) ||
                                             (q->from_kind == HISTORY_FROM_TIME && q->from > now_ms &&
                                              q->from > h->newest / HISTORY_POSITIONS_A_MS)};
    r->name = bytes_keep(&text, q->name);
    r->job.scan = (struct history_scan){
        .session = h->session->number,
        .filter = bytes_keep(&text, q->filter),
        .resumes = q->from_kind == HISTORY_FROM_POSITION && q->from,
        .after = q->from_kind == HISTORY_FROM_POSITION ? q->from : 0,
        .since_ms = r->is_from_now ? 0 : time_of(q->from_kind, q->from, now_ms, q->since_ms),
        .holes_after = r->is_from_now ? h->newest : 0,
        .until_position = q->until_kind == HISTORY_FROM_POSITION ? q->until : UINT64_MAX,
        .until_ms = time_of(q->until_kind, q->until, now_ms, UINT64_MAX),
        .every_ms = q->every_ms,
        .with_expired = q->with_expired,
        .limit = q->limit};
    return r;
}

static enum history_result read_judge(const struct history *h, const struct message_history_read *q)
{
    struct topic_filter f;
    if (!h->session->subs_n || h->deleter.id ||
        (h->stage != HISTORY_OPEN && q->from_kind != HISTORY_FROM_POSITION) ||
        h->session->shard->histories->reads.n >= READS_MAX)
        return HISTORY_UNAVAILABLE;
    return topic_filter_parse(q->filter, 0, &f) == TOPIC_OK &&
                   topic_filter_covers(history_topic(h), q->filter)
               ? HISTORY_OK
               : HISTORY_NOT_COVERED;
}

/* A position in the future would hide all messages until then, so the read goes on at the newest one, after a
 * gap. A deposed leader may only lack its successor's messages. False: the read is an ordinary one. */
static bool future_read_answer(const struct history *h, const struct shard_message *m)
{
    const struct message_history_read *q = &m->history_read;
    struct shard *sh = h->session->shard;
    if (q->from_kind != HISTORY_FROM_POSITION || q->waits || q->from <= h->newest ||
        q->from < history_clock(sh))
        return false;
    if (h->session->partition && !partition_lead_check(session_partition(h->session)))
        result_send(sh, &SENDER_OF(m), HISTORY_UNAVAILABLE);
    else
        SEND(sh, &SENDER_OF(m), history_page, .result = HISTORY_OK, .position = h->committed,
             .end = HISTORY_PAGE_NEWEST, .has_gap = true);
    return true;
}

void history_on_read(struct shard *sh, const struct shard_message *m)
{
    const struct message_history_read *q = &m->history_read;
    struct history *h;
    enum history_result result = history_lookup(sh, &q->to, q->name, &h);
    result = result == HISTORY_OK ? read_judge(h, q) : result;
    if (result != HISTORY_OK) {
        result_send(sh, &SENDER_OF(m), result);
        return;
    }
    if (future_read_answer(h, m))
        return;
    struct histories *all = sh->histories;
    struct served_read *r = read_new(sh, h, m);
    if (q->from_kind != HISTORY_FROM_POSITION) { /* a new reader sees all that was recorded before it came */
        r->awaited = h->unstored_bytes ? h->recorded : h->committed;
        history_flush(h);
    } else if (q->waits) {
        r->awaited = q->from + 1;
    }
    all->reads.n++;
    all->reads.is_pass_due |= q->waits;
    list_push(q->waits || r->awaited > h->committed ? &all->reads.held : &all->reads.ready, &r->link);
    reads_start(sh);
}

uint64_t history_reads_due_ms(const struct shard *sh)
{
    const struct histories *all = sh->histories;
    return all->reads.is_pass_due && !list_is_empty(&all->reads.held) ? all->reads.pass_ms + PASS_MS
                                                                      : UINT64_MAX;
}

void history_reads_release(struct shard *sh)
{
    struct histories *all = sh->histories;
    if (sh->now_ms < history_reads_due_ms(sh))
        return;
    all->reads.is_pass_due = false;
    list_each_safe (l, &all->reads.held) {
        const struct served_read *r = container_of(l, struct served_read, link);
        struct history *h;
        if (history_lookup(sh, &r->lead, r->name, &h) == HISTORY_OK && h->committed < r->awaited &&
            sh->now_ms < r->held_until_ms)
            continue;
        all->reads.pass_ms = sh->now_ms;
        list_del(l);
        list_push(&all->reads.ready, l);
    }
    reads_start(sh);
}

void history_reads_fini(struct shard *sh)
{
    list_splice(&sh->histories->reads.ready, &sh->histories->reads.held);
    list_each_safe (l, &sh->histories->reads.ready)
        history_job_drop(&container_of(l, struct served_read, link)->job);
}

/* ---- deletion ---- */

static void on_history_deleted(struct shard *sh, void *asker, enum reason code)
{
    result_send(sh, asker, code < RC_UNSPECIFIED_ERROR ? HISTORY_OK : HISTORY_UNREADABLE);
    free(asker);
}

void history_on_delete(struct shard *sh, const struct shard_message *m)
{
    char shown[LOG_ESCAPED_MAX];
    const struct bytes name = m->history_delete.name;
    struct history *h;
    const enum history_result result = history_definition_find(sh->settings, name)
                                           ? HISTORY_STILL_DEFINED
                                           : history_lookup(sh, &m->history_delete.to, name, &h);
    if (result != HISTORY_OK) {
        result_send(sh, &SENDER_OF(m), result);
        return;
    }
    LOG(sh->node->conf.log, LOG_NOTICE, "history deleting name=%s messages=%u", log_escape(shown, name),
        h->session->q->queued);
    h->deleter = SENDER_OF(m); /* an earlier one times out, and asks again */
    h->is_retention_due = true;
}

void history_deletions_finish(struct shard *sh)
{
    list_each_safe (l, &sh->histories->all) {
        struct history *h = container_of(l, struct history, link);
        if (!h->deleter.id || h->is_retention_due || !history_is_running(h))
            continue;
        history_size_tell(h);
        session_await_store(
            h->session, pending_new_call(on_history_deleted, free, mem_dup(&h->deleter, sizeof h->deleter)));
        session_end(h->session);
    }
}
