/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/repeats.h"

#include "node/core/publication.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "proto/base/hash.h"

/* A client may use a packet id again, so the content counts too. */
static uint64_t message_hash(const struct shard *sh, const struct publication *p)
{
    const uint64_t seed = hash_u64(p->by->number << 16 | p->packet_id, sh->node->conf.seed);
    return hash_bytes(p->m.payload.p, p->m.payload.n, hash_bytes(p->m.topic.p, p->m.topic.n, seed));
}

void repeats_add(struct partition *home, const struct publication *p)
{
    const struct shard *sh = home->shard;
    const uint64_t absent = peers_get(&sh->node->peers.absent);
    if (p->failed || !absent)
        return;
    home->repeats.absent |= absent;
    uidset_add(&home->repeats.originals, message_hash(sh, p));
    home->repeats.until_ms = sh->now_ms + REPEATS_KEEP_MS;
}

uint64_t repeats_missed_by(const struct partition *home, const struct publication *p)
{
    return p->is_dup && uidset_has(&home->repeats.originals, message_hash(home->shard, p))
               ? home->repeats.absent
               : 0;
}

void repeats_tick(struct partition *home)
{
    struct repeats *r = &home->repeats;
    if (home->shard->now_ms < r->until_ms)
        return;
    uidset_fini(&r->originals);
    r->until_ms = r->absent = 0;
}
