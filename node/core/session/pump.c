/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/gate.h"
#include "node/core/backlog/backlog.h"
#include "node/core/history/reader_deliver.h"
#include "node/core/history/reader_hold.h"
#include "node/core/memory/queue_memory.h"
#include "node/core/retain/retained.h"
#include "node/core/session/qos0_wait.h"
#include "node/core/deliver.h"
#include "node/core/note.h"
#include "node/core/partition/tunnel/edge.h"
#include "node/core/partition/tunnel/payload_budget.h"
#include "node/core/publication.h"
#include "node/core/publish_out.h"
#include "node/core/queue/id_wait.h"
#include "node/core/retain/delayed_pace.h"
#include "node/core/session/queue_disk.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"

/* Sending what waits in a session's queue, in order, as far as window and out buffer allow. */

/* The message at q->sent goes out, or is passed over. */
static void send_slot(struct session *s, struct slot *slot, uint64_t seq, enum answer said,
                      const struct message_in *as)
{
    struct shard *sh = s->shard;
    struct sendq *q = s->q;
    bool resend = slot->state == SLOT_RESEND, is_denied = said == ANSWER_REFUSED;
    q->sent++;
    q->inflight++;
    if (!resend) {
        slot->sent_at = slot_clock(sh->wall_ms);
        sendq_count_out(q, slot);
        if (unlikely(q->is_waited_for))
            delayed_on_taken(s);
        if (msg_is_expired(slot->msg,
                           sh->wall_ms)) { /* [MQTT-3.3.2-5]; never once it was sent [MQTT-4.3.3-7] */
            COUNT(sh, DROPPED_EXPIRED);
            note_drop_queued(s, slot->msg, JOURNAL_EXPIRED);
            session_acked(s, seq);
            return;
        }
        if (unlikely(sh->gate.acl != NULL) &&
            (is_denied || !gate_lets_reach(sh, s, msg_view(slot->msg, sh->wall_ms).topic))) {
            if (slot->is_of_history)
                history_reader_on_denied(s, slot);
            session_acked(s, seq); /* the rules have changed since it was queued */
            return;
        }
    } else if (unlikely(is_denied)) {
        session_acked(s, seq);
        return;
    }
    struct publication p = publication_of_queued(slot->msg, sh->wall_ms);
    if (unlikely(said == ANSWER_CHANGED))
        p.m = *as;
    else
        p.msg = msg_ref(slot->msg);
    struct publish_how how = {.ids = slot->ids_n ? slot_ids(slot) : NULL,
                              .ids_n = slot->ids_n,
                              .qos = slot->qos,
                              .retain = said == ANSWER_CHANGED ? as->retain : slot->retain,
                              .dup = resend && slot->qos, /* [MQTT-3.3.1-1] */
                              .is_of_history = slot->is_of_history,
                              .packet_id = slot->qos ? sendq_packet_id(seq) : 0};
    bool sent = (likely(!slot->is_of_history) || history_reader_topic(s->conn, slot, &p.m.topic)) &&
                conn_publish(sh, s->conn, &p, &how);
    if (sent && slot->qos) {
        slot->state = SLOT_SENT;
        const bool is_kept = !slot->is_leased && (session_is_persistent(s) || slot->is_job);
        if (!is_kept && !POINT_IS_ON(sh, acknowledged)) { /* nobody will ask for it again */
            msg_unref(slot->msg);
            slot->msg = NULL;
        } else if (unlikely(p.m.payload.n >= OUTBUF_REF_MIN)) {
            queue_unload(s, seq, seq + 1);
        }
    } else {
        session_acked(s, seq);
    }
    publication_fini(sh, &p);
}

/* Passes over what is done; what was released gets its PUBREL [MQTT-4.4.0-1]. */
static bool pass_over(struct session *s, struct slot *slot, uint64_t seq)
{
    struct sendq *q = s->q;
    if (slot->state == SLOT_DONE) {
        queue_skip(s);
        return true;
    }
    if (slot->state == SLOT_RELEASED) {
        q->sent++;
        q->inflight++;
        if (s->partition) /* the release was committed before the CONNACK, and nothing may overtake it */
            conn_pubrel(s->conn, sendq_packet_id(seq), RC_SUCCESS);
        else
            session_pubrel(s, sendq_packet_id(seq));
        return true;
    }
    return false;
}

