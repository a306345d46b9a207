/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/address.h"

#include "node/core/roam/import.h"
#include "node/core/roam/parcel_queue.h"
#include "node/core/session/persist.h"
#include "node/core/session/will.h"
#include "node/kit/patience.h"

#include <stdlib.h>

enum { ASK_MS = 1000, ASK_MAX_MS = 60000, NOWHERE_MS = 30000 };

bool parcel_is_from(const struct shard *sh, const struct publication *p, uint64_t members)
{
    const uint64_t mine = sh->node->tag << UID_LIFE_SHIFT >> UID_LIFE_SHIFT;
    if (p->rx)
        return members >> p->rx->peer & 1;
    return p->uid && p->uid >> UID_LIFE_SHIFT != mine;
}

static bool is_turned(const struct shard *sh, const struct parcel *pc, const struct publication *p)
{
    if (p->rx)
        return pc->out.turned >> p->rx->peer & 1;
    return pc->out.is_self_turned && !parcel_is_from(sh, p, 0);
}

static void wake(struct shard *sh, struct parcel *p)
{
    parcel_wake(p);
    p->out.ask_ms = sh->now_ms;
}

/* A shared route has chosen this session alone: nobody else gets the message. */
bool address_passes(struct shard *sh, struct parcel *pc, const struct publication *p)
{
    if (!p->alone && is_turned(sh, pc, p))
        return true;
    if (pc->out.is_resting)
        wake(sh, pc);
    else if (pc->state == PARCEL_ADDRESS && pc->out.ask_ms > sh->now_ms + ASK_MS)
        pc->out.ask_ms = sh->now_ms + ASK_MS;
    return false;
}

static uint32_t next_wait(const struct parcel *p)
{
    return wait_longer(p->out.ask_wait_ms, ASK_MS, ASK_MAX_MS);
}

static bool has_caught(const struct parcel *p)
{
    const struct sendq *q = p->session->q;
    return q && sendq_low(q) < q->next;
}

bool address_is_done(const struct parcel *p)
{
    const struct sendq *q = p->session->q;
    return p->out.is_self_turned && !(p->out.members & ~p->out.turned) && (!q || q->next <= p->out.ended_at);
}

void address_rest(struct shard *sh, struct parcel *p, uint64_t end)
{
    struct session *s = p->session;
    if (has_caught(p) && sendq_low(s->q) < end)
        p->out.ask_wait_ms = 0; /* there is a home that takes it */
    parcel_give_up(s, end);
    will_drop(s); /* it went with the session */
    if (!p->is_address)
        address_note(sh, s, true);
    parcel_state_set(p, PARCEL_ADDRESS);
    parcel_rest(p);
    p->is_address = true;
    p->until_ms = p->out.ask_ms = 0;
    p->out.ask_wait_ms = next_wait(p);
    if (has_caught(p))
        wake(sh, p);
    else if (!p->out.members || !p->out.is_self_turned ||
             p->out.members & ~p->out.turned & peers_get(&sh->node->peers.live))
        p->out.ask_ms =
            sh->now_ms + p->out.ask_wait_ms; /* the new home may not have known of who lives here */
}

/* A member may be here again: the new home, or who knows it. Nobody waits as long as when nothing had
 * changed. */
static void ask_again(struct shard *sh)
{
    const uint32_t changes = peers_link_changes(&sh->node->peers);
    struct list *const lists[] = {&sh->parcels.moving, &sh->parcels.resting};
    if (sh->parcels.link_changes == changes)
        return;
    sh->parcels.link_changes = changes;
    for (unsigned i = 0; i < array_len(lists); i++) {
        list_each (l, lists[i]) {
            struct parcel *p = container_of(l, struct parcel, link);
            p->out.nowhere_ms = 0;
            p->out.ask_wait_ms = 0; /* also of one that is trying just now */
            if (p->state == PARCEL_ADDRESS && p->out.ask_ms)
                p->out.ask_ms = sh->now_ms;
        }
    }
}

