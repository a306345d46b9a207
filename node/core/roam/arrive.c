/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/deliver.h"
#include "node/core/envelope.h"
#include "node/core/partition/state.h"
#include "node/core/publication.h"
#include "node/core/roam/forward.h"

#include "node/core/session/pending.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "proto/rpc/publish_entry.h"

#include <stdlib.h>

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
static enum reason verdict_of(const struct shard *sh, const struct publication *p, const struct arrival *a)
{
    const enum reason code = publication_result(p);
    /* Release 0.1.0 takes 0x10 to mean that the member it has picked is gone. */
    const bool is_misread = code == RC_NO_MATCHING_SUBSCRIBERS && a->route_id == ARRIVAL_PLAIN &&
                            (!sh->partitions || sh->partitions->outage.is_upgrading);
    return is_misread ? RC_SUCCESS : code;
}

static void arrive_one(struct shard *sh, struct rxframe *rx, struct arrival *a)
{
    struct cursor at = cursor_of(bytes_of(rx->body + a->at, rx->body_n - a->at));
    struct publish_entry e;
    enum topic_verdict verdict;
    CHECK(publish_entry_take(&at, &e)); /* the cluster thread has read it before */
    struct publication p = publication_of_envelope(&e);
    p.rx = a->wants ? rx : NULL;
    p.rx_index = a->index;
    if (a->route_id != ARRIVAL_PLAIN) {
        share_deliver_here(sh, &p, a->route_id, a->pick);
    } else {
        const struct match *match = subs_match(&sh->subs, e.topic, &verdict);
        if (match)
            deliver_local(sh, &p, match);
    }
    a->code = p.pending ? ARRIVAL_WAITS : (uint8_t)verdict_of(sh, &p, a);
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
