/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/retain/retained.h"
#include "node/core/memory/store_pace.h"
#include "node/core/roam/handoff.h"
#include "node/core/session/blobs.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/core/session/persist_defer.h"
#include "node/core/session/queue_disk.h"
#include "node/core/shard_i.h"
#include "node/core/session/wave.h"
#include "node/kit/patience.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

/* A batch from its sealing to its result: every part that stores something puts it in, and hears what came of
 * it. */

enum { RETRY_MS = 100, RETRY_MAX_MS = 400 };

/* Moves all of them. */
static void ends_merge(struct ends *to, struct ends *from)
{
    for (uint32_t i = 0; from->any && i < ENDS_BITS / 64; i++)
        to->v[i] |= from->v[i];
    to->any |= from->any;
    if (from->any)
        memset(from, 0, sizeof *from);
}

static bool persist_has_changes(const struct persist *p)
{
    return p->waiting_n || p->ops.ops > p->deferred_ops || p->is_wanted || !list_is_empty(&p->sessions);
}

enum shard_seal shard_seal_state(const struct shard *sh)
{
    const struct persist *p = &sh->persist;
    if (p->in_flight || p->retry_ms > sh->now_ms)
        return SHARD_SEAL_NOTHING;
    uint32_t many = sh->node->conf.commit_ops;
    if (p->urgent || (many && p->ops.ops >= many) || persist_flush_is_due(sh))
        return SHARD_SEAL_NOW;
    return persist_has_changes(p) ? SHARD_SEAL_SOON : SHARD_SEAL_NOTHING;
}

bool shard_seal_may_be_paced(const struct shard *sh)
{
    const struct persist *p = &sh->persist;
    const struct node_conf *conf = &sh->node->conf;
    if ((p->has_retained || p->deferred_ops) && conf->shards > 1 && !conf->is_clustered)
        return false; /* without stamps, the last commit decides which message is retained */
    return p->ops.ops < conf->commit_ops && p->changes - p->changes_sealed < conf->commit_ops;
}

uint32_t shard_changes(const struct shard *sh)
{
    return sh->persist.changes;
}

static void batch_swap(struct store_batch *a, struct store_batch *b)
{
    struct store_batch t = *a;
    *a = *b;
    *b = t;
}

static void sessions_seal(struct persist *p, struct store_batch *b)
{
    struct list waiting, *l;
    list_init(&waiting);
    list_splice(&p->sessions, &p->sessions_deferred);
    while ((l = list_pop(&p->sessions))) {
        struct session *s = container_of(l, struct session, dirty_link);
        s->is_deferred = 0;
        if (unlikely(s->shard->replays.by_session.n))
            replay_seal(s, b);
        if (queue_may_wait(s)) {
            list_push(&waiting, l);
            if (!s->state_dirty)
                continue;
        }
        p->sealed = mem_room(p->sealed, p->sealed_n, &p->sealed_cap, sizeof *p->sealed);
        queue_seal(s, b, &p->sealed[p->sealed_n++]);
        s->is_sealed = 1;
    }
    list_splice(&p->sessions, &waiting);
}

static void seal_begin(struct persist *p, struct store_batch *b)
{
    CHECK(!p->in_flight && store_batch_is_empty(b));
    batch_swap(&p->keep, &p->keep_sealed);
    store_batch_reset(&p->keep);
    batch_swap(b, &p->ops);
    store_batch_reset(&p->ops);
    p->sealed_n = 0;
    p->sealed_waiting_n = 0;
    p->touched = 0;
    p->is_wanted = p->is_hurried = p->has_retained = 0;
    p->deferred_ops = 0;
    p->deferred_bytes = p->flush_ms = 0;
    p->changes_sealed = p->changes;
    sessions_seal(p, b);
    blobs_seal(p, b);
}

static void seal_end(struct persist *p)
{
    for (uint32_t i = 0; i < p->waiting_n; i++)
        persist_wait_sealed(p, p->waiting[i]);
    p->waiting_n = 0;
    ends_merge(&p->ends_sealed, &p->ends); /* those of the last batch are gone */
    p->urgent = 0;
    p->in_flight = 1;
    p->batch_sealed = p->batch;
    p->batch = p->batch < UINT8_MAX ? p->batch + 1 : 1;
}

void persist_seal_replicated(struct persist *p, struct store_batch *b)
{
    seal_begin(p, b);
    seal_end(p);
}

static void seal(struct shard *sh, struct store_batch *b)
{
    struct persist *p = &sh->persist;
    seal_begin(p, b);
    handoffs_seal(sh);
    seal_end(p);
    p->retained_sealed = sh->node->retained_given[sh->number];
    p->retained_bytes_sealed = p->retained_bytes;
    p->retained_bytes = 0;
    p->retained_arrived_sealed = p->retained_arrived;
    waves_on_sealed(sh);
}

