/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/leader_notice.h"

#include "node/core/partition/state.h"
#include "node/core/partition/stream/sender.h"
#include "node/core/roam/notice.h"
#include "node/core/roam/peer_query.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum { LEADER_NOTICES_A_TICK = 2000 };

struct leader_notice {
    struct peer_query query; /* its stamp: when the report was delivered; 0: not yet */
    uint64_t reported_ms;
    void (*on_delivered)(struct shard *sh, void *arg); /* see leader_notice_await() */
    void *arg;                                         /* NULL: nobody waits */
    uint32_t partition;
    uint8_t id[];
};

static void leader_notice_free(struct peer_query *q)
{
    struct leader_notice *n = container_of(q, struct leader_notice, query);
    free(n->arg);
    free(n);
}

static void leader_notice_delete(struct shard *sh, struct peer_query *q)
{
    sh->leader_notices.bytes -= sizeof(struct leader_notice) + q->client_id.n;
    peer_query_del(&sh->leader_notices.queries, q);
    leader_notice_free(q);
}

void leader_notices_init(struct shard *sh)
{
    peer_queries_init(&sh->leader_notices.queries, RPC_WILL_LEADER_PUBLISHED);
    list_init(&sh->leader_notices.pending);
}

void leader_notices_fini(struct shard *sh)
{
    struct peer_query *q;
    for (uint32_t at = 0; (q = ptrtab_next(&sh->leader_notices.queries.by_id, &at));)
        leader_notice_free(q);
    ptrtab_fini(&sh->leader_notices.queries.by_id);
}

void leader_notice_begin(const struct session *s)
{
    struct shard *sh = s->shard;
    struct notices *all = &sh->leader_notices;
    const struct bytes id = session_id(s);
    struct peer_query *older = peer_query_find(sh, &all->queries, id);
    if (older)
        leader_notice_delete(sh, older);
    if (!peers_members(&sh->node->peers) || !notices_make_room(sh, all, leader_notice_delete))
        return;
    struct leader_notice *n = mem_alloc(sizeof *n + id.n);
    *n = (struct leader_notice){.reported_ms = sh->now_ms, .partition = s->partition - 1u};
    bytes_put(n->id, id);
    peer_query_add(sh, &all->queries, &n->query, bytes_of(n->id, id.n));
    list_push(&all->pending, &n->query.link);
    all->bytes += sizeof *n + id.n;
}

/* A leader that is deposed cannot find out, and waits no longer. */
static bool report_is_delivered(const struct shard *sh, const struct leader_notice *n)
{
    const struct partition *p = sh->partitions->led[n->partition];
    if (!p || n->query.stamp)
        return true;
    for (uint32_t link = 0; link < LINKS; link++)
        if (sh->partitions->links[link].state != PEER_LINK_DEAD &&
            source_has_older(&p->source, DESTINATION_NODE + link, n->reported_ms))
            return false;
    return source_has_delivered(&p->source, n->reported_ms);
}

void leader_notice_await(struct shard *sh, struct bytes client_id, void (*fn)(struct shard *sh, void *arg),
                         void *arg)
{
    struct peer_query *q = peer_query_find(sh, &sh->leader_notices.queries, client_id);
    struct leader_notice *n = q ? container_of(q, struct leader_notice, query) : NULL;
    if (!n || report_is_delivered(sh, n)) {
        fn(sh, arg);
        return;
    }
    free(n->arg);
    n->on_delivered = fn;
    n->arg = arg;
}

static void leader_notice_visit(struct shard *sh, struct peer_query *q)
{
    if (!q->open)
        leader_notice_delete(sh, q);
}

static void leader_notice_send(struct shard *sh, struct peer_query *q)
{
    q->stamp = hlc_now(&sh->node->hlc, sh->wall_ms);
    struct query_mail *own = query_mail_new(RPC_WILL_LEADER_PUBLISHED, q->client_id, q->stamp, 0);
    mail_push(sh, node_home(sh->node, q->client_id),
              &(struct mail){.kind = MAIL_CALL, .u.fn = notice_on_arrival, .drop = free, .arg = own});
    peer_query_start(sh, &sh->leader_notices.queries, q);
    leader_notice_visit(sh, q);
}

void leader_notices_tick(struct shard *sh)
{
    struct notices *all = &sh->leader_notices;
    peer_queries_tick(sh, &all->queries, leader_notice_visit);
    all->was_full &= all->bytes > 0;
    for (unsigned i = 0; i < LEADER_NOTICES_A_TICK && !list_is_empty(&all->pending); i++) {
        struct leader_notice *n = container_of(all->pending.next, struct leader_notice, query.link);
        if (!report_is_delivered(sh, n))
            return;
        if (n->arg)
            n->on_delivered(sh, n->arg);
        n->arg = NULL;
        leader_notice_send(sh, &n->query);
    }
}

void leader_notice_on_answer(struct shard *sh, void *mail)
{
    struct peer_query *q = peer_query_on_answer(sh, &sh->leader_notices.queries, mail);
    if (q)
        leader_notice_visit(sh, q);
    free(mail);
}
