/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/conn_i.h"
#include "node/core/mount.h"
#include "node/core/roam/address.h"
#include "node/core/roam/import.h"
#include "node/core/roam/parcel_i.h"
#include "node/core/roam/parcel_queue.h"

#include "node/core/session/queue_disk.h"
#include "node/core/session/session_record.h"
#include "node/core/subscribe.h"
#include "node/core/session/will.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/record/record.h"

#include <stdlib.h>

/* The holder: a session on its way to another node. */

enum {
    PIECE_BYTES = 48 << 10,
    PIECE_MESSAGES = 512,
    FLUSH_PIECES = 8,
    STORED_MS = 10000,
    REFUSED_MS = 200, /* then the arbiter is asked where else it is to go */
    CAUGHT_MS = 2000, /* likewise of an address, which tries again */
};

void parcel_send(struct shard *sh, const struct node_id *to, const struct rpc_parcel *m)
{
    struct parcel_piece *piece = mem_zalloc(sizeof *piece);
    piece->to = *to;
    rpc_parcel_put(&piece->body, m);
    mail_push(sh, MAIL_TO_CLUSTER, &(struct mail){.kind = MAIL_PARCEL, .arg = piece});
}

static struct rpc_parcel piece_of(const struct parcel *p, enum rpc_parcel_kind kind)
{
    return (struct rpc_parcel){
        .number = p->number, .token = p->token, .kind = kind, .client_id = session_id(p->session)};
}

/* ---- what it consists of -------------------------------------------------------------------------- */

static struct bytes sub_bytes(const struct subscription *sub)
{
    const struct record_sub r = subscription_record(sub);
    uint8_t *b = mem_alloc(record_sub_size(&r));
    record_sub_put(b, &r);
    return bytes_of(b, record_sub_size(&r));
}

/* Numbers of the queue, the ids of QoS 2 messages that wait for PUBREL, of a session that came from this peer
 * its number there and below which messages have their numbers of there, the stamp of the claim, and, again
 * of one that came from there, which messages of there have come. Last, which are stored here. */
static struct bytes state_bytes(const struct session *s, const struct import *from, uint64_t stamp)
{
    uint32_t ids = s->rx2 ? s->rx2->n : 0;
    uint8_t *b = mem_alloc(8 + 8 + 4 + 2 * ids + 5 * 8), *p = b;
    p = be64_put(p, s->q ? sendq_low(s->q) : 1);
    p = be64_put(p, s->q ? s->q->next : 1);
    p = be32_put(p, ids);
    for (uint32_t i = 0; ids && i <= s->rx2->mask; i++) {
        if (s->rx2->v[i].id)
            p = be16_put(p, s->rx2->v[i].id);
    }
    p = be64_put(p, from ? from->number : 0);
    p = be64_put(p, from ? from->same_below : 0);
    p = be64_put(p, stamp);
    p = be64_put(p, from ? from->next : 0);
    p = be64_put(p, s->q ? s->q->committed : 0);
    return bytes_of(b, (size_t)(p - b));
}

static struct bytes session_bytes(const struct session *s)
{
    struct record_session r = session_record(s);
    r.offline_since_ms = s->since_ms;
    uint8_t *b = mem_alloc(record_session_size(&r));
    record_session_put(b, &r);
    return bytes_of(b, record_session_size(&r));
}

static void begin_send(struct shard *sh, struct parcel *p, uint64_t stamp)
{
    struct session *s = p->session;
    struct rpc_parcel m = piece_of(p, RPC_PARCEL_BEGIN);
    uint32_t subs_n = p->is_address ? 0 : s->subs_n; /* the client may have ended some since */
    struct bytes *subs = mem_alloc(subs_n * sizeof *subs + 1);
    for (uint32_t i = 0; i < subs_n; i++)
        subs[i] = sub_bytes(s->subs[i]);
    m.is_address = p->is_address;
    m.stamp = s->stamp;
    m.may_be_split = s->may_be_split || s->link_changes != shard_link_changes(sh);
    m.is_unheard = s->is_unheard;
    m.session = session_bytes(s);
    m.state = state_bytes(s, import_of(sh, &p->peer, s->number), stamp);
    m.subs = subs;
    m.subs_n = subs_n;
    parcel_send(sh, &p->peer, &m);
    for (uint32_t i = 0; i < subs_n; i++)
        free((void *)(uintptr_t)subs[i].p);
    free(subs);
    free((void *)(uintptr_t)m.session.p);
    free((void *)(uintptr_t)m.state.p);
}