/* What features say of a message; m: as they want it. */
static enum answer reach_ask(struct session *s, const struct slot *slot, struct message_in *m)
{
    struct shard *sh = s->shard;
    bool is_again = slot->state == SLOT_RESEND;
    if (!slot->msg || s->conn->is_delegated || (!is_again && msg_is_expired(slot->msg, sh->wall_ms)))
        return ANSWER_GO_ON;
    *m = msg_view(slot->msg, sh->wall_ms);
    m->qos = slot->qos;
    m->retain = slot->retain;
    return points_ask_reach(
        sh, &(struct told_reach){.session = s, .m = m, .is_queued = true, .is_again = is_again});
}

/* Returns true if the next message waits for a commit, which will call again. */
static bool queue_send(struct session *s)
{
    struct sendq *q = s->q;
    struct message_in m = {.qos = 0};
    if (unlikely(s->conn->out_held) && session_is_persistent(s))
        return sendq_is_waiting(q); /* its client may be refused yet, and then nothing was in flight */
    while (s->conn && sendq_is_waiting(q)) {
        uint64_t seq = q->sent;
        if (unlikely(s->conn->awaits_commit) && !qos0_wait_send(s->conn, seq))
            return true;
        if (unlikely(s->conn->replay != NULL))
            replay_on_queue_step(s->conn);
        if (unlikely(sendq_is_on_disk(q, seq)) &&
            ((s->conn->is_tunnel && !payload_budget_admits_load(s->conn)) || !queue_may_load(s)))
            return false;
        if (unlikely(sendq_has_disk_part(q)) && q->win.first == q->win.end) {
            if (!queue_refill(s))
                return false;
            continue;
        }
        if (unlikely(sendq_lacks_id(q))) {
            if (!id_wait_begin(s))
                return false;
            continue;
        }
        q->id_due_s = 0;
        if (!queue_fetch(s, seq))
            return false;
        struct slot *slot = ring_at(&q->win, seq);
        if (pass_over(s, slot, seq))
            continue;
        if (!conn_has_room(s->conn)) {
            s->conn->out_waits = 1;
            return false;
        }
        if (slot->qos && q->inflight >= s->inflight_max)
            return false;
        if (slot->hold && seq >= q->committed)
            return true;
        if (session_is_persistent(s) && slot->qos && seq >= q->reserved) {
            persist_reserve(s);
            return true;
        }
        if (!memory_admits_inflight(s, slot->msg->payload_n))
            return false;
        if (!memory_admits_output(s, slot->msg->payload_n)) {
            queue_unload(s, seq, seq + 1);
            if (!slot->msg) /* it waits in queue_may_load() */
                continue;
        }
        if (!payload_budget_admits(s->conn, msg_payload(slot->msg))) {
            queue_unload(s, seq, seq + 1);
            return false;
        }
        enum answer said = POINT_IS_ON(s->shard, reach) ? reach_ask(s, slot, &m) : ANSWER_GO_ON;
        if (unlikely(said == ANSWER_LATER))
            return false; /* whoever was asked will call again */
        if (unlikely(said == ANSWER_REFUSED))
            gate_on_reach_refused(s, m.topic);
        send_slot(s, slot, seq, said, &m);
    }
    /* Release 0.2.0 has stored counts that include messages which it did not store. */
    if (s->conn && !sendq_is_waiting(q) && (q->queued || q->is_damaged))
        queue_on_drained(s);
    return false;
}

void session_pump(struct session *s)
{
    if (unlikely(s->is_backlog))
        backlog_on_pump(s);
    if (unlikely(s->is_proxy)) {
        edge_pump(s->conn->extra->edge);
        return;
    }
    if (!s->conn)
        return;
    if (s->q && queue_send(s))
        s->conn->awaits_commit = 1;
    else if (s->conn && unlikely(s->conn->awaits_commit))
        s->conn->awaits_commit = !qos0_wait_send(s->conn, UINT64_MAX);
    while (s->conn && unlikely(s->has_readers) && history_readers_feed(s->conn)) {
        CHECK(s->q);
        queue_send(s);
    }
}
