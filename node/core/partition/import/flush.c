/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/import/flush.h"

#include <stdlib.h>

#include "node/core/partition/stream/sender.h"
#include "node/core/roam/forward.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"

struct flush {
    struct list link;
    struct endpoint asked;
    uint32_t partition;
    uint64_t since_ms;
};

static bool is_through(const struct shard *sh, const struct flush *f)
{
    const struct partitions *all = sh->partitions;
    const uint32_t peer = f->asked.peer;
    if (peer == LINK_SELF ? sh->handoffs.n || sh->handoffs_sealed.n
                          : peers_get(&sh->node->peers.owed_n[peer]) != 0)
        return false;
    for (uint32_t i = 0; i < PARTITIONS_MAX; i++)
        if (all->led[i] && source_has_older(&all->led[i]->source, DESTINATION_NODE + peer, f->since_ms))
            return false;
    return true;
}

static void flush_free(struct flush *f)
{
    list_del(&f->link);
    free(f);
}

static void flush_try(struct shard *sh, struct flush *f)
{
    if (!is_through(sh, f))
        return;
    forward_flush(sh);
    SEND(sh, &f->asked, flushed, .partition = f->partition, .shards = sh->node->conf.shards);
    flush_free(f);
}

static void flush_add(struct shard *sh, void *arg)
{
    struct flush *f = arg;
    list_each (l, &sh->partitions->flushes) {
        if (container_of(l, struct flush, link)->asked.id == f->asked.id) {
            free(f);
            return;
        }
    }
    f->since_ms = sh->now_ms;
    list_push(&sh->partitions->flushes, &f->link);
    flush_try(sh, f);
}

void flush_on_ask(struct shard *sh, const struct shard_message *m)
{
    const struct leadership *lead = &m->flush.lead;
    const struct leader *known = &sh->partitions->leaders[lead->partition];
    if (known->lead.group_id != lead->group_id || known->lead.epoch != lead->epoch ||
        known->announced < m->flush.announcement)
        return;
    for (uint32_t i = 0; i < sh->node->conf.shards; i++) {
        struct flush *f =
            mem_dup(&(struct flush){.asked = SENDER_OF(m), .partition = lead->partition}, sizeof *f);
        if (i == sh->number)
            flush_add(sh, f);
        else
            mail_push(sh, i, &(struct mail){.kind = MAIL_CALL, .u.fn = flush_add, .drop = free, .arg = f});
    }
}

void flushes_tick(struct shard *sh)
{
    list_each_safe (l, &sh->partitions->flushes)
        flush_try(sh, container_of(l, struct flush, link));
}

void flushes_drop(struct shard *sh, uint32_t peer)
{
    list_each_safe (l, &sh->partitions->flushes) {
        struct flush *f = container_of(l, struct flush, link);
        if (peer == LINKS || f->asked.peer == peer)
            flush_free(f);
    }
}