/* ---- messages ------------------------------------------------------------------------------------- */

static uint32_t message_size(const struct slot *slot)
{
    return (uint32_t)(8 + 1 + 8 + 2 + 4 * slot->ids_n + (slot->msg ? msg_record_size(slot->msg) : 0));
}

/* The client had claimed its session elsewhere before it was sent: that connection was nobody's any more. */
static bool is_unseen(const struct parcel *p, const struct slot *slot)
{
    uint64_t claim_ms = hlc_own_ms(&p->session->shard->node->hlc, p->claim);
    return p->claim && slot->sent_at && (int32_t)(slot->sent_at - slot_clock(claim_ms)) > 0;
}

static uint8_t state_of(const struct parcel *p, const struct slot *slot)
{
    if (slot->state != SLOT_SENT && slot->state != SLOT_RESEND)
        return slot->state;
    return is_unseen(p, slot) ? SLOT_READY : SLOT_RESEND;
}

static uint8_t *message_put(uint8_t *p, uint64_t seq, const struct slot *slot, uint8_t state)
{
    p = be64_put(p, seq);
    *p++ = (uint8_t)(slot->qos | slot->retain << 2 | state << 3);
    p = be64_put(p, slot->msg ? slot->msg->uid : 0);
    p = be16_put(p, slot->ids_n);
    for (uint32_t i = 0; i < slot->ids_n; i++)
        p = be32_put(p, slot_ids(slot)[i]);
    return slot->msg ? msg_record_put(p, slot->msg) : p;
}

static bool is_worth(const struct slot *slot)
{
    return slot->state == SLOT_RELEASED || (slot->state != SLOT_DONE && slot->msg && slot->qos);
}

bool parcel_is_open(const struct sendq *q, uint64_t seq)
{
    const struct slot *slot = q ? sendq_find(q, seq) : NULL;
    return slot && slot->hold && !slot->handoff && slot->state == SLOT_READY && seq >= q->committed;
}

/* One piece of what is in the queue from p->at on; false: there is nothing more now. */
static bool messages_send(struct shard *sh, struct parcel *p)
{
    struct sendq *q = p->session->q;
    struct bytes v[PIECE_MESSAGES];
    struct rpc_parcel m = piece_of(p, p->out.step >= LEAVE_CUT ? RPC_PARCEL_MORE : RPC_PARCEL_QUEUE);
    uint32_t bytes = 0;
    bool is_over = false;
    m.messages = v;
    while (q && p->at < q->next && bytes < PIECE_BYTES && m.messages_n < PIECE_MESSAGES) {
        if (p->at < sendq_low(q))
            p->at = sendq_low(q);
        if (p->at == q->next || !queue_fetch(p->session, p->at))
            break;
        const struct slot *slot = ring_at(&q->win, p->at);
        is_over = parcel_is_open(q, p->at);
        if (is_over)
            break;
        if (is_worth(slot)) {
            uint8_t *b = mem_alloc(message_size(slot));
            uint8_t *end = message_put(b, p->at, slot, state_of(p, slot));
            v[m.messages_n++] = bytes_of(b, (size_t)(end - b));
            bytes += (uint32_t)(end - b);
        }
        p->at++;
    }
    if (m.messages_n)
        parcel_send(sh, &p->peer, &m);
    for (uint32_t i = 0; i < m.messages_n; i++)
        free((void *)(uintptr_t)v[i].p);
    return q && p->at < q->next && !is_over;
}

static bool is_to_come(const struct parcel *p, uint64_t uid)
{
    const struct sendq *q = p->session->q;
    const struct slot *slot = NULL;
    for (uint64_t seq = p->at; q && seq < q->next && !(slot && slot->msg && slot->msg->uid == uid); seq++)
        slot = sendq_find(q, seq);
    return slot && slot->msg && slot->msg->uid == uid;
}

/* What the client may have had here; without what follows behind CUT. */
static uint32_t got_take(const struct parcel *p, uint64_t got[PARCEL_GOT_MAX])
{
    const struct session *s = p->session;
    uint32_t all = uidlog_of(&s->shard->parcels.got.log, s->number, got, PARCEL_GOT_MAX), n = 0;
    for (uint32_t i = 0; i < all; i++)
        if (!is_to_come(p, got[i]))
            got[n++] = got[i];
    return n;
}

