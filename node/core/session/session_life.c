/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/gate.h"
#include "node/core/access/review_walk.h"
#include "node/core/backlog/backlog.h"
#include "node/core/backlog/member.h"
#include "node/core/conn.h"
#include "node/core/deliver.h"
#include "node/core/history/life.h"
#include "node/core/history/reader_run.h"
#include "node/core/history/reader_store.h"
#include "node/core/partition/broadcast.h"
#include "node/core/partition/lead_check.h"
#include "node/core/partition/state.h"
#include "node/core/queue/id_wait.h"
#include "node/core/queue/long_queue.h"
#include "node/core/retain/retained.h"
#include "node/core/roam/claim_tell.h"
#include "node/core/roam/inquiry.h"
#include "node/core/roam/notice.h"
#include "node/core/session/bridge_queue.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/core/session/session.h"
#include "node/core/session/will.h"
#include "node/core/session/queue_disk.h"
#include "node/core/shard_i.h"
#include "node/core/session/wave.h"
#include "proto/base/check.h"

#include <stdlib.h>

/* A session's life: connections come and go, its time passes, and it ends. */

static void ring_drop_pendings(struct ring *r)
{
    for (uint64_t i = r->first; i < r->end; i++)
        pending_drop(ring_at(r, i)->pending);
}

void session_free(struct session *s)
{
    replay_free(s);
    if (unlikely(s->has_readers))
        history_readers_free(s);
    if (s->is_history)
        history_free(s);
    if (s->q) {
        long_queue_forget(s);
        ring_drop_pendings(&s->q->win);
        ring_drop_pendings(&s->q->tail);
    }
    list_del(&s->dirty_link);
    wheel_stop(&s->timer);
    sendq_free(s->q);
    pidset_free(s->rx2);
    if (s->will)
        msg_unref(s->will->msg);
    free(s->will);
    free(s->subs);
    free(s->username);
    free(s->cert_name);
    free(s->mount);
    gate_ident_free(s->ident);
    free(s);
}

void session_remove(struct session *s)
{
    if (client_id_is_bridge(session_id(s)))
        bridge_queues_del(&s->shard->bridge_queues, s);
    ptrtab_del(&s->shard->sessions, s);
    slotmap_del(&s->shard->session_slots, s->slot);
    session_free(s);
}

/* Who waits for messages of a queue that goes away: there is nobody left to keep them for. Answers how many
 * messages are lost. */
static uint32_t pendings_release(struct session *s, struct ring *r)
{
    uint32_t lost = 0;
    for (uint64_t i = r->first; i < r->end; i++) {
        struct slot *slot = ring_at(r, i);
        struct pending *p = slot->pending;
        slot->pending = NULL;
        if (slot->state == SLOT_READY)
            lost++;
        pending_release(s->shard, p, RC_SUCCESS);
    }
    return lost;
}

static void end_note(struct session *s, const char *reason, uint32_t lost)
{
    const char *why = !s->expiry_s         ? "It ended with its connection: its expiry is 0"
                      : session_is_over(s) ? "Its Session Expiry Interval has passed"
                                           : "It was discarded: by a clean start, or an operator";
    s->shard->counters.v[C_DROPPED_SESSION_END] += lost;
    TELL(s->shard, session_ended, .session = s, .reason = reason, .why = why, .lost = lost);
}

/* Takes the session's subscriptions and records away. Returns how many messages it had yet to send. */
static uint32_t session_clear(struct session *s)
{
    uint32_t lost = 0;
    replay_free(s);
    wave_subs_end(s);
    const uint32_t jobs = s->is_backlog ? backlog_on_session_end(s) : 0;
    if (s->q) {
        lost = pendings_release(s, &s->q->win);
        lost += pendings_release(s, &s->q->tail);
        lost = sendq_has_disk_part(s->q) ? s->q->queued : lost;
    }
    if (s->is_recorded) {
        persist_session_end(s);
        session_await_store(s, NULL);
    }
    if (s->is_will_recorded)
        persist_will_end(s);
    persist_forget(s);
    CHECK(!s->is_in_doubt);
    if (!s->partition && !notice_keeps_id(s))
        claim_tell_unheld(s);
    return s->is_backlog ? jobs : s->is_history ? s->q->queued : lost;
}

static void session_forget_loss(struct session *s)
{
    s->reports_loss = 0;
    if (session_is_persistent(s))
        persist_session(s);
    session_timer_start(s);
}

static void departure_report(const struct told_disconnected *t)
{
    if (!t || !*t->is_reported)
        return;
    notice_begin(t->session);
    TELL(t->session->shard, departed, .session = t->session, .conn = t->conn,
         .connected_ms = t->connected_ms);
}

/* Returns the reason for the end of the connection that an inquiry is about, or NULL. */
static const char *reason_in_doubt(const struct session *s)
{
    const struct told_disconnected *t = s->is_in_doubt ? inquiry_subject(s) : NULL;
    return t ? conn_end_word((enum conn_end)t->conn->end) : NULL;
}

