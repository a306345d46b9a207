/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/base/mem.h"
#include "proto/rpc/rpc_i.h"

#include <stdlib.h>

/* Client ids and their arbiters. */

void rpc_claim_put(struct rpc_buf *b, const struct rpc_claim *m)
{
    Covey__Rpc__Claim p = COVEY__RPC__CLAIM__INIT;
    p.client_id = rpc_data(m->client_id);
    p.stamp = m->stamp;
    p.token = m->token;
    p.clean_start = m->clean_start;
    p.owner = rpc_data(m->owner);
    p.waited_ms = m->waited_ms;
    rpc_pack(b, &p.base);
}

bool rpc_claim_read(struct rpc_claim *m, struct bytes body, struct rpc_arena *a)
{
    const Covey__Rpc__Claim *p = rpc_unpack(&covey__rpc__claim__descriptor, body, a);
    if (!p || !rpc_is_client_id(p->client_id))
        return false;
    *m = (struct rpc_claim){rpc_view(p->client_id), p->stamp,           p->token,
                            p->clean_start,         rpc_view(p->owner), p->waited_ms};
    return true;
}

void rpc_grant_put(struct rpc_buf *b, const struct rpc_grant *m)
{
    Covey__Rpc__Grant p = COVEY__RPC__GRANT__INIT;
    p.token = m->token;
    p.stamp = m->stamp;
    p.client_id = rpc_data(m->client_id);
    if (m->has_holder)
        p.holder = rpc_data(node_id_bytes(&m->holder));
    else if (m->is_away)
        p.away = rpc_data(node_id_bytes(&m->holder));
    p.holder_stamp = m->holder_stamp;
    p.knows = m->knows;
    p.is_away = m->is_away;
    p.is_late = m->is_late;
    rpc_pack(b, &p.base);
}

bool rpc_grant_read(struct rpc_grant *m, struct bytes body, struct rpc_arena *a)
{
    const Covey__Rpc__Grant *p = rpc_unpack(&covey__rpc__grant__descriptor, body, a);
    if (!p)
        return false;
    *m = (struct rpc_grant){.token = p->token,
                            .stamp = p->stamp,
                            .has_holder = p->holder.len > 0,
                            .client_id = rpc_view(p->client_id),
                            .holder_stamp = p->holder_stamp,
                            .knows = p->knows,
                            .is_away = p->is_away,
                            .is_late = p->is_late};
    const struct bytes holder = rpc_view(m->has_holder ? p->holder : p->away);
    return !holder.n || node_id_read(&m->holder, holder);
}

void rpc_release_put(struct rpc_buf *b, const struct rpc_release *m)
{
    Covey__Rpc__Release p = COVEY__RPC__RELEASE__INIT;
    p.client_id = rpc_data(m->client_id);
    p.stamp = m->stamp;
    p.token = m->token;
    p.to = rpc_data(node_id_bytes(&m->to));
    p.clean_start = m->clean_start;
    p.is_nowhere = m->is_nowhere;
    p.waited_ms = m->waited_ms;
    p.owner = rpc_data(m->owner);
    rpc_pack(b, &p.base);
}

bool rpc_release_read(struct rpc_release *m, struct bytes body, struct rpc_arena *a)
{
    const Covey__Rpc__Release *p = rpc_unpack(&covey__rpc__release__descriptor, body, a);
    if (!p || !rpc_is_client_id(p->client_id))
        return false;
    *m = (struct rpc_release){.client_id = rpc_view(p->client_id),
                              .stamp = p->stamp,
                              .token = p->token,
                              .clean_start = p->clean_start,
                              .is_nowhere = p->is_nowhere,
                              .owner = rpc_view(p->owner),
                              .waited_ms = p->waited_ms};
    return node_id_read(&m->to, rpc_view(p->to));
}

