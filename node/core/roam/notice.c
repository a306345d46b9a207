/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/notice.h"

#include "node/core/conn.h"
#include "node/core/partition/state.h"
#include "node/core/partition/stream/sender.h"
#include "node/core/roam/claim_tell.h"
#include "node/core/roam/forward.h"
#include "node/core/roam/leader_notice.h"
#include "node/core/roam/missed_will.h"
#include "node/core/roam/peer_query.h"
#include "node/core/session/persist.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "node/kit/memory_budget.h"
#include "proto/base/mem.h"
#include "storage/walk.h"

#include <stdlib.h>

enum {
    NOTICE_HEAD_BYTES = 1 + 8,
    NOTICES_BYTES_MAX = 64 << 20, /* of a node */
};

struct notice {
    struct peer_query query; /* its stamp: when the report was delivered, as far as the members are told */
    uint64_t claim;          /* the stamp by which this node holds the client id; 0: it does not */
    uint64_t since_ms;       /* of the report */
    uint64_t source_number;  /* of the shard's local source before the report */
    uint64_t forwarded;      /* the peers whose links may still have the report, a bit each */
    uint64_t confirmed;      /* the stamp of the last confirmation by one of them */
    uint32_t link_changes;   /* at the time of the report */
    bool is_new;             /* of this turn */
    bool is_delivered;       /* to the partitions */
    bool follows_notice;     /* a notice has closed the connection */
    uint8_t key[sizeof NOTICE_PREFIX - 1 + 8];
    uint8_t value[];
};

static struct notice *notice_of(struct peer_query *q)
{
    return q ? container_of(q, struct notice, query) : NULL;
}

static struct notice *notice_at(struct list *l)
{
    return notice_of(container_of(l, struct peer_query, link));
}

static size_t notice_size(struct bytes client_id)
{
    return sizeof(struct notice) + NOTICE_HEAD_BYTES + client_id.n;
}

static struct notice *notice_new(struct shard *sh, struct bytes client_id, uint64_t number)
{
    struct notice *n = mem_zalloc(notice_size(client_id));
    be64_put(bytes_put(n->key, bytes_str(NOTICE_PREFIX)), number);
    bytes_put(n->value + NOTICE_HEAD_BYTES, client_id);
    peer_query_add(sh, &sh->notices.queries, &n->query, bytes_of(n->value + NOTICE_HEAD_BYTES, client_id.n));
    sh->notices.bytes += notice_size(client_id);
    return n;
}

static void notice_store(struct shard *sh, struct notice *n)
{
    n->value[0] = n->is_delivered;
    be64_put(n->value + 1, n->query.stamp);
    persist_put(sh, STORE_META, bytes_of(n->key, sizeof n->key),
                bytes_of(n->value, NOTICE_HEAD_BYTES + n->query.client_id.n));
}

static void notice_release_id(struct shard *sh, struct notice *n)
{
    if (n->claim && !session_find(sh, n->query.client_id))
        claim_tell_unused(sh, n->query.client_id, n->claim);
    n->claim = 0;
}

static void notice_delete(struct shard *sh, struct peer_query *q)
{
    struct notice *n = notice_of(q);
    notice_release_id(sh, n);
    persist_del(sh, STORE_META, bytes_of(n->key, sizeof n->key));
    sh->notices.bytes -= notice_size(n->query.client_id);
    peer_query_del(&sh->notices.queries, &n->query);
    free(n);
}

void notices_init(struct shard *sh)
{
    peer_queries_init(&sh->notices.queries, RPC_WILL_PUBLISHED);
    list_init(&sh->notices.pending);
}

void notices_fini(struct shard *sh)
{
    struct peer_query *q;
    for (uint32_t at = 0; (q = ptrtab_next(&sh->notices.queries.by_id, &at));)
        free(notice_of(q));
    ptrtab_fini(&sh->notices.queries.by_id);
}

/* ---- until the report is delivered ---- */