void session_report_loss(struct session *s)
{
    if (s->is_in_doubt) {
        departure_report(inquiry_subject(s));
        inquiry_end(s);
    }
    if (!session_has_unreported_loss(s))
        return;
    notice_begin(s);
    TELL(s->shard, connection_lost, .session = s);
    session_forget_loss(s);
}

static void session_end_for(struct session *s, const char *reason)
{
    CHECK(s->conn == NULL);
    broadcasts_catch_up(s); /* so that they count as dropped */
    session_report_loss(s);
    will_publish(s);
    const uint32_t of_bridge = client_id_is_bridge(session_id(s)) ? bridge_queue_on_end(s) : 0;
    const uint32_t lost = session_clear(s);
    COUNT(s->shard, SESSION_TERMINATED);
    end_note(s, reason, of_bridge ? of_bridge : lost);
    session_remove(s);
}

void session_end(struct session *s)
{
    const char *reason = s->expiry_s ? NULL : reason_in_doubt(s);
    if (s->partition && session_is_over(s))
        session_partition(s)->expiry_batch = session_partition(s)->batches_sealed + 1;
    session_end_for(s, reason ? reason : session_is_over(s) ? "expired" : "discarded");
}

void session_end_imported(struct session *s)
{
    CHECK(s->conn == NULL);
    session_clear(s);
    COUNT(s->shard, SESSION_HANDED_OVER);
    TELL(s->shard, session_suspended, .session = s);
    session_remove(s);
}

static void members_set(struct session *s, enum subs_member state)
{
    for (uint32_t i = 0; s->has_shared && i < s->subs_n; i++) {
        if (!route_is_shared(s->subs[i]->route))
            continue;
        subs_member_set(session_subs(s), s->subs[i], state);
        if (state == SUBS_ONLINE)
            member_begin(s->subs[i]);
    }
}

/* What was in flight on the old connection is sent again on the new one [MQTT-4.4.0-1]. */
static void sendq_rewind(struct session *s)
{
    struct sendq *q = s->q;
    for (uint64_t i = sendq_low(q); i < q->sent; i++) {
        struct slot *slot = ring_at(&q->win, i);
        if (slot->state == SLOT_SENT) /* without its message, a leader before this one has sent it */
            slot->state = slot->msg || queue_reload_key(s, i) ? SLOT_RESEND : SLOT_DONE;
    }
    q->sent = sendq_low(q);
    q->inflight = q->id_due_s = 0;
}

void session_begin_anew(struct session *s)
{
    struct sendq *q = s->q;
    s->is_unheard = s->may_lack_subs = false;
    if (s->partition && session_is_persistent(s)) { /* else each later leader would tell the client again */
        persist_subs_renew(s);
        history_readers_store(s);
    }
    pidset_free(s->rx2);
    s->rx2 = NULL;
    for (uint64_t seq = q ? sendq_low(q) : 0; q && seq < q->win.end; seq++) {
        struct slot *slot = sendq_find(q, seq);
        if (!slot || slot->qos != 2 || slot->state == SLOT_READY || slot->state == SLOT_DONE)
            continue;
        struct pending *waits = slot->pending;
        slot->pending = NULL;
        sendq_done(q, seq);
        pending_release(s->shard, waits, RC_SUCCESS);
    }
    persist_touch(s);
}

void session_link(struct session *s, struct conn *c)
{
    CHECK(s->conn == NULL);
    s->conn = c;
    s->awaits_edge = s->is_dormant = 0;
    c->session = s;
    s->shard->online_n++;
    s->shard->clients_n += !c->is_tunnel;
    members_set(s, SUBS_ONLINE);
    session_timer_start(s);
    if (s->q)
        sendq_rewind(s);
    replay_attach(c);
    if (unlikely(s->has_readers))
        history_readers_resume(s);
}

void session_attach(struct session *s, struct conn *c)
{
    s->since_ms = s->shard->wall_ms;
    s->was_reported_gone = 0;
    s->shard->counters.v[C_CLIENT_CONNECTED] += !c->is_delegated;
    history_readers_rewind(s, 0);
    session_link(s, c);
    if (s->q) {
        session_pump(s);
        if (s->q->inflight &&
            session_is_persistent(s)) /* after a crash it is known that the client may have it */
            persist_touch(s);
    }
}

static void session_unlink(struct session *s)
{
    s->shard->clients_n -= !s->conn->is_tunnel;
    struct conn *c = s->conn;
    gate_on_detach(s);
    s->conn = NULL;
    s->shard->online_n--;
    members_set(s, SUBS_OFFLINE);
    if (s->has_shared)
        members_end(s, c);
}

void session_suspend(struct session *s)
{
    session_unlink(s);
    s->awaits_edge = 1;
    session_timer_start(s);
}

