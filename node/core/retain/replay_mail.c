/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/retain/replay_i.h"
#include "node/core/retain/retained_defer.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* The store can be ahead of a shard's mailbox. A replay may then read a retained message while older live
 * messages of its topic are still to come. A shard posts its live messages before it stores their changes, so
 * a call that the reading shard sends to itself arrives behind them. */

/* A shard dates a message at the start of its turn, and posts it at the end. The replay does not wait for the
 * mail of older messages, so that many changes of other topics cannot slow it down for longer than this. */
enum { TURN_MS = 100 };

static bool is_from(struct bytes record, uint64_t wall_ms)
{
    uint64_t created_ms;
    return msg_record_created(record, &created_ms) && created_ms >= wall_ms;
}

static void on_mail_seen(struct shard *sh, void *arg)
{
    struct replay *r = replay_barrier_end(arg);
    (void)sh;
    if (!r)
        return;
    r->mail.call = NULL;
    replay_run(r->conn);
}

bool replay_mail_await(struct replay *r, struct bytes topic, struct bytes record)
{
    struct shard *sh = r->conn->shard;
    if (r->mail.call)
        return true;
    if (!is_from(record, r->mail.seen_ms - TURN_MS) || !retained_may_have_changed(sh, topic, &r->fence))
        return false;
    const uint64_t hash = hash_bytes(record.p, record.n, sh->node->conf.seed);
    if (hash == r->mail.record_hash)
        return false;
    r->mail =
        (struct replay_mail){.call = replay_barrier_new(r), .record_hash = hash, .seen_ms = sh->wall_ms};
    mail_push(sh, sh->number,
              &(struct mail){.kind = MAIL_CALL, .u.fn = on_mail_seen, .drop = free, .arg = r->mail.call});
    return true;
}

bool replay_mail_is_behind(const struct replay *r, const struct publication *live, struct bytes record)
{
    return live->msg && is_from(record, live->msg->created_ms) &&
           retained_may_have_changed(r->items.session->shard, live->m.topic, &r->fence);
}