bool notices_make_room(struct shard *sh, struct notices *all,
                       void (*drop)(struct shard *sh, struct peer_query *q))
{
    while (all->bytes > memory_budget(NOTICES_BYTES_MAX) / sh->node->conf.shards) {
        struct list *oldest = list_is_empty(&all->queries.unsent) ? &all->queries.sent : &all->queries.unsent;
        if (!all->was_full)
            LOG(sh->node->conf.log, LOG_WARNING, "cluster notices of wills dropped worker=%u max_mb=%d",
                sh->number, (int)(memory_budget(NOTICES_BYTES_MAX) >> 20));
        all->was_full = true;
        if (list_is_empty(oldest))
            return false;
        drop(sh, container_of(oldest->next, struct peer_query, link));
    }
    return true;
}

static void notice_open(struct shard *sh, struct bytes client_id, uint64_t claim, bool follows_notice)
{
    if (!sh->partitions || !peers_members(&sh->node->peers) ||
        !notices_make_room(sh, &sh->notices, notice_delete))
        return;
    const uint64_t stamp = hlc_now(&sh->node->hlc, sh->wall_ms);
    struct notice *n = notice_of(peer_query_find(sh, &sh->notices.queries, client_id));
    const bool was_pending = n && !n->is_delivered;
    if (!n)
        n = notice_new(sh, client_id, stamp);
    if (!was_pending) {
        n->source_number = sh->partitions->local.number;
        n->link_changes = shard_link_changes(sh);
    }
    n->query.stamp = stamp;
    n->query.open = 0;
    n->claim = claim > n->claim ? claim : n->claim;
    n->since_ms = sh->now_ms;
    n->is_new = true;
    n->is_delivered = false;
    n->follows_notice = follows_notice;
    list_del(&n->query.link);
    list_push(&sh->notices.pending, &n->query.link);
    notice_store(sh, n);
}

void notice_begin(const struct session *s)
{
    if (s->partition) {
        leader_notice_begin(s);
        return;
    }
    missed_will_begin(s);
    notice_open(s->shard, session_id(s), s->stamp, s->was_reported_gone);
}

void notice_begin_for(struct shard *sh, struct bytes client_id)
{
    notice_open(sh, client_id, 0, false);
}

static struct notice *pending_notice_find(const struct shard *sh, struct bytes client_id)
{
    struct notice *n = notice_of(peer_query_find(sh, &sh->notices.queries, client_id));
    return n && (!n->is_delivered || n->forwarded) ? n : NULL;
}

bool notice_is_pending(const struct shard *sh, struct bytes client_id)
{
    return pending_notice_find(sh, client_id) != NULL;
}

bool notice_keeps_id(const struct session *s)
{
    struct notice *n = pending_notice_find(s->shard, session_id(s));
    if (n && s->stamp > n->claim)
        n->claim = s->stamp;
    return n != NULL;
}

/* Where disks or links are always slow, each will is late. A client that connects again at once would be
 * closed without end, so mere slowness does not close it twice in a row. */
static uint64_t delivery_stamp(struct shard *sh, const struct notice *n)
{
    const bool is_spared = n->follows_notice && n->link_changes == shard_link_changes(sh);
    return is_spared ? n->query.stamp : hlc_now(&sh->node->hlc, sh->wall_ms);
}

static void notice_send(struct shard *sh, struct notice *n, uint64_t stamp)
{
    n->query.stamp = stamp;
    n->is_delivered = true;
    notice_store(sh, n);
    peer_query_start(sh, &sh->notices.queries, &n->query);
}

/* A peer that confirms the notice has the report, which was before it on the link. The frames for a dead peer
 * are dropped. */
static void notice_visit(struct shard *sh, struct peer_query *q)
{
    struct notice *n = notice_of(q);
    n->forwarded &= q->open & peers_get(&sh->node->peers.live);
    if (n->forwarded)
        return;
    if (n->confirmed > q->stamp)
        notice_send(sh, n, n->confirmed);
    notice_release_id(sh, n);
    if (!q->open)
        notice_delete(sh, q);
}