/* What follows from the end of its connection. */
static void session_go_offline(struct session *s, const char *reason)
{
    if (s->will && (s->will->delay_s == 0 || s->expiry_s == 0)) /* [MQTT-3.1.2-8] */
        will_publish(s);
    if (s->expiry_s == 0 || /* [MQTT-4.1.0-2] */
        (client_id_is_bridge(session_id(s)) && bridge_queue_on_offline(s))) {
        session_end_for(s, reason);
        return;
    }
    history_readers_rewind(s, 0);
    persist_session(s);
    if (s->q && sendq_low(s->q) < s->q->next) /* the store knows which of these the client may have */
        persist_touch(s);
    session_await_store(s, NULL);
    session_timer_start(s);
}

/* Does what need not wait for the answer. The store learns at once of a DISCONNECT that has dropped the will.
 */
static void session_await_inquiry(struct session *s, const struct told_disconnected *t)
{
    inquiry_begin(s, t);
    if (!s->expiry_s)
        wave_subs_end(s);
    if (s->is_recorded)
        persist_session(s);
    else if (s->is_will_recorded && !s->will)
        persist_will_end(s);
}

void session_detach(struct session *s, const struct conn *c)
{
    bool is_reported = false;
    const struct told_disconnected t = {s, c, s->since_ms, &is_reported};
    s->since_ms = s->shard->wall_ms;
    s->reports_loss = 0;
    session_unlink(s);
    if (POINT_IS_ON(s->shard, disconnected))
        points_tell_disconnected(s->shard, &t);
    const bool waits = (s->will || is_reported) && c->end != CONN_END_SHUTDOWN && inquiry_is_needed(s);
    if (!waits)
        departure_report(&t);
    reviews_on_detach(s, c);
    if (waits)
        session_await_inquiry(s, &t);
    else
        session_go_offline(s, conn_end_word((enum conn_end)c->end));
}

void session_give_up_edge(struct session *s)
{
    s->awaits_edge = 0;
    s->since_ms = s->shard->wall_ms;
    COUNT(s->shard, CLIENT_LOST);
    TELL(s->shard, connection_lost, .session = s);
    reviews_on_edge_lost(s);
    session_go_offline(s, CONN_LOST_WORD);
}

/* QoS 2 messages whose PUBREL never came: their ids become free again. */
static void await_rel_expire(struct session *s)
{
    struct shard *sh = s->shard;
    uint32_t rel_s = s->conn->settings->await_rel_timeout_s;
    uint32_t now_s = (uint32_t)(sh->now_ms / 1000);
    const uint32_t expired = s->rx2 && rel_s && now_s > rel_s ? pidset_expire(s->rx2, now_s - rel_s) : 0;
    sh->counters.v[C_DROPPED_AWAIT_REL] += expired;
    if (expired && session_is_persistent(s))
        persist_touch(s);
    session_timer_start(s);
}

/* Does what is due for an offline session. */
static void session_run_due(struct session *s)
{
    session_report_loss(s);
    if (session_end_is_due(s)) {
        session_end(s);
        return;
    }
    if (session_will_is_due(s)) {
        will_publish(s);
        persist_session(s);
    }
    session_timer_start(s);
}

void session_settle(struct session *s, enum client_fate fate)
{
    const char *reason = reason_in_doubt(s);
    if (fate == CLIENT_IS_BACK) {
        if (s->is_in_doubt)
            inquiry_end(s);
        will_drop(s);
        session_forget_loss(s);
    }
    if (!reason) {
        session_run_due(s);
        return;
    }
    session_report_loss(s);
    session_go_offline(s, reason);
}

void session_on_timer(struct session *s)
{
    if (session_is_inactive(s)) {
        session_timer_start(s);
        return;
    }
    if (s->conn) {
        if (id_wait_on_timer(s))
            await_rel_expire(s);
        return;
    }
    if (s->awaits_edge && partition_is_reopening(session_partition(s), s->shard->now_ms)) {
        wheel_set(&s->shard->session_wheel, &s->timer, session_partition(s)->reopened_ms + REOPEN_PAUSE_MS);
        return;
    }
    if (!s->partition && session_has_end_to_report(s) && peers_doubt_store(&s->shard->node->peers)) {
        wheel_set(&s->shard->session_wheel, &s->timer, s->shard->now_ms + WHEEL_TICK_MS);
        return;
    }
    if (s->is_in_doubt)
        return;
    if (s->partition && session_has_end_to_report(s) && !partition_lead_check(session_partition(s)))
        wheel_set(&s->shard->session_wheel, &s->timer, s->shard->now_ms + WHEEL_TICK_MS);
    else if (s->awaits_edge)
        session_give_up_edge(s);
    else if (session_has_end_to_report(s) && inquiry_is_needed(s))
        inquiry_begin(s, NULL);
    else
        session_run_due(s);
}