void rpc_hold_put(struct rpc_buf *b, const struct rpc_hold *m)
{
    Covey__Rpc__Hold p = COVEY__RPC__HOLD__INIT;
    Covey__Rpc__Hold__Item *items = mem_alloc(m->n * sizeof *items + 1);
    Covey__Rpc__Hold__Item **list = mem_alloc(m->n * sizeof(Covey__Rpc__Hold__Item *) + 1);
    for (uint32_t i = 0; i < m->n; i++) {
        covey__rpc__hold__item__init(&items[i]);
        items[i].client_id = rpc_data(m->items[i].client_id);
        items[i].stamp = m->items[i].stamp;
        items[i].is_address = m->items[i].is_address;
        list[i] = &items[i];
    }
    p.items = list;
    p.n_items = m->n;
    p.members = m->members;
    rpc_pack(b, &p.base);
    free(items);
    free(list);
}

bool rpc_hold_read(struct rpc_hold *m, struct bytes body, struct rpc_arena *a)
{
    const Covey__Rpc__Hold *p = rpc_unpack(&covey__rpc__hold__descriptor, body, a);
    if (!p)
        return false;
    *m = (struct rpc_hold){.n = (uint32_t)p->n_items, .members = p->members};
    m->items = rpc_arena_take(a, p->n_items * sizeof *m->items);
    for (uint32_t i = 0; m->items && i < m->n; i++) {
        if (!rpc_is_client_id(p->items[i]->client_id))
            return false;
        m->items[i] = (struct rpc_hold_item){rpc_view(p->items[i]->client_id), p->items[i]->stamp,
                                             p->items[i]->is_address};
    }
    return m->items != NULL;
}

void rpc_will_put(struct rpc_buf *b, const struct rpc_will *m)
{
    Covey__Rpc__Will p = COVEY__RPC__WILL__INIT;
    p.what = (Covey__Rpc__Will__What)m->what;
    p.session = rpc_data(m->session);
    if (m->has_holder)
        p.holder = rpc_data(node_id_bytes(&m->holder));
    rpc_pack(b, &p.base);
}

bool rpc_will_read(struct rpc_will *m, struct bytes body, struct rpc_arena *a)
{
    const Covey__Rpc__Will *p = rpc_unpack(&covey__rpc__will__descriptor, body, a);
    if (!p || (unsigned)p->what >= RPC_WILL_WHATS)
        return false;
    *m = (struct rpc_will){.what = (enum rpc_will_what)p->what,
                           .session = rpc_view(p->session),
                           .has_holder = p->holder.len > 0};
    return !m->has_holder || node_id_read(&m->holder, rpc_view(p->holder));
}

void rpc_released_put(struct rpc_buf *b, const struct rpc_released *m)
{
    Covey__Rpc__Released p = COVEY__RPC__RELEASED__INIT;
    p.number = m->number;
    p.token = m->token;
    p.stamp = m->stamp;
    p.kind = (Covey__Rpc__Released__Kind)m->kind;
    p.client_id = rpc_data(m->client_id);
    p.has_left = m->has_left;
    p.is_refused = m->is_refused;
    p.is_denied = m->is_denied;
    p.was_same_user = m->was_same_user;
    p.is_superseded = m->is_superseded;
    rpc_pack(b, &p.base);
}

bool rpc_released_read(struct rpc_released *m, struct bytes body, struct rpc_arena *a)
{
    const Covey__Rpc__Released *p = rpc_unpack(&covey__rpc__released__descriptor, body, a);
    if (!p || !rpc_is_client_id(p->client_id))
        return false;
    *m = (struct rpc_released){.number = p->number,
                               .token = p->token,
                               .stamp = p->stamp,
                               .kind = (uint32_t)p->kind,
                               .client_id = rpc_view(p->client_id),
                               .has_left = p->has_left,
                               .is_refused = p->is_refused,
                               .is_denied = p->is_denied,
                               .was_same_user = p->was_same_user,
                               .is_superseded = p->is_superseded};
    return true;
}