static void notice_on_delivered(struct shard *sh, struct notice *n)
{
    notice_send(sh, n, delivery_stamp(sh, n));
    notice_visit(sh, &n->query);
}

void notices_step(struct shard *sh)
{
    struct list *pending = &sh->notices.pending;
    const struct source *source = &sh->partitions->local;
    const uint64_t forwarded = sh->chunks_open;
    forward_flush(sh); /* on each link, the notice follows the report */
    for (struct list *l = pending->prev; l != pending && notice_at(l)->is_new;) {
        struct notice *n = notice_at(l);
        l = l->prev;
        n->is_new = false;
        n->forwarded |= forwarded;
        if (n->source_number == source->number) /* no partition gets the report */
            notice_on_delivered(sh, n);
    }
    list_each_safe (l, pending) {
        if (!source_has_delivered(source, notice_at(l)->since_ms))
            return;
        notice_on_delivered(sh, notice_at(l));
    }
}

/* ---- until all members know ---- */

void notices_tick(struct shard *sh)
{
    peer_queries_tick(sh, &sh->notices.queries, notice_visit);
    sh->notices.was_full &= sh->notices.bytes > 0;
}

void notice_on_answer(struct shard *sh, void *mail)
{
    struct query_mail *m = mail;
    struct notice *n = notice_of(peer_query_on_answer(sh, &sh->notices.queries, m));
    if (n) {
        missed_will_on_noted(sh, m);
        if (n->forwarded & m->peers)
            n->confirmed = delivery_stamp(sh, n);
        notice_visit(sh, &n->query);
    }
    free(m);
}

static bool notice_load(struct node *node, uint64_t number, struct bytes value)
{
    if (value.n <= NOTICE_HEAD_BYTES || be64_get(value.p + 1) >= HLC_STAMP_MAX)
        return false;
    const struct bytes id = bytes_of(value.p + NOTICE_HEAD_BYTES, value.n - NOTICE_HEAD_BYTES);
    struct shard *sh = node->shards[node_home(node, id)];
    if (!sh->partitions || peer_query_find(sh, &sh->notices.queries, id))
        return false;
    struct notice *n = notice_new(sh, id, number);
    n->query.stamp = be64_get(value.p + 1);
    n->query.open = UINT64_MAX;
    n->since_ms = sh->now_ms;
    n->is_delivered = value.p[0] || !sh->partitions->local.bytes;
    list_push(n->is_delivered ? &sh->notices.queries.sent : &sh->notices.pending, &n->query.link);
    return true;
}

enum err notices_load(struct node *n)
{
    struct store_walk w = {.table = STORE_META, .prefix = bytes_str(NOTICE_PREFIX)};
    const enum err e = store_look_begin(&w.reader, n->conf.store);
    if (e != OK)
        return e;
    while (store_walk_next(&w))
        if (w.result == OK && w.key.n == w.prefix.n + 8 &&
            !notice_load(n, be64_get(w.key.p + w.prefix.n), w.value))
            persist_del(n->shards[0], STORE_META, w.key);
    store_look_end(w.reader);
    return OK;
}

/* ---- at the other members ---- */

void notice_disconnect(struct session *s)
{
    s->was_reported_gone = 1;
    conn_close(s->conn, RC_IMPLEMENTATION_SPECIFIC, "Another node has reported this client as gone",
               CONN_END_CUT_OFF);
}

void notice_on_arrival(struct shard *sh, void *mail)
{
    struct query_mail *m = mail;
    struct session *s = connected_session_find(sh, bytes_of(m->id, m->id_n));
    if (s && connected_since_ms(s) < hlc_ms(m->stamp) &&
        (m->what == RPC_WILL_PUBLISHED || s->conn->has_bypassed_leader))
        notice_disconnect(s);
    free(m);
}
