/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/history_thread.h"

#include "node/core/history/ops.h"
#include "node/core/node.h"
#include "node/core/partition/status.h"
#include "node/io/access/pool.h"
#include "proto/base/check.h"
#include "storage/walk.h"

struct history_thread {
    struct history_thread_conf conf;
    struct history_ops ops;
    struct pool *pool;
};

struct queued_scan {
    struct pool_job base;
    struct history_job *job;
};

static enum err local_scan(struct store *store, struct history_job *job)
{
    struct store_reader *snapshot;
    enum err e = store_look_begin(&snapshot, store);
    if (e != OK)
        return e;
    e = history_scan_run(snapshot, &job->scan, &job->scanned);
    store_look_end(snapshot);
    return e;
}

static enum err replica_scan(const struct replication_ops *r, struct history_job *job)
{
    struct store_reader *snapshot;
    struct store *file = r->file_begin(r->ctx);
    enum err e = file ? r->rows_begin(&snapshot, file, job->partition - 1) : ERR_CLOSED;
    if (e == OK) {
        e = history_scan_run(snapshot, &job->scan, &job->scanned);
        r->rows_end(snapshot);
    }
    r->file_end(r->ctx);
    return e;
}

static struct history_job *scan_unwrap(struct pool_job *j)
{
    struct queued_scan *queued = container_of(j, struct queued_scan, base);
    struct history_job *job = queued->job;
    free(queued);
    return job;
}

static void on_scan_run(void *thread, struct pool_job *j)
{
    const struct history_thread *t = thread;
    struct history_job *job = scan_unwrap(j);
    job->result = job->partition ? replica_scan(t->conf.replication, job) : local_scan(t->conf.store, job);
    struct mailbag *bag = mailbag_call(history_on_scanned, job);
    bag->items[0].drop = history_job_drop;
    t->conf.post(t->conf.ctx, job->shard, bag);
}

static void on_scan_drop(void *thread, struct pool_job *j)
{
    (void)thread;
    history_job_drop(scan_unwrap(j));
}

static void on_scan(void *thread, struct history_job *job)
{
    const struct history_thread *t = thread;
    struct queued_scan *queued = mem_alloc(sizeof *queued);
    *queued = (struct queued_scan){.base.source = job->scan.session, .job = job};
    CHECK(pool_push(t->pool, &queued->base));
}

struct history_thread *history_thread_new(const struct history_thread_conf *conf)
{
    struct history_thread *t = mem_alloc(sizeof *t);
    *t = (struct history_thread){.conf = *conf, .ops = {t, on_scan}};
    t->pool = pool_new(&(struct pool_conf){.threads = 1,
                                           .queue_max = NODE_SHARDS_MAX * HISTORY_JOBS_MAX,
                                           .ctx = t,
                                           .run = on_scan_run,
                                           .drop = on_scan_drop});
    return t;
}

const struct history_ops *history_thread_ops(const struct history_thread *t)
{
    return &t->ops;
}

enum err history_thread_start(struct history_thread *t)
{
    return pool_start(t->pool);
}

void history_thread_stop(struct history_thread *t)
{
    if (t)
        pool_stop(t->pool);
}

void history_thread_free(struct history_thread *t)
{
    if (!t)
        return;
    pool_free(t->pool);
    free(t);
}
