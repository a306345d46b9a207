/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/retain/replay_i.h"
#include "node/core/retain/retained_defer.h"
#include "node/core/retain/shard_turns.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* The store can be ahead of a shard's mailbox. A replay may then read a retained message while older live
 * messages of its topic are still to come. So it first waits for the mail of the shards that have changed it.
 */

/* A shard dates a message at the start of its turn, and posts it at the end. The replay does not wait for the
 * mail of older messages, so that many changes of other topics cannot slow it down for longer than this. */
enum { TURN_MS = 100 };

struct mail_wait {
    struct shard_turns turns;
    struct replay *replay; /* NULL: it has lost its connection */
};

static bool is_from(struct bytes record, uint64_t wall_ms)
{
    uint64_t created_ms;
    return msg_record_created(record, &created_ms) && created_ms >= wall_ms;
}

static void on_turns(struct shard *sh, void *arg)
{
    struct replay *r = ((struct mail_wait *)arg)->replay;
    (void)sh;
    free(arg);
    if (!r)
        return;
    r->mail.wait = NULL;
    replay_run(r->conn);
}

bool replay_mail_await(struct replay *r, struct bytes topic, struct bytes record)
{
    struct shard *sh = r->conn->shard;
    if (r->mail.wait)
        return true;
    const uint64_t shards =
        is_from(record, r->mail.seen_ms - TURN_MS) ? retained_shards_changing(sh, topic, &r->fence) : 0;
    if (!shards)
        return false;
    const uint64_t hash = hash_bytes(record.p, record.n, sh->node->conf.seed);
    if (hash == r->mail.record_hash)
        return false;
    struct mail_wait *wait = mem_alloc(sizeof *wait);
    *wait = (struct mail_wait){.turns = {.fn = on_turns, .left = shards}, .replay = r};
    r->mail = (struct replay_mail){.wait = wait, .record_hash = hash, .seen_ms = sh->wall_ms};
    shard_turns_await(sh, &wait->turns);
    return true;
}

void replay_mail_abandon(struct replay *r)
{
    if (r->mail.wait)
        r->mail.wait->replay = NULL;
    r->mail.wait = NULL;
}

bool replay_mail_is_behind(const struct replay *r, const struct publication *live, struct bytes record)
{
    return live->msg && is_from(record, live->msg->created_ms) &&
           retained_shards_changing(r->items.session->shard, live->m.topic, &r->fence);
}
