/* SPDX-License-Identifier: Apache-2.0 */
/* The jobs that a member gives back: because it cannot send them, is stalled, or leaves. */
#include <stdlib.h>

#include "node/core/backlog/backlog.h"
#include "node/core/backlog/choose.h"
#include "node/core/backlog/job.h"
#include "node/core/backlog/member.h"
#include "node/core/backlog/member_i.h"
#include "node/core/backlog/ticket.h"
#include "node/core/deliver.h"
#include "node/core/partition/tunnel/tunnel_out.h"

/* A worker that has acknowledged nothing for two ack_timeouts and this time has lost all its jobs to others.
 */
enum { REVOKED_MARGIN_MS = 1000 };

static struct group_takers takers_of(struct shard *sh, const struct route *r)
{
    return (struct group_takers){r ? share_online(sh, r) : 0, r && backlog_is_wanted(sh, r)};
}

/* The route of a replicated member's subscription is in its partition's table, which lacks the other
 * members, and has no counter for each shard. */
struct group_takers member_takers(const struct group_member *m)
{
    struct shard *sh = m->session->shard;
    if (m->sub && !session_partition(m->session))
        return takers_of(sh, m->sub->route);
    const struct group_name name = backlog_id_read(member_id(m));
    routes_lock(sh->node->routes);
    const struct group_takers takers = takers_of(sh, routes_find(sh->node->routes, name.filter, name.group));
    routes_unlock(sh->node->routes);
    return takers;
}

bool member_has_takers(struct group_member *m, uint32_t online_min)
{
    const struct group_takers takers = member_takers(m);
    return takers.online >= online_min || takers.has_backlog;
}

static void slot_requeue(struct group_member *m, struct partition *from, const struct slot *slot)
{
    struct shard *sh = m->session->shard;
    struct publication p = publication_of_msg(slot->msg, sh->wall_ms);
    if (origin_is_ticket(p.origin)) { /* such a job comes back only if it cannot be sent */
        member_moved_del(m, p.origin);
        job_mark_declined(sh, &p);
    }
    job_requeue(sh, from, &p, backlog_id_read(member_id(m)));
    publication_fini(sh, &p);
}

void members_on_unsent(struct session *s, const struct slot *slot)
{
    if (!slot->is_job || slot->is_leased || !slot->msg || msg_is_expired(slot->msg, s->shard->wall_ms))
        return;
    for (struct group_member *m = conn_extra(s->conn)->members; m; m = m->next) {
        const bool is_taken_over = slot->ids.job.member == m->number + 1;
        if (is_taken_over || (slot->ids.job.member == m->number && member_has_takers(m, 2)))
            slot_requeue(m, session_partition(s), slot);
        if (is_taken_over && m->end.id)
            member_answer(m, 0, JOB_DECLINED);
    }
}

static void slot_give_back(struct group_member *m, struct slot *slot)
{
    struct shard *sh = m->session->shard;
    const bool is_waiting = slot->state == SLOT_READY;
    if (!slot->is_leased)
        slot_requeue(m, NULL, slot);
    struct pending *claim = slot->pending;
    if (is_waiting) {
        sendq_count_out(m->session->q, slot);
        slot->state = SLOT_DONE;
    }
    slot->pending = NULL;
    slot->is_job = 0;
    slot_clear(slot);
    if (is_waiting || !slot->is_leased)
        pending_release(sh, claim, RC_UNSPECIFIED_ERROR);
    else /* the backlog takes the job back when the member leaves */
        pending_drop(claim);
}

/* Gives back the member's jobs from this number on, but for those in flight with QoS 2 [MQTT-4.8.2-5]. A slot
 * that was sent stays in flight without its message. */
static void jobs_give_back(struct group_member *m, uint64_t from, bool with_direct)
{
    struct sendq *q = m->session->q;
    for (uint64_t seq = from; seq < q->win.end; seq++) {
        struct slot *slot = ring_at(&q->win, seq);
        if (slot->is_job && slot->ids.job.member == m->number && slot->state != SLOT_DONE &&
            (slot->is_leased || (with_direct && slot->msg && (slot->qos < 2 || slot->state == SLOT_READY))))
            slot_give_back(m, slot);
    }
}

void members_excuse(const struct conn *c, enum leave_cause cause)
{
    for (struct group_member *m = conn_extra(c)->members; m; m = m->next)
        m->excuse = (uint8_t)(cause > m->excuse ? cause : m->excuse);
}

/* A job may be why a worker crashes or hangs. During a drain, the load balancer closes connections. */
static enum leave_cause leave_cause_of(const struct group_member *m, const struct conn *c)
{
    if (!c->is_tunnel && peers_get(&c->shard->node->peers.has_drain))
        return LEAVE_BY_BROKER;
    const bool is_by_worker = c->end == CONN_END_CLIENT || c->end == CONN_END_LOST ||
                              c->end == CONN_END_KEEP_ALIVE || c->end == CONN_END_FAULT ||
                              c->end == CONN_END_TAKEN_OVER || c->end == CONN_END_TRANSPORT;
    return is_by_worker ? (enum leave_cause)m->excuse : LEAVE_BY_BROKER;
}

