/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/inquiry.h"

#include "node/core/conn.h"
#include "node/core/roam/missed_will.h"
#include "node/core/roam/peer_query.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "node/rights/identity.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum { TIMEOUTS_A_TICK = 2000 };

/* As much of a connection as the hook `departed` promises. The listener may be gone before the answer. */
struct ended_conn {
    struct told_disconnected told;
    bool is_reported;
    struct conn conn;
    struct conn_extra extra;
    struct settings settings;
    char listener[];
};

struct inquiry {
    struct peer_query query;
    struct list age_link;
    struct session *session;
    struct ended_conn *ended; /* may be NULL */
    uint64_t until_ms;
};

static struct ended_conn *ended_conn_new(const struct told_disconnected *t)
{
    const struct conn *c = t->conn;
    const struct conn_extra *x = conn_extra(c);
    const struct bytes listener = bytes_str(c->settings->listener);
    struct ended_conn *e = mem_zalloc(sizeof *e + listener.n + 1);
    bytes_put((uint8_t *)e->listener, listener);
    e->settings.listener = listener.n ? e->listener : NULL;
    e->settings.port = c->settings->port;
    e->settings.keep_alive_percent = c->settings->keep_alive_percent;
    e->extra.attrs = x->attrs ? mem_text(x->attrs) : NULL;
    e->extra.identity = x->identity ? identity_copy(x->identity, x->identity->certificate) : NULL;
    e->conn = (struct conn){.shard = c->shard,
                            .settings = &e->settings,
                            .extra = &e->extra,
                            .keep_alive_ms = c->keep_alive_ms,
                            .state = CONN_CLOSING,
                            .version = c->version,
                            .end = c->end,
                            .is_superuser = c->is_superuser,
                            .peer = c->peer};
    e->is_reported = *t->is_reported;
    e->told = (struct told_disconnected){t->session, &e->conn, t->connected_ms, &e->is_reported};
    return e;
}

static void inquiry_free(struct shard *sh, struct inquiry *in)
{
    peer_query_del(&sh->inquiries.queries, &in->query);
    list_del(&in->age_link);
    if (in->ended) {
        free(in->ended->extra.attrs);
        free(in->ended->extra.identity);
    }
    free(in->ended);
    free(in);
}

void inquiries_init(struct shard *sh)
{
    peer_queries_init(&sh->inquiries.queries, RPC_WILL_ASK);
    list_init(&sh->inquiries.by_age);
}

void inquiries_fini(struct shard *sh)
{
    list_each_safe (l, &sh->inquiries.by_age)
        inquiry_free(sh, container_of(l, struct inquiry, age_link));
    ptrtab_fini(&sh->inquiries.queries.by_id);
}

/* ---- asking ---- */

bool inquiry_is_needed(const struct session *s)
{
    const struct shard *sh = s->shard;
    return !s->partition && peers_any(&sh->node->peers) && s->link_changes != shard_link_changes(sh);
}

void inquiry_begin(struct session *s, const struct told_disconnected *end)
{
    struct shard *sh = s->shard;
    struct inquiry *in = mem_alloc(sizeof *in);
    CHECK(!s->is_in_doubt && !s->conn);
    *in = (struct inquiry){
        .session = s, .ended = end ? ended_conn_new(end) : NULL, .until_ms = sh->now_ms + INQUIRY_MS};
    s->is_in_doubt = 1;
    list_push(&sh->inquiries.by_age, &in->age_link);
    peer_query_add(sh, &sh->inquiries.queries, &in->query, session_id(s));
    in->query.stamp = s->stamp;
    peer_query_start(sh, &sh->inquiries.queries, &in->query);
}

static struct inquiry *inquiry_get(const struct session *s)
{
    struct peer_query *q = peer_query_find(s->shard, &s->shard->inquiries.queries, session_id(s));
    CHECK(q != NULL);
    return container_of(q, struct inquiry, query);
}

const struct told_disconnected *inquiry_subject(const struct session *s)
{
    const struct ended_conn *ended = inquiry_get(s)->ended;
    return ended ? &ended->told : NULL;
}

void inquiry_end(struct session *s)
{
    inquiry_free(s->shard, inquiry_get(s));
    s->is_in_doubt = 0;
}

/* No other node is known to have the client. This node may have it, with a replicated session. */
static void inquiry_conclude(struct shard *sh, struct inquiry *in)
{
    const bool is_here = connection_is_replaced(sh, in->query.client_id, in->query.stamp);
    session_settle(in->session, is_here ? CLIENT_IS_BACK : CLIENT_IS_GONE);
}

static void inquiry_visit(struct shard *sh, struct peer_query *q)
{
    if (!(q->open & peers_get(&sh->node->peers.live)))
        inquiry_conclude(sh, container_of(q, struct inquiry, query));
}

void inquiry_on_answer(struct shard *sh, void *mail)
{
    struct query_mail *m = mail;
    struct peer_query *q = peer_query_on_answer(sh, &sh->inquiries.queries, m);
    if (q && m->what == RPC_WILL_REPLACED)
        session_settle(container_of(q, struct inquiry, query)->session, CLIENT_IS_BACK);
    else if (q)
        inquiry_visit(sh, q);
    else
        missed_will_on_answer(sh, m);
    free(m);
}

void inquiries_tick(struct shard *sh)
{
    struct inquiries *all = &sh->inquiries;
    peer_queries_tick(sh, &all->queries, inquiry_visit);
    for (unsigned i = 0; i < TIMEOUTS_A_TICK && !list_is_empty(&all->by_age); i++) {
        struct inquiry *in = container_of(all->by_age.next, struct inquiry, age_link);
        if (!sh->persist.is_stopping && (sh->now_ms < in->until_ms || sh->now_ms < sh->patience_ms))
            return;
        inquiry_conclude(sh, in);
    }
}

/* ---- answering ---- */

bool connection_is_replaced(struct shard *sh, struct bytes client_id, uint64_t stamp)
{
    const struct session *s = connected_session_find(sh, client_id);
    return s && (s->is_proxy ? connected_since_ms(s) > hlc_ms(stamp) : s->stamp > stamp);
}

void inquiry_on_question(struct shard *sh, void *mail)
{
    struct query_mail *m = mail;
    m->what = connection_is_replaced(sh, bytes_of(m->id, m->id_n), m->stamp) ? RPC_WILL_REPLACED
                                                                             : RPC_WILL_NOT_REPLACED;
    mail_push(sh, MAIL_TO_CLUSTER, &(struct mail){.kind = MAIL_QUERY, .arg = m});
}
