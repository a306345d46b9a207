/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/affinity.h"

#include <stdlib.h>

#include "node/core/backlog/backlog.h"
#include "node/core/backlog/choose.h"
#include "node/core/backlog/job.h"
#include "node/core/deliver.h"
#include "node/core/envelope.h"
#include "node/core/partition/message.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/rpc/version.h"

enum {
    /* A session whose leader has changed counts as offline until its client's node has opened a new tunnel.
     */
    REGROUP_MS = 2000,
    INCOMPLETE_MS_MAX = 10000,
    QOS0_BYTES_MAX = 16 << 20,
};

struct passing {
    struct list link;
    struct msg *msg;
    uint32_t key;
};

bool affinity_needs_backlog(const struct shard *sh, const struct route *r)
{
    if (!route_takes_backlog(r) || (!sh->partitions && route_peers(r)))
        return false;
    for (uint64_t live = sh->partitions ? peers_get(&sh->node->peers.live) : 0; live; live &= live - 1) {
        const uint32_t peer = (uint32_t)__builtin_ctzll(live);
        if (sh->partitions->links[peer].state == PEER_LINK_UP &&
            !job_link_has(sh, peer, RPC_FEATURE_JOB_KEYS))
            return false;
    }
    return share_online(sh, r) > 0 || route_partitions(r);
}

/* ---- missing members ---- */

void affinity_regroup(struct group_backlog *b)
{
    struct affinity *a = &b->affinity;
    if (!strategy_has_affinity(b->shard->settings->share_strategy))
        return;
    a->regroup_ms = b->shard->now_ms + REGROUP_MS;
    a->incomplete_ms = a->incomplete_ms ? a->incomplete_ms : b->shard->now_ms;
}

/* A worker's old jobs may have any key, so none may begin at another worker. */
static bool awaits_old_jobs(const struct group_backlog *b)
{
    const struct affinity *a = &b->affinity;
    if (!a->regroup_ms || b->consumers_n < 2 || b->shard->now_ms >= a->incomplete_ms + INCOMPLETE_MS_MAX)
        return false;
    for (uint32_t i = 0; i < b->consumers_n; i++)
        if (b->consumers[i]->has_old_jobs)
            return true;
    return false;
}

bool affinity_awaits_members(struct group_backlog *b)
{
    struct affinity *a = &b->affinity;
    const uint64_t now_ms = b->shard->now_ms;
    const bool has_affinity = strategy_has_affinity(b->shard->settings->share_strategy);
    const bool is_incomplete = has_affinity && (backlog_members_online(b) > b->consumers_n ||
                                                (a->regroup_ms && !backlog_knows_all_routes(b)));
    if (is_incomplete && a->regroup_ms)
        a->regroup_ms = now_ms + REGROUP_MS;
    if (!is_incomplete && now_ms >= a->regroup_ms && !awaits_old_jobs(b)) {
        a->incomplete_ms = a->regroup_ms = 0;
        return false;
    }
    a->incomplete_ms = a->incomplete_ms ? a->incomplete_ms : now_ms;
    return now_ms < a->incomplete_ms + INCOMPLETE_MS_MAX;
}

void affinity_tick(struct group_backlog *b)
{
    if (b->affinity.incomplete_ms || !list_is_empty(&b->affinity.qos0))
        backlog_wake(b);
}

/* ---- QoS 0 ---- */

void affinity_put_qos0(struct group_backlog *b, struct publication *p, uint32_t key)
{
    struct affinity *a = &b->affinity;
    struct msg *msg = a->qos0_bytes < QOS0_BYTES_MAX ? publication_msg(b->shard, p) : NULL;
    if (!msg) {
        COUNT(b->shard, DROPPED_QUEUE_FULL);
        return;
    }
    struct passing *m = mem_alloc(sizeof *m);
    *m = (struct passing){.msg = msg_ref(msg), .key = key};
    list_push(&a->qos0, &m->link);
    a->qos0_bytes += msg_size(msg);
    p->receivers++;
    backlog_wake(b);
}

static void passing_free(struct affinity *a, struct passing *m)
{
    a->qos0_bytes -= msg_size(m->msg);
    list_del(&m->link);
    msg_unref(m->msg);
    free(m);
}

void affinity_send_qos0(struct group_backlog *b)
{
    struct shard *sh = b->shard;
    list_each_safe (l, &b->affinity.qos0) {
        struct passing *m = container_of(l, struct passing, link);
        struct consumer *c = consumer_choose_qos0(b, msg_topic(m->msg), m->key);
        if (!c && sh->settings->queue_qos0 && backlog_members_online(b) >= 0)
            return;
        if (msg_is_expired(m->msg, sh->wall_ms))
            COUNT(sh, DROPPED_EXPIRED);
        else if (c && consumer_is_linked(c) && job_link_has(sh, c->end.peer, RPC_FEATURE_JOB_KEYS))
            SEND(sh, &c->end, job_qos0, .envelope = envelope_of_msg(m->msg, sh->wall_ms));
        else
            COUNT(sh, DROPPED_OFFLINE_QOS0);
        passing_free(&b->affinity, m);
    }
}

void affinity_fini(struct group_backlog *b)
{
    list_each_safe (l, &b->affinity.qos0)
        passing_free(&b->affinity, container_of(l, struct passing, link));
    CHECK(!b->affinity.qos0_bytes);
    if (b->affinity.keys.slots)
        ptrtab_fini(&b->affinity.keys);
}
