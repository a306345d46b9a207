/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/missed_will.h"

#include "node/core/publication.h"
#include "node/core/roam/forward.h"
#include "node/core/roam/inquiry.h"
#include "node/core/roam/notice.h"
#include "node/core/roam/peer_query.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "node/kit/memory_budget.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum {
    MISSED_WILL_KEEP_MS = 60000,       /* by then, the keeper has published its copy */
    MISSED_WILLS_BYTES_MAX = 64 << 20, /* of a node */
    MISSED_WILLS_A_TICK = 2000,
};

struct missed_will {
    struct peer_query query; /* the inquiry; it runs while `missed` has a peer */
    struct list age_link;
    struct msg **msgs;
    uint32_t msgs_n;
    uint64_t published_ms, asked_ms;
    uint64_t unconfirmed, missed; /* peers, a bit each */
    uint32_t link_changes;        /* when the will was published */
    uint8_t id[];
};

static struct missed_will *missed_will_find(const struct shard *sh, struct bytes client_id)
{
    struct peer_query *q = peer_query_find(sh, &sh->missed_wills.queries, client_id);
    return q ? container_of(q, struct missed_will, query) : NULL;
}

static void missed_will_free(struct shard *sh, struct missed_will *w)
{
    sh->missed_wills.bytes -= sizeof *w + w->query.client_id.n;
    peer_query_del(&sh->missed_wills.queries, &w->query);
    list_del(&w->age_link);
    for (uint32_t i = 0; i < w->msgs_n; i++) {
        sh->missed_wills.bytes -= msg_size(w->msgs[i]);
        msg_unref(w->msgs[i]);
    }
    free(w->msgs);
    free(w);
}

void missed_wills_init(struct shard *sh)
{
    peer_queries_init(&sh->missed_wills.queries, RPC_WILL_ASK);
    list_init(&sh->missed_wills.by_age);
}

void missed_wills_fini(struct shard *sh)
{
    list_each_safe (l, &sh->missed_wills.by_age)
        missed_will_free(sh, container_of(l, struct missed_will, age_link));
    ptrtab_fini(&sh->missed_wills.queries.by_id);
}

void missed_will_forget(struct shard *sh, struct bytes client_id)
{
    struct missed_will *w = missed_will_find(sh, client_id);
    if (w)
        missed_will_free(sh, w);
}

static bool missed_wills_are_full(const struct shard *sh)
{
    return sh->missed_wills.bytes > memory_budget(MISSED_WILLS_BYTES_MAX) / sh->node->conf.shards;
}

void missed_will_begin(const struct session *s)
{
    struct shard *sh = s->shard;
    struct missed_wills *all = &sh->missed_wills;
    const struct bytes id = session_id(s);
    const uint64_t members = peers_members(&sh->node->peers);
    struct missed_will *w = missed_will_find(sh, id);
    if (w && w->query.stamp == s->stamp) { /* the will follows the event */
        w->unconfirmed = members;
        return;
    }
    if (w)
        missed_will_free(sh, w);
    if (!members || missed_wills_are_full(sh))
        return;
    w = mem_alloc(sizeof *w + id.n);
    *w = (struct missed_will){.published_ms = sh->now_ms,
                              .unconfirmed = members,
                              .link_changes = peers_link_changes(&sh->node->peers)};
    bytes_put(w->id, id);
    peer_query_add(sh, &all->queries, &w->query, bytes_of(w->id, id.n));
    w->query.stamp = s->stamp;
    list_push(&all->by_age, &w->age_link);
    all->bytes += sizeof *w + id.n;
}

void missed_will_keep(struct shard *sh, struct bytes client_id, struct publication *p)
{
    struct missed_will *w = missed_will_find(sh, client_id);
    if (!w || p->failed || missed_wills_are_full(sh))
        return;
    enum topic_verdict verdict;
    const struct match *match = subs_match(&sh->subs, p->m.topic, &verdict);
    if (!match || match->special == TOPIC_DELAYED || !publication_msg(sh, p))
        return;
    w->msgs = mem_realloc(w->msgs, (w->msgs_n + 1) * sizeof(struct msg *));
    w->msgs[w->msgs_n++] = msg_ref(p->msg);
    sh->missed_wills.bytes += msg_size(p->msg);
}

void missed_will_on_noted(struct shard *sh, const struct query_mail *answer)
{
    struct missed_will *w = missed_will_find(sh, bytes_of(answer->id, answer->id_n));
    if (!w || !(w->unconfirmed & answer->peers))
        return;
    w->unconfirmed &= ~answer->peers;
    if (w->msgs_n && answer->last_gap > w->link_changes) {
        w->missed |= answer->peers;
        w->asked_ms = sh->now_ms;
        peer_query_start(sh, &sh->missed_wills.queries, &w->query);
    } else if (!w->unconfirmed && !w->missed) {
        missed_will_free(sh, w);
    }
}

/* A forwarded message reaches only the peer's local sessions, and changes no retained message. */
static void missed_will_send(struct shard *sh, struct missed_will *w)
{
    if (connected_session_find(sh, w->query.client_id)) {
        missed_will_free(sh, w);
        return;
    }
    notice_begin_for(sh, w->query.client_id);
    for (uint32_t i = 0; i < w->msgs_n; i++) {
        if (msg_is_expired(w->msgs[i], sh->wall_ms))
            continue;
        struct publication p = publication_of_queued(w->msgs[i], sh->wall_ms);
        forward_publish(sh, &p, w->missed);
        publication_fini(sh, &p);
    }
    w->missed = w->query.open = 0;
    list_del(&w->query.link);
    if (!w->unconfirmed)
        missed_will_free(sh, w);
}

/* Dead members are waited for too: one may be the keeper, and about to say that it has published the will. */
static void missed_will_visit(struct shard *sh, struct peer_query *q)
{
    if (!q->open)
        missed_will_send(sh, container_of(q, struct missed_will, query));
}

void missed_will_on_answer(struct shard *sh, const struct query_mail *answer)
{
    struct peer_query *q = peer_query_on_answer(sh, &sh->missed_wills.queries, answer);
    if (q && answer->what == RPC_WILL_REPLACED)
        missed_will_free(sh, container_of(q, struct missed_will, query));
    else if (q)
        missed_will_visit(sh, q);
}

void missed_wills_tick(struct shard *sh)
{
    struct missed_wills *all = &sh->missed_wills;
    for (unsigned i = 0; i < MISSED_WILLS_A_TICK && !list_is_empty(&all->by_age); i++) {
        struct missed_will *w = container_of(all->by_age.next, struct missed_will, age_link);
        if (sh->now_ms < w->published_ms + MISSED_WILL_KEEP_MS)
            break;
        missed_will_free(sh, w);
    }
    peer_queries_tick(sh, &all->queries, missed_will_visit);
    for (unsigned i = 0; i < MISSED_WILLS_A_TICK && !list_is_empty(&all->queries.sent); i++) {
        struct missed_will *w = container_of(all->queries.sent.next, struct missed_will, query.link);
        if (sh->now_ms < w->asked_ms + INQUIRY_MS || sh->now_ms < sh->patience_ms)
            break;
        missed_will_send(sh, w);
    }
}