bool shard_seal(struct shard *sh, struct store_batch *b)
{
    const bool follows_deferred = sh->persist.deferred_bytes > 0;
    seal(sh, b);
    if (follows_deferred || !store_batch_is_empty(b))
        return true;
    shard_on_stored(sh, OK);
    return false;
}

static enum reason reason_of(enum err e)
{
    return e == OK ? RC_SUCCESS : e == ERR_NOSPC ? RC_QUOTA_EXCEEDED : RC_IMPLEMENTATION_SPECIFIC;
}

/* What has no way to fail waits for a commit that succeeds. */
static bool must_wait_on(const struct pending *p)
{
    return p->keeps_id || p->type == PACKET_PUBREL || p->type == PACKET_PUBCOMP;
}

static void sealed_finish(struct persist *p, enum err result)
{
    for (uint32_t i = 0; i < p->sealed_n; i++) {
        struct sealed sealed = p->sealed[i];
        if (!sealed.session)
            continue;
        sealed.session->is_sealed = 0;
        if (result == OK) {
            queue_on_stored(sealed.session, &sealed);
        } else {
            queue_on_store_failed(sealed.session, &sealed);
            persist_touch(sealed.session);
        }
    }
}

static void on_failure(struct shard *sh, enum err result)
{
    struct persist *p = &sh->persist;
    COUNT(sh, STORE_FAILURES);
    p->retry_wait_ms = wait_longer(p->retry_wait_ms, RETRY_MS, RETRY_MAX_MS);
    p->retry_ms = sh->now_ms + p->retry_wait_ms;
    if (!p->has_failed)
        LOG(sh->node->conf.log, LOG_ERROR, "store commit failed error=\"%s\" worker=%u", err_name(result),
            sh->number);
    p->has_failed = 1;
}

/* What must hold comes again, before what has gathered since. */
static void keep_again(struct persist *p)
{
    struct store_batch later;
    p->lost[p->batch_sealed / 64] |= 1ull << p->batch_sealed % 64;
    ends_merge(&p->ends, &p->ends_sealed);
    store_batch_init(&later);
    store_batch_append(&later, &p->keep_sealed);
    store_batch_append(&later, &p->ops);
    batch_swap(&p->ops, &later);
    store_batch_fini(&later);
    store_batch_append(&p->keep_sealed, &p->keep);
    batch_swap(&p->keep, &p->keep_sealed);
}

static void on_recovery(struct shard *sh)
{
    struct persist *p = &sh->persist;
    LOG(sh->node->conf.log, LOG_NOTICE, "store commit recovered worker=%u", sh->number);
    p->has_failed = 0;
    p->retry_wait_ms = 0;
    memset(p->lost, 0, sizeof p->lost); /* this one had what was kept of them */
}

static void sessions_on_stored(struct persist *p, enum err result)
{
    CHECK(p->in_flight);
    p->in_flight = 0;
    if (result != OK)
        keep_again(p);
    if (p->ends_sealed.any)
        memset(&p->ends_sealed, 0, sizeof p->ends_sealed);
    sealed_finish(p, result);
}

static void waiting_on_stored(struct shard *sh, struct persist *p, enum err result)
{
    for (uint32_t i = 0; i < p->sealed_waiting_n; i++) {
        struct pending *w = p->sealed_waiting[i];
        if (result != OK && must_wait_on(w) && w->conn) {
            persist_await(sh, w);
            if (!w->keeps_id)
                acks_let_pass(w);
            continue;
        }
        pending_release(sh, w, reason_of(result));
    }
    p->sealed_waiting_n = 0;
}

void persist_on_replicated(struct shard *sh, struct persist *p)
{
    sessions_on_stored(p, OK);
    waiting_on_stored(sh, p, OK);
}

static void batch_end(struct shard *sh, enum err result)
{
    struct persist *p = &sh->persist;
    sessions_on_stored(p, result);
    handoffs_on_stored(sh, result == OK);
    waiting_on_stored(sh, p, result);
    retained_on_stored(sh, p->retained_sealed, result);
}

/* What has gathered while a batch was being committed is refused with it. Else a message would be kept and an
 * older one not, which comes again behind it when its publisher did not hear so. */
void shard_on_stored(struct shard *sh, enum err result)
{
    struct store_batch since;
    if (result == OK && sh->persist.has_failed)
        on_recovery(sh);
    if (result != OK)
        on_failure(sh, result);
    batch_end(sh, result);
    store_pace_resume(sh);
    if (result == OK)
        return;
    store_batch_init(&since);
    seal(sh, &since);
    store_batch_fini(&since);
    batch_end(sh, result);
}