static void member_free(struct group_member *m, struct conn *c)
{
    struct group_member **at = &c->extra->members;
    while (*at != m)
        at = &(*at)->next;
    *at = m->next;
    member_leave(m, leave_cause_of(m, c));
    list_del(&m->link);
    list_del(&m->due_link);
    free(m);
    conn_extra_trim(c);
}

/* Jobs for a backlog that is out of reach wait in the node's outbox. */
void members_end(struct session *s, struct conn *c)
{
    s->is_stalled = 0;
    for (struct group_member *m; (m = conn_extra(c)->members);) {
        m->sub = NULL;
        if (!m->has_joined) /* the backlog learns whose it is also from a member that leaves at once */
            member_join(m);
        if (s->q)
            jobs_give_back(m, sendq_low(s->q), member_has_takers(m, 1));
        member_free(m, c);
    }
}

static bool job_is_sent(const struct session *s, uint64_t seq)
{
    return seq < s->q->sent && !(s->conn->is_tunnel && tunnel_delays(tunnel_of(s->conn), seq));
}

/* is_sent: only those count that the worker has been sent. */
static bool holds_jobs(const struct group_member *m, bool is_sent)
{
    const struct sendq *q = m->session->q;
    for (uint64_t seq = q ? sendq_low(q) : 0; q && seq < q->win.end; seq++) {
        const struct slot *slot = ring_at(&q->win, seq);
        if (slot->is_job && slot->ids.job.member == m->number && slot->state != SLOT_DONE &&
            (!is_sent || job_is_sent(m->session, seq)))
            return true;
    }
    return false;
}

/* Whether the backlog has taken back all jobs that the member's worker holds. Each of them keeps its place in
 * the worker's window, so only a new connection lets the worker go on. */
static bool holds_only_revoked(struct group_member *m)
{
    const struct shard *sh = m->session->shard;
    const struct group_settings *set = group_settings_find(sh->settings, backlog_id_read(member_id(m)).group);
    if (set && set->ack_timeout_ms && holds_jobs(m, true) && sh->now_ms >= sh->patience_ms)
        return sh->now_ms - m->quiet_ms >= 2 * set->ack_timeout_ms + REVOKED_MARGIN_MS;
    m->quiet_ms = sh->now_ms;
    return false;
}

/* A disconnect voids the worker's late acknowledgements. That gains nothing if no other worker is there, and
 * this one has room for more jobs. */
static bool is_spared(const struct group_member *m)
{
    const struct session *s = m->session;
    const enum stuck_workers which = s->shard->settings->backlogs.disconnects;
    if (which != STUCK_UNLESS_ALONE)
        return which == STUCK_NONE;
    return m->sub && s->q->inflight < s->inflight_max && member_takers(m).online < 2;
}

/* May free m. */
static void member_look(struct group_member *m)
{
    struct session *s = m->session;
    const uint64_t sent = s->q && sendq_is_waiting(s->q) ? s->q->sent : 0;
    if (sent && sent == m->sent_at_look) {
        s->is_stalled = 1;
        m->is_passed_over = !strategy_has_affinity(s->shard->settings->share_strategy) &&
                            member_has_takers(m, 2) &&
                            backlog_is_reachable(s->shard, backlog_id_read(member_id(m)));
        if (!strategy_has_affinity(s->shard->settings->share_strategy)) /* newer jobs would overtake them */
            jobs_give_back(m, sent, m->is_passed_over);
        session_pump(s);
    }
    m->sent_at_look = sent;
    const uint64_t done = m->leases ? 1 + m->deliveries - m->leases : 0;
    m->is_holding_up = done && done == m->done_at_look;
    m->done_at_look = done;
    if (m->sub || m->moved_n)
        member_wake(m);
    else if (!holds_jobs(m, false))
        member_free(m, s->conn);
}

void members_look(struct shard *sh)
{
    struct list stuck; /* closing one connection frees all its members */
    list_init(&stuck);
    list_each_safe (l, &sh->groups->members) {
        struct group_member *m = container_of(l, struct group_member, link);
        if (!holds_only_revoked(m) || is_spared(m)) {
            member_look(m);
            continue;
        }
        list_del(&m->due_link);
        list_push(&stuck, &m->due_link);
    }
    for (struct list *l; (l = list_pop(&stuck));) {
        const struct session *s = container_of(l, struct group_member, due_link)->session;
        char id[LOG_ESCAPED_MAX];
        LOG(sh->node->conf.log, LOG_NOTICE,
            "worker disconnected client_id=\"%s\" why=\"it has acknowledged nothing for twice the "
            "ack_timeout, see mqtt.disconnect_stuck_workers\"",
            log_escape(id, session_id(s)));
        conn_close(s->conn, RC_ADMINISTRATIVE_ACTION, "No job was acknowledged in twice the ack_timeout",
                   CONN_END_KICKED);
    }
}
