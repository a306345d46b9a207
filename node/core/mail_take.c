/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/deliver.h"
#include "node/core/clock/correction.h"
#include "node/core/mail.h"
#include "node/core/retain/delayed.h"
#include "node/core/retain/retained.h"
#include "node/core/roam/forward.h"
#include "node/core/roam/handoff.h"
#include "node/core/roam/notice.h"
#include "node/core/roam/release.h"
#include "node/core/shard_i.h"
#include "node/core/access/bans_change.h"
#include "node/core/partition/dispatch.h"
#include "node/core/partition/message.h"
#include "proto/base/check.h"

#include <stdlib.h>

/* Bags that have come, and those that leave: which part of the shard each piece of mail is for. */

struct mailbag *shard_outbox_take(struct shard *sh, uint32_t to)
{
    if (unlikely(!list_is_empty(&sh->frames)) && !sh->partitions)
        frames_post(sh);
    if (to == MAIL_TO_CLUSTER) {
        if (unlikely(!list_is_empty(&sh->notices.pending)))
            notices_step(sh);
        if (unlikely(!list_is_empty(&sh->releases)))
            releases_step(sh);
        forward_flush(sh);
    }
    struct mailbag *b = sh->outbox[to];
    sh->outbox[to] = NULL;
    return b;
}

static void mail_drop(struct mail *m)
{
    switch (m->kind) {
    case MAIL_PUBLISH:
    case MAIL_SHARED:
    case MAIL_HANDOFF:
        msg_unref(m->msg);
        pending_drop(m->pending);
        break;
    case MAIL_RESOLVED:
    case MAIL_BARRIER:
        pending_drop(m->pending);
        break;
    case MAIL_RETAINED:
        pending_drop(m->pending);
        free(m->arg);
        break;
    case MAIL_FORWARD:
        fchunk_drop(m->arg);
        break;
    case MAIL_ARRIVALS:
    case MAIL_ARRIVED:
        arrivals_free(m->arg);
        break;
    case MAIL_CLAIM:
    case MAIL_HELD:
    case MAIL_UNHELD:
    case MAIL_QUERY:
    case MAIL_WILL:
    case MAIL_BANS:
    case MAIL_COMMAND:
    case MAIL_FRAME:
        free(m->arg);
        break;
    case MAIL_CALL:
    case MAIL_MESH_CALL:
        if (m->drop)
            m->drop(m->arg);
        break;
    case MAIL_ARRIVED_ONE:
    case MAIL_DELAYED:
        break;
    }
}

void mailbag_free(struct mailbag *bag)
{
    for (uint32_t i = 0; i < bag->n; i++)
        mail_drop(&bag->items[i]);
    free(bag);
}

/* A message of another shard, for plain subscribers here or one member of a group. */
static void on_mail_message(struct shard *sh, uint32_t from, struct mail *m)
{
    struct publication p = {.msg = m->msg, .origin = m->msg->origin, .uid = m->msg->uid};
    enum topic_verdict verdict;
    p.m = msg_view(m->msg, sh->wall_ms);
    p.look = m->msg->look;
    if (m->kind == MAIL_HANDOFF) /* the message is stored, so the publisher waits for no commit here */
        handoff_take(sh, &p, m->u.code);
    if (m->pending)
        p.pending = pending_new_proxy(from, m->pending);
    if (m->kind == MAIL_SHARED) {
        share_deliver_here(sh, &p, m->u.route_id, m->pick);
    } else if (m->kind == MAIL_PUBLISH) {
        const struct match *match = subs_match(&sh->subs, p.m.topic, &verdict);
        if (match)
            deliver_local(sh, &p, match);
    }
    publication_answer(sh, &p);
}

static void on_mail(struct shard *sh, uint32_t from, struct mail *m)
{
    switch (m->kind) {
    case MAIL_PUBLISH:
    case MAIL_SHARED:
    case MAIL_HANDOFF:
        on_mail_message(sh, from, m);
        break;
    case MAIL_RESOLVED:
        pending_answer(sh, m->pending, (enum reason)m->u.code);
        break;
    case MAIL_DELAYED:
        delayed_go_on(sh);
        break;
    case MAIL_CALL:
        m->u.fn(sh, m->arg);
        break;
    case MAIL_ARRIVALS:
        arrivals_take(sh, m->arg);
        break;
    case MAIL_RETAINED:
        retained_arrive(sh, m->arg);
        break;
    case MAIL_BANS:
        bans_arrive(sh, m->arg);
        break;
    case MAIL_FRAME:
        partitions_on_frame(sh, m->arg);
        break;
    case MAIL_FORWARD:
    case MAIL_ARRIVED:
    case MAIL_ARRIVED_ONE:
    case MAIL_BARRIER:
    case MAIL_COMMAND:
    case MAIL_CLAIM:
    case MAIL_HELD:
    case MAIL_UNHELD:
    case MAIL_QUERY:
    case MAIL_WILL:
    case MAIL_MESH_CALL:
        CHECK(!"mail for the cluster thread");
    }
}

void shard_on_mail(struct shard *sh, struct mailbag *bag)
{
    correction_poll(sh);
    for (uint32_t i = 0; i < bag->n; i++)
        on_mail(sh, bag->from, &bag->items[i]);
    free(bag);
}