static void cut_send(struct shard *sh, struct parcel *p)
{
    struct rpc_parcel m = piece_of(p, RPC_PARCEL_CUT);
    uint64_t got[PARCEL_GOT_MAX];
    m.got = got;
    if (!p->is_address) /* else the new home has been told */
        m.got_n = got_take(p, got);
    p->out.step = LEAVE_CUT;
    p->out.cut_at = p->is_address ? 0 : p->at;
    p->until_ms = sh->now_ms + (p->is_address ? CAUGHT_MS : STORED_MS);
    parcel_send(sh, &p->peer, &m);
}

/* As soon as all that has come before is stored here: what the claimant holds aside goes behind it. */
static void end_send(struct shard *sh, struct parcel *p)
{
    struct rpc_parcel m = piece_of(p, RPC_PARCEL_END);
    while (messages_send(sh, p))
        ;
    p->out.is_end_due = parcel_is_open(p->session->q, p->at);
    if (p->out.is_end_due)
        return;
    p->out.step = LEAVE_ENDED;
    p->out.ended_at = p->at;
    parcel_send(sh, &p->peer, &m);
}

/* What an address has sent on is the claimant's alone, and so is what he has stored. */
void parcel_call_off(struct shard *sh, const struct parcel *p)
{
    const bool is_his = p->is_address || p->out.step >= LEAVE_TAKEN;
    const struct rpc_parcel m = piece_of(p, is_his ? RPC_PARCEL_END : RPC_PARCEL_NONE);
    if (p->state == PARCEL_LEAVING && p->out.step != LEAVE_ENDED)
        parcel_send(sh, &p->peer, &m);
}

void parcel_refuse(struct shard *sh, const struct node_id *holder, const struct rpc_parcel *begin)
{
    const struct rpc_parcel m = {
        .number = begin->number, .kind = RPC_PARCEL_NONE, .client_id = begin->client_id, .is_refused = true};
    parcel_send(sh, holder, &m);
}

void parcel_refused(struct shard *sh, struct parcel *p)
{
    p->out.is_refused = true;
    p->until_ms = sh->now_ms + REFUSED_MS;
    parcel_release_deferred(sh, p);
}

static void leaving_flush(struct shard *sh, struct parcel *p)
{
    uint32_t peer = peers_find(&sh->node->peers, &p->peer);
    if (p->out.is_refused || peer == PEERS_MAX || peers_get(&sh->node->peers.congested) & 1ull << peer)
        return; /* it goes on when there is room */
    bool more = true;
    for (unsigned i = 0; more && i < FLUSH_PIECES; i++)
        more = messages_send(sh, p);
    if (more)
        return;
    if (p->out.step == LEAVE_COPYING) {
        cut_send(sh, p);
        p->out.is_end_due |= p->is_address; /* nothing that comes here is older than what the new home has */
    }
    if (p->out.is_end_due)
        end_send(sh, p);
}

void parcels_flush(struct shard *sh)
{
    list_each (l, &sh->parcels.moving) {
        struct parcel *p = container_of(l, struct parcel, link);
        bool is_new = p->out.step == LEAVE_COPYING || (p->session->q && p->at < p->session->q->next);
        if (p->state == PARCEL_LEAVING && is_new && !(p->is_address && p->out.step == LEAVE_ENDED))
            leaving_flush(sh, p);
        else if (p->state == PARCEL_ADDRESS)
            address_step(sh, p);
    }
}

/* ---- steps ---------------------------------------------------------------------------------------- */

void parcel_leave(struct shard *sh, struct parcel *p, const struct parcel_order *o)
{
    const struct session *s = p->session;
    parcel_wake(p);
    parcel_state_set(p, PARCEL_LEAVING);
    p->out.is_refused = false;
    p->peer = o->peer;
    p->token = o->token; /* an address left for another claim */
    p->claim = o->stamp;
    p->out.left_for = p->is_address ? p->out.left_for : o->stamp;
    p->at = s->q ? sendq_low(s->q) : 1;
    begin_send(sh, p, o->stamp);
    leaving_flush(sh, p);
}

/* ---- the end -------------------------------------------------------------------------------------- */

