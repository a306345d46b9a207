/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/peer_query.h"

#include "node/core/conn.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"

enum { RESENDS_A_TICK = 2000 };

struct query_mail *query_mail_new(enum rpc_will_what what, struct bytes client_id, uint64_t stamp,
                                  uint64_t peers)
{
    struct query_mail *m = mem_alloc(sizeof *m + client_id.n);
    *m = (struct query_mail){.peers = peers, .stamp = stamp, .what = what, .id_n = client_id.n};
    bytes_put(m->id, client_id);
    return m;
}

void peer_queries_init(struct peer_queries *all, enum rpc_will_what what)
{
    ptrtab_init(&all->by_id, offsetof(struct peer_query, hash), NULL);
    list_init(&all->unsent);
    list_init(&all->sent);
    all->what = (uint8_t)what;
}

void peer_query_add(struct shard *sh, struct peer_queries *all, struct peer_query *q, struct bytes client_id)
{
    *q = (struct peer_query){.client_id = client_id, .hash = session_id_hash(sh, client_id)};
    list_init(&q->link);
    ptrtab_add(&all->by_id, q);
}

void peer_query_del(struct peer_queries *all, struct peer_query *q)
{
    ptrtab_del(&all->by_id, q);
    list_del(&q->link);
}

struct peer_query *peer_query_find(const struct shard *sh, const struct peer_queries *all,
                                   struct bytes client_id)
{
    if (!all->by_id.n)
        return NULL;
    const uint32_t hash = session_id_hash(sh, client_id);
    struct peer_query *q;
    for (uint32_t at = 0; (q = ptrslots_probe(ptrtab_slots(&all->by_id), hash, &at));)
        if (bytes_eq(q->client_id, client_id))
            return q;
    return NULL;
}

static void peer_query_send(struct shard *sh, struct peer_queries *all, struct peer_query *q)
{
    q->open &= peers_members(&sh->node->peers);
    const uint64_t to = q->open & ~peers_get(&sh->node->peers.absent);
    list_del(&q->link);
    list_push(&all->sent, &q->link);
    if (!to)
        return;
    struct query_mail *m = query_mail_new((enum rpc_will_what)all->what, q->client_id, q->stamp, to);
    mail_push(sh, MAIL_TO_CLUSTER, &(struct mail){.kind = MAIL_QUERY, .arg = m});
}

void peer_query_start(struct shard *sh, struct peer_queries *all, struct peer_query *q)
{
    q->open = UINT64_MAX;
    peer_query_send(sh, all, q);
}

struct peer_query *peer_query_on_answer(const struct shard *sh, const struct peer_queries *all,
                                        const struct query_mail *answer)
{
    struct peer_query *q = peer_query_find(sh, all, bytes_of(answer->id, answer->id_n));
    if (!q || q->stamp != answer->stamp || !(q->open & answer->peers))
        return NULL;
    q->open &= ~answer->peers;
    return q;
}

void peer_queries_tick(struct shard *sh, struct peer_queries *all,
                       void (*visit)(struct shard *sh, struct peer_query *q))
{
    const uint32_t changes = __atomic_load_n(&sh->node->peers.member_changes, __ATOMIC_ACQUIRE);
    if (changes != all->member_changes)
        list_splice(&all->unsent, &all->sent);
    all->member_changes = changes;
    for (unsigned i = 0; i < RESENDS_A_TICK && !list_is_empty(&all->unsent); i++) {
        struct peer_query *q = container_of(all->unsent.next, struct peer_query, link);
        peer_query_send(sh, all, q);
        visit(sh, q);
    }
}

struct session *connected_session_find(struct shard *sh, struct bytes client_id)
{
    struct session *s = session_find(sh, client_id);
    return s && s->conn ? s : session_find_proxy(sh, client_id);
}

uint64_t connected_since_ms(const struct session *s)
{
    return s->since_ms + (uint64_t)hlc_lead_ms(&s->shard->node->hlc);
}
