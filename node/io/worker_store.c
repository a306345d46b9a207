/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/worker.h"

#include "node/io/io_private.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

/* When a worker hands its shard's changes to the storage thread. */

/* epoll waits for whole milliseconds. The storage thread waits for the rest of a delay. */
enum { WAIT_STEP_US = 1000 };

/* On the storage thread. */
static void on_stored(void *ctx, struct store_batch *batch, enum err result)
{
    struct worker *w = ctx;

    CHECK(batch == &w->batch);
    w->store_result = result;
    mailbox_push(&w->mailbox, MAILBOX_STORED, &w->stored);
}

void worker_store_finish(struct worker *w)
{
    w->storing = false;
    store_batch_reset(&w->batch);
    if (w->has_deferred && writer_deferred_failures(w->io->conf.writer) != w->deferred_failures)
        shard_on_deferred_lost(w->shard);
    w->has_deferred = false;
    commit_pace_on_result(&w->commit_pace, shard_changes(w->shard));
    shard_on_stored(w->shard, w->store_result);
}

static void deferred_hand_over(struct worker *w)
{
    if (!shard_take_deferred(w->shard, &w->batch))
        return;
    if (!w->has_deferred)
        w->deferred_failures = writer_deferred_failures(w->io->conf.writer);
    w->has_deferred = true;
    writer_defer(w->io->conf.writer, &w->batch);
    store_batch_reset(&w->batch);
}

/* Gives subscribers the commit interval to acknowledge: then their messages need not be written at all. */
static bool is_overdue(struct worker *w, uint64_t now_us)
{
    if (w->store_wake_us && now_us < w->store_wake_us)
        return false;
    if (shard_seal_is_overdue(w->shard) && w->store_wake_us)
        return true;
    w->store_wake_us = now_us + 1000 * (uint64_t)w->io->conf.commit_interval_ms;
    return false;
}

/* Returns when the shard's batch is to be committed; 0: it is not to be sealed yet. */
static uint64_t commit_time_us(struct worker *w, enum shard_seal state)
{
    const uint64_t now_us = clock_us(CLOCK_MONOTONIC);
    if (w->is_stopping)
        return now_us;
    if (state == SHARD_SEAL_SOON && !w->commit_pace.due_us && !is_overdue(w, now_us))
        return 0;
    if (!shard_seal_may_be_paced(w->shard))
        return now_us;
    const uint64_t due_us = commit_pace_due_us(&w->commit_pace, now_us, shard_changes(w->shard));
    if (due_us <= now_us + WAIT_STEP_US)
        return due_us > now_us ? due_us : now_us;
    w->store_wake_us = due_us - WAIT_STEP_US;
    return 0;
}

bool worker_store(struct worker *w)
{
    if (w->storing)
        return false;
    deferred_hand_over(w);
    const enum shard_seal state = shard_seal_state(w->shard);
    if (state == SHARD_SEAL_NOTHING) {
        w->store_wake_us = w->commit_pace.due_us = 0;
        return false;
    }
    const uint64_t at_us = commit_time_us(w, state);
    if (!at_us)
        return false;
    w->store_wake_us = 0;
    commit_pace_on_commit(&w->commit_pace, at_us);
    if (shard_seal(w->shard, &w->batch)) {
        w->storing = true;
        writer_submit_at(w->io->conf.writer, &w->batch, at_us, on_stored, w);
    }
    return true;
}

int worker_store_wait_ms(const struct worker *w, int wait_ms)
{
    if (!w->store_wake_us)
        return wait_ms;
    const uint64_t now_us = clock_us(CLOCK_MONOTONIC);
    const uint64_t left_us = w->store_wake_us > now_us ? w->store_wake_us - now_us : 0;
    const uint64_t left_ms = (left_us + WAIT_STEP_US - 1) / WAIT_STEP_US;
    return left_ms < (uint64_t)wait_ms ? (int)left_ms : wait_ms;
}
