/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/handover.h"

#include "node/core/partition/announce.h"
#include "node/core/partition/broadcast.h"
#include "node/core/partition/stream/receiver.h"
#include "node/core/partition/stream/sender.h"
#include "node/core/partition/tunnel/tunnel.h"
#include "node/core/retain/retained.h"
#include "node/core/shard_i.h"

/* HANDOVER_OPENING lasts longer than OPENING_MS only while tunnels keep being reopened. */
enum { OPENING_MS = 200, OPENING_MS_MAX = 3000 };

static void nodes_await(struct partition *p)
{
    for (uint32_t peer = 0; peer < LINKS; peer++)
        p->handover.is_awaited[peer] = link_has_verdicts(p->shard->partitions, peer);
}

static void resigning_begin(struct partition *p)
{
    p->handover = (struct handover){.stage = HANDOVER_RESIGNING};
    nodes_await(p);
    replays_on_handover(p);
    announcer_resign(p, MESSAGE_RESIGNING);
}

void handover_resume_held(struct partition *p)
{
    streams_resume(p); /* first, because they have the older messages */
    tunnels_resume(p);
}

static void opening_end(struct partition *p)
{
    p->handover.stage = HANDOVER_SERVING;
    handover_resume_held(p);
    if (p->handover.has_notice)
        resigning_begin(p);
}

static void draining_begin(struct partition *p)
{
    p->handover.stage = HANDOVER_DRAINING;
    handover_resume_held(p);
}

static void stage_step(struct partition *p)
{
    struct handover *h = &p->handover;
    for (uint32_t peer = 0; peer < LINKS; peer++)
        if (h->is_awaited[peer] && link_has_verdicts(p->shard->partitions, peer))
            return;
    if (h->stage == HANDOVER_OPENING)
        opening_end(p);
    else if (h->stage == HANDOVER_RESIGNING)
        draining_begin(p);
}

void handover_init(struct partition *p)
{
    p->handover = (struct handover){.stage = HANDOVER_OPENING};
    nodes_await(p);
}

void handover_begin(struct partition *p)
{
    p->handover.has_notice = true;
    if (p->handover.stage == HANDOVER_SERVING)
        resigning_begin(p);
}

void handover_on_noted(struct shard *sh, const struct shard_message *m)
{
    struct partition *p = sh->partitions->led[m->noted.partition];
    if (!p || p->lead.epoch != m->id || p->failure != OK ||
        p->handover.stage != (m->noted.is_resigning ? HANDOVER_RESIGNING : HANDOVER_OPENING))
        return;
    if (++p->handover.noted[m->peer] >= m->noted.shards)
        p->handover.is_awaited[m->peer] = false;
    stage_step(p);
}

void handover_tick(struct partition *p)
{
    struct handover *h = &p->handover;
    if (h->stage == HANDOVER_SERVING || p->failure != OK)
        return;
    if (h->stage == HANDOVER_OPENING && !h->until_ms && p->announcer.stored)
        h->until_ms = p->shard->now_ms + OPENING_MS;
    const uint64_t now_ms = p->shard->now_ms;
    if (h->until_ms && now_ms >= h->until_ms &&
        (now_ms >= p->reopened_ms + OPENING_MS || now_ms >= p->opened_ms + OPENING_MS_MAX))
        opening_end(p);
    else
        stage_step(p);
}

bool handover_is_done(const struct partition *p)
{
    return p->handover.stage == HANDOVER_DRAINING && !p->persist.in_flight && list_is_empty(&p->held) &&
           list_is_empty(&p->qos0_waits) && broadcasts_are_stored(p) && source_is_answered(&p->source) &&
           tunnels_are_drained(p);
}

void handover_note(struct shard *sh, uint32_t partition)
{
    const struct leader *l = &sh->partitions->leaders[partition];
    const struct endpoint to = {.id = l->lead.epoch, .peer = l->peer, .to = (uint8_t)partition};
    if (!l->has_resigned && link_has_verdicts(sh->partitions, l->peer))
        SEND(sh, &to, noted, .partition = partition, .shards = sh->node->conf.shards,
             .is_resigning = l->paused_until_ms != 0);
}
