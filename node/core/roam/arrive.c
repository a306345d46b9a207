/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/deliver.h"
#include "node/core/publication.h"
#include "node/core/roam/forward.h"

#include "node/core/roam/seen.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "proto/rpc/messages.h"
#include "proto/rpc/publish_entry.h"

#include <stdlib.h>

enum { LATE_MS = 1000 };

void rxframe_unref(struct rxframe *rx)
{
    if (rx && __atomic_sub_fetch(&rx->refs, 1, __ATOMIC_ACQ_REL) == 0)
        free(rx);
}

void arrivals_free(struct arrivals *a)
{
    rxframe_unref(a->rx);
    free(a);
}

/* What the entry's publisher is told, when everything that this shard has to do is done. */
static enum reason verdict_of(const struct publication *p, const struct arrival *a)
{
    if (p->refused && !p->receivers)
        return RC_QUOTA_EXCEEDED;
    if (p->failed)
        return p->failed;
    /* The member that the sender picked is gone: it may pick another one. */
    return a->route_id != ARRIVAL_PLAIN && !p->receivers ? RC_NO_MATCHING_SUBSCRIBERS : RC_SUCCESS;
}

/* When it was published at the latest, by the time of this node, if it could not come then: its node was not
 * reached, or this one stood still or had no room; else 0. For a shared subscription another member may have
 * been chosen since.
 */
static uint64_t apart_ms(const struct shard *sh, const struct rxframe *rx, const struct publish_entry *e)
{
    if (!e->made_ms || e->group.n)
        return 0;
    uint64_t made_ms = skew_latest(rx->skew, e->made_ms);
    uint64_t no_room_ms = __atomic_load_n(&sh->node->no_room_ms, __ATOMIC_RELAXED);
    bool had_no_room = no_room_ms && made_ms + sh->now_ms < no_room_ms + sh->wall_ms;
    bool is_late = made_ms < rx->linked_ms || (e->once && (had_no_room || made_ms + LATE_MS < sh->wall_ms));
    return is_late ? made_ms : 0;
}

static void arrive_one(struct shard *sh, struct rxframe *rx, struct arrival *a)
{
    struct cursor at = cursor_of(bytes_of(rx->body + a->at, rx->body_n - a->at));
    struct publish_entry e;
    enum topic_verdict verdict;
    CHECK(publish_entry_take(&at, &e)); /* the cluster thread has read it before */
    struct publication p = {.m = publish_entry_message(&e),
                            .uid = e.uid,
                            .id_age = e.id_age,
                            .origin = publication_origin(e.hops),
                            .apart_ms = apart_ms(sh, rx, &e),
                            .rx = a->wants ? rx : NULL,
                            .rx_index = a->index};
    struct rpc_buf held = {0};
    enum seen_by seen = e.once ? seen_by(sh, e.uid) : SEEN_BY_NONE;
    p.look = e.once ? DELIVER_ONCE | (seen == SEEN_BY_SOME ? DELIVER_UNSEEN : 0) : 0;
    p.hold = p.handoff = e.once;
    p.keeps_place = rx->is_owing && publish_entry_may_be_owed(&e);
    p.held_by = e.once ? &held : NULL;
    p.look |= p.apart_ms ? DELIVER_APART : 0;
    if (seen == SEEN_HELD) {
        p.failed = RC_IMPLEMENTATION_SPECIFIC; /* it is to come again */
    } else if (seen == SEEN_BY_ALL) {
        persist_await(sh, publication_wait(&p)); /* it may not be stored yet */
        persist_hurry(sh);
    } else if (a->route_id != ARRIVAL_PLAIN) {
        share_deliver_here(sh, &p, a->route_id, a->pick);
    } else {
        const struct match *match = subs_match(&sh->subs, e.topic, &verdict);
        if (match)
            deliver_local(sh, &p, match);
    }
    if (e.once && seen < SEEN_HELD && p.receivers)
        seen_add(sh, e.uid, p.pending ? SEEN_STORED : SEEN_NOTED, rpc_buf_bytes(&held));
    rpc_buf_fini(&held);
    enum reason code = verdict_of(&p, a);
    if (p.pending && code >= RC_UNSPECIFIED_ERROR && !p.failed)
        p.failed = (uint8_t)code;
    a->code = p.pending ? ARRIVAL_WAITS : (uint8_t)code;
    publication_fini(sh, &p);
}

void arrivals_take(struct shard *sh, struct arrivals *a)
{
    for (uint32_t i = 0; i < a->n; i++)
        arrive_one(sh, a->rx, &a->v[i]);
    if (a->wanting)
        mail_push(sh, MAIL_TO_CLUSTER, &(struct mail){.kind = MAIL_ARRIVED, .arg = a});
    else
        arrivals_free(a);
}
