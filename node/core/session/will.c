/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/session/will.h"

#include "node/core/access/bans_change.h"
#include "node/core/access/gate.h"
#include "node/core/access/review.h"
#include "node/core/conn.h"
#include "node/core/publication.h"
#include "node/core/publication_route.h"
#include "node/core/roam/handoff.h"
#include "node/core/roam/inquiry.h"
#include "node/core/roam/missed_will.h"
#include "node/core/roam/notice.h"
#include "node/core/session/persist.h"
#include "node/core/session/session_record.h"
#include "node/core/partition/state.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

struct will_note *will_note_new(struct bytes record)
{
    struct will_note *n = mem_alloc(sizeof *n + record.n);
    *n = (struct will_note){.n = (uint32_t)record.n};
    bytes_put(n->record, record);
    return n;
}

static void tell(struct session *s, const struct record_session *r, bool is_gone)
{
    uint32_t n = record_session_size(r);
    struct will_note *note = mem_alloc(sizeof *note + n);
    *note = (struct will_note){.is_gone = is_gone, .n = n};
    record_session_put(note->record, r);
    mail_push(s->shard, MAIL_TO_CLUSTER, &(struct mail){.kind = MAIL_WILL, .arg = note});
}

void will_tell(struct session *s)
{
    const struct node *n = s->shard->node;
    if (!s->will || s->partition || !n->conf.is_clustered || !peers_any(&n->peers))
        return;
    const struct record_session r = session_record(s);
    tell(s, &r, false);
    s->will->is_told = true;
}

static void untell(struct session *s)
{
    const struct record_session r = {.client_id = session_id(s), .stamp = s->stamp};
    if (s->will->is_told)
        tell(s, &r, true);
}

void will_drop(struct session *s)
{
    if (!s->will)
        return;
    untell(s);
    msg_unref(s->will->msg);
    free(s->will);
    s->will = NULL;
}

void will_set(struct session *s, const struct message_in *m, uint32_t delay_s)
{
    will_drop(s);
    struct msg *own = msg_new(m, s->shard->wall_ms, s->number);
    CHECK(own != NULL); /* no larger than a packet may be */
    s->will = mem_alloc(sizeof *s->will);
    *s->will = (struct will){.msg = own, .delay_s = delay_s};
}

void will_put(struct session *s, const struct message_in *m, uint32_t delay_s)
{
    will_set(s, m, delay_s);
    s->will_grantors = GRANTOR_ANY;
    will_tell(s);
    if (session_is_persistent(s))
        persist_session(s);
    else
        persist_will(s);
}

void will_route(struct session *s, const struct message_in *m, uint64_t origin)
{
    struct shard *sh = s->shard;
    enum topic_verdict verdict;
    /* No counted copy: the stored one carries the time of CONNECT, and a new one is made when needed. */
    struct publication p = {.m = *m, .by = s, .origin = origin, .client_hash = share_client_hash(s)};
    const struct match *match = subs_match(&sh->subs, p.m.topic, &verdict);
    CHECK(match != NULL); /* checked at CONNECT, or after a change */
    COUNT(sh, WILL_PUBLISHED);
    notice_begin(s);
    handoffs_hold_mail(s);
    publication_route(sh, &p, match); /* [MQTT-3.1.2-15] */
    if (!s->partition)
        missed_will_keep(sh, session_id(s), &p);
    publication_fini(sh, &p);
}

bool wills_are_held(const struct shard *sh)
{
    return sh->gate.asks.wills_held != 0 || !list_is_empty(&sh->inquiries.by_age);
}

bool wills_are_unsent(const struct shard *sh)
{
    return sh->partitions && sh->partitions->local.bytes;
}

void will_publish(struct session *s)
{
    struct shard *sh = s->shard;
    if (peers_get(&sh->node->peers.store_verdict) == VERDICT_SET_BACK)
        will_drop(s);
    struct will *w = s->will;
    if (!w)
        return;
    untell(s);
    s->will = NULL;                                                   /* [MQTT-3.1.2-10] */
    const struct message_in m = msg_view(w->msg, w->msg->created_ms); /* its expiry starts now */
    if (ban_stops_will(s) || review_stops_will(s))
        COUNT(sh, ACL_DENIED_WILL);
    else if (gate_lets_will(sh, s, &m) && !(sh->gate.asks.will_hold && sh->gate.asks.will_hold(s, &m)))
        will_route(s, &m, s->number);
    msg_unref(w->msg);
    free(w);
}

/* ---- of clients of other nodes --------------------------------------------------------------------- */

/* False: not a record, or not of a client whose home is here. */
static bool note_read(const struct shard *sh, struct record_session *r, const struct will_note *note)
{
    if (!record_session_read(r, bytes_of(note->record, note->n)))
        return false;
    if (node_home(sh->node, r->client_id) == sh->number)
        return true;
    record_session_fini(r);
    return false;
}

void will_publish_for(struct shard *sh, void *arg)
{
    struct will_note *note = arg;
    struct record_session r;
    if (note_read(sh, &r, note)) {
        const struct session *here = session_find(sh, r.client_id);
        struct session *s = session_new_apart(sh, r.client_id);
        session_restore(s, &r);
        if ((!here || here->stamp < r.stamp) && !connection_is_replaced(sh, r.client_id, r.stamp)) {
            TELL(sh, connection_lost, .session = s);
            will_publish(s);
            missed_will_forget(sh, r.client_id); /* the dead node has the will itself */
        }
        session_free(s);
        record_session_fini(&r);
    }
    free(note);
}

/* What a client has published while the other node did not hear this one may arrive after that node's report.
 */
static bool may_have_published_since(const struct conn *c, uint64_t since_ms)
{
    return c && c->recv_packets > 1 && c->rx_ms >= since_ms;
}

void will_is_over(struct shard *sh, void *arg)
{
    struct will_note *note = arg;
    struct record_session r;
    if (note_read(sh, &r, note)) {
        struct session *s = session_find(sh, r.client_id);
        missed_will_forget(sh, r.client_id);
        /* A connection that has just ended may have published after the other node's report. */
        if (s && s->will && s->stamp <= r.stamp && !(s->is_in_doubt && inquiry_subject(s))) {
            s->will->is_told = false; /* who says so knows it */
            if (!may_have_published_since(s->conn, note->unheard_ms))
                will_drop(s);
            if (s->conn)
                notice_disconnect(s);
            else
                session_settle(s, CLIENT_IS_BACK);
        }
        record_session_fini(&r);
    }
    free(note);
}