void addresses_tick(struct shard *sh)
{
    if (sh->now_ms < sh->parcels.rest_ms)
        return;
    sh->parcels.rest_ms = sh->now_ms + ASK_MS;
    ask_again(sh);
    list_each_safe (l, &sh->parcels.resting) {
        struct parcel *p = container_of(l, struct parcel, link);
        if (p->out.is_resting && !p->older && !has_caught(p) && address_is_done(p))
            address_end(sh, p); /* the last member had turned before it came to rest */
        else if (p->out.is_resting && p->out.ask_ms && sh->now_ms >= p->out.ask_ms)
            wake(sh, p);
    }
}

void address_load(struct session *s)
{
    static const struct node_id nobody;
    struct shard *sh = s->shard;
    struct parcel *p = parcel_new(s, &nobody, s->number, 0, PARCEL_ADDRESS);
    p->is_address = true;
    wake(sh, p); /* who has turned is to be found out anew */
}

void address_ask_all(struct shard *sh, const struct node_id *home)
{
    list_each_safe (l, &sh->parcels.resting) {
        struct parcel *p = container_of(l, struct parcel, link);
        if (p->state == PARCEL_ADDRESS && node_id_eq(&p->peer, home))
            wake(sh, p);
    }
}

void address_step(struct shard *sh, struct parcel *p)
{
    const struct sendq *q = p->session->q;
    if (sh->now_ms < p->out.ask_ms || (q && parcel_is_open(q, sendq_low(q))))
        return;
    claim_tell_address(p->session);
    p->out.ask_wait_ms = next_wait(p);
    p->out.ask_ms = sh->now_ms + p->out.ask_wait_ms;
}

void address_end(struct shard *sh, struct parcel *p)
{
    struct parcel_news *n = parcel_news_new(PARCEL_GONE, &p->peer, p->number, session_id(p->session));
    parcel_leave_for_good(sh, p);
    persist_call(sh, parcel_tell, NULL, n);
}

/* The new home holds aside what they send, until it has what they had sent here. */
void address_on_turned(struct shard *sh, struct parcel *p)
{
    if (address_is_done(p)) {
        address_end(sh, p);
    } else if (has_caught(p)) {
        p->out.ask_wait_ms = 0;
        wake(sh, p);
    }
}

/* The session has ended on a node that did not know of this one. The arbiter is believed when it has said so
 * for longer than any session is on its way between two nodes, where nobody announces it. */
void parcel_is_nowhere(struct shard *sh, void *arg)
{
    const struct session *s = session_find(sh, parcel_order_id(arg));
    struct parcel *p = s ? s->parcel : NULL;
    free(arg);
    if (!p || p->state != PARCEL_ADDRESS || peers_are_absent(&sh->node->peers))
        return;
    if (!p->out.nowhere_ms)
        p->out.nowhere_ms = sh->now_ms;
    else if (sh->now_ms >= p->out.nowhere_ms + NOWHERE_MS)
        address_end(sh, p);
}

/* To no older home: who orders it there does not know the newest one, and is soon asked again. Nor does it
 * end with a session that the client had before this one. */
void address_release(struct shard *sh, struct session *s, struct parcel_order *o)
{
    struct parcel *p = s->parcel;
    const bool is_older = o->stamp && o->stamp < p->out.left_for;
    p->out.nowhere_ms = 0;
    if (o->clean_start && (o->token || !o->stamp || o->stamp >= s->stamp))
        address_end(sh, p);
    if (o->token)
        parcel_elsewhere_send(sh, o);
    else if (!o->clean_start && p->state == PARCEL_ADDRESS && is_older)
        p->out.ask_ms = sh->now_ms + ASK_MS;
    else if (!o->clean_start && p->state == PARCEL_ADDRESS)
        parcel_leave(sh, p, o);
    free(o);
}