/* The client has gone on at the new home, which has stored the session, or was sent all of it and cannot say;
 * where it has claimed that without a CONNECT that waits it had done so before; and an address is what is
 * left of one. */
static bool has_gone_on(const struct parcel *p)
{
    const bool is_unknown =
        p->out.step >= LEAVE_CUT && peers_is_absent(&p->session->shard->node->peers, &p->peer);
    return p->out.step >= LEAVE_TAKEN || is_unknown || !p->token || parcel_is_address(p);
}

/* When it comes back while nobody can reach the new home, it is told of a new session. */
bool parcel_is_outdated(struct session *s)
{
    struct parcel *p = session_is_leaving(s) ? s->parcel : NULL;
    bool is_outdated = s->is_outdated || s->is_unheard || (p && has_gone_on(p));
    s->is_outdated = s->is_unheard = false;
    if (p && p->out.step >= LEAVE_TAKEN)
        parcel_give_up(s, p->out.cut_at);
    if (is_outdated)
        parcel_begin_anew(s);
    if (p) {
        parcel_call_off(s->shard, p);
        parcel_keep(p);
    }
    return is_outdated;
}

/* The claimant speaks of an earlier time when the session was there. It has come back since, and left again.
 */
static bool is_of_before(const struct parcel *p, const struct parcel_order *o)
{
    return o->stamp && o->stamp < p->out.left_for;
}

void parcel_taken(struct shard *sh, void *arg)
{
    struct parcel_order *o = arg;
    struct parcel *p = parcel_of(sh, o, PARCEL_LEAVING);
    if (p && !is_of_before(p, o) && p->out.step == LEAVE_CUT) {
        p->out.step = LEAVE_TAKEN;
        if (!p->is_address) { /* should this node end now, it does not come back with an old copy */
            parcel_give_up(p->session, p->out.cut_at);
            address_note(sh, p->session, true);
            persist_hurry(sh);
        }
    }
    free(o);
}

void parcel_end(struct shard *sh, void *arg)
{
    struct parcel_order *o = arg;
    const struct session *s = session_find(sh, parcel_order_id(o));
    struct parcel *p = s && s->number == o->number ? s->parcel : NULL;
    bool is_other =
        p && !p->is_address && !node_id_eq(&p->peer, &o->peer); /* it leaves for another one since */
    if (p && p->state <= PARCEL_ADDRESS && !is_other && !is_of_before(p, o)) {
        p->out.turned |= o->turned;
        p->out.members = o->members;
        p->out.is_self_turned |= o->is_self_turned;
        if (p->state == PARCEL_LEAVING && !p->is_address && p->out.step == LEAVE_TAKEN)
            end_send(sh, p);
        else if (p->state == PARCEL_ADDRESS)
            address_on_turned(sh, p);
    }
    free(o);
}

/* The claimant has everything: here it ends, and what it still gets goes there first. The link is reliable;
 * who published that late waits for nobody's store but ours, which it may have passed. */
void parcel_leave_for_good(struct shard *sh, struct parcel *p)
{
    struct session *s = p->session;
    const struct import *from = import_of(sh, &p->peer, s->number);
    while (messages_send(sh, p))
        ;
    if (from) /* it went back where it came from */
        import_forget(sh, &p->peer, from->number);
    if (p->deferred)
        parcel_elsewhere_send(sh, p->deferred);
    parcel_drop(p);
    will_drop(s); /* it went with the session */
    s->is_outdated = true;
    session_end(s);
}

void parcel_stored(struct shard *sh, void *arg)
{
    struct parcel_order *o = arg;
    struct parcel *p = parcel_of(sh, o, PARCEL_LEAVING);
    const struct session *s = session_find(sh, parcel_order_id(o));
    if (p && is_of_before(p, o))
        p = NULL;
    if (p && p->out.step == LEAVE_ENDED &&
        !address_is_done(p)) { /* without END the session has ended there */
        address_rest(sh, p, p->out.ended_at);
        free(o);
        return;
    }
    if (p) {
        parcel_leave_for_good(sh, p);
    } else if (s && s->number == o->number) { /* it has stayed after all: the claimant has to know it again */
        free(o);
        return;
    }
    /* Also when there was none any more: the claimant waits for it. */
    persist_call(sh, parcel_tell, NULL,
                 parcel_news_new(PARCEL_GONE, &o->peer, o->number, parcel_order_id(o)));
    free(o);
}
