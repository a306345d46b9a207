/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/member.h"

#include <stdlib.h>

#include "node/core/backlog/backlog.h"
#include "node/core/backlog/choose.h"
#include "node/core/backlog/job.h"
#include "node/core/conn_i.h"
#include "node/core/deliver.h"
#include "node/core/envelope.h"
#include "node/core/partition/state.h"
#include "node/core/publish_out.h"
#include "proto/base/mem.h"
#include "proto/rpc/publish_entry.h"

/* The slot of a leased job keeps this, to tell the backlog when the job is done or returned. */
struct job_claim {
    uint64_t joined; /* the id of the member's endpoint at that time */
    uint64_t seq;
    uint8_t peer;
};

static struct bytes member_id(const struct group_member *m)
{
    return bytes_of(m->id, m->id_n);
}

static struct group_member *member_of(const struct subscription *sub)
{
    struct group_member *m = conn_extra(sub->session->conn)->members;
    while (m && m->sub != sub)
        m = m->next;
    return m;
}

static struct group_member *member_find(struct shard *sh, const struct shard_message *from)
{
    struct endpoint *end = endpoint_find(&groups_get(sh)->joined, from);
    return end ? container_of(end, struct group_member, end) : NULL;
}

static void member_wake(struct group_member *m)
{
    if (list_is_empty(&m->due_link))
        list_push(&m->session->shard->groups->members_due, &m->due_link);
}

/* ---- room ---- */

/* Jobs are kept in the window alone, so a session with messages on disk takes none. A window that is full of
 * the messages of other subscriptions leaves room for one job, which takes its turn among them. */
static uint32_t member_room(const struct group_member *m)
{
    const struct session *s = m->session;
    const struct sendq *q = s->q;
    if (!m->sub || !conn_has_room(s->conn) || (q && q->win.end < q->next))
        return 0;
    const uint64_t used = q ? (uint64_t)q->inflight + q->queued : 0;
    if (used < s->inflight_max)
        return (uint32_t)(s->inflight_max - used);
    return q && s->subs_n > 1 && !s->is_stalled && !m->leases && q->sent >= m->taken_end;
}

/* seq 0: only the room is told. */
static void member_answer(struct group_member *m, uint64_t seq, enum job_result result)
{
    const uint64_t allowed = m->received + member_room(m);
    m->allowed = allowed > m->allowed ? allowed : m->allowed;
    SEND(m->session->shard, &m->end, job_done, .result = result, .job = seq, .allowed = m->allowed);
}

static void member_join(struct group_member *m)
{
    const struct session *s = m->session;
    struct shard *sh = s->shard;
    const uint32_t to = backlog_id_place(sh, member_id(m));
    const uint32_t peer = sh->partitions ? leader_link(sh, to) : LINK_SELF;
    if (peer == LINKS)
        return;
    endpoint_connect(sh, &sh->groups->joined, &m->end, peer, to);
    m->received = m->leases = 0;
    m->allowed = member_room(m);
    m->qos = m->sub->qos;
    SEND(sh, &m->end, join, .to = sh->partitions ? leadership_known(sh, to) : (struct leadership){0},
         .allowed = m->allowed, .qos = m->qos, .partition = s->partition, .node = job_node(sh),
         .backlog_id = member_id(m), .client_id = session_id(s));
}

static void member_leave(struct group_member *m)
{
    struct shard *sh = m->session->shard;
    if (m->end.id)
        SEND(sh, &m->end, leave, .finishes_jobs = false);
    endpoint_close(&sh->groups->joined, &m->end);
}

void member_update(struct group_member *m)
{
    if (!m->sub)
        return;
    if (m->qos != m->sub->qos)
        member_leave(m);
    if (!m->end.id)
        member_join(m);
    else if (m->received + member_room(m) > m->allowed)
        member_answer(m, 0, JOB_DONE);
}

void members_wake(struct session *s)
{
    for (struct group_member *m = conn_extra(s->conn)->members; m; m = m->next)
        if (m->allowed - m->received < s->inflight_max)
            member_wake(m);
}

void members_on_ack(struct session *s)
{
    s->is_stalled = 0;
    members_wake(s);
}

/* ---- jobs ---- */

static void on_job_over(struct shard *sh, void *arg, enum reason code)
{
    const struct job_claim *claim = arg;
    struct group_member *m =
        member_find(sh, &(struct shard_message){.id = claim->joined, .peer = claim->peer});
    if (m) {
        m->leases--;
        member_answer(m, claim->seq, code >= RC_UNSPECIFIED_ERROR ? JOB_RETURNED : JOB_DONE);
    }
    free(arg);
}

static void job_deliver(struct group_member *m, struct publication *p)
{
    struct shard *sh = m->session->shard;
    m->deliveries++;
    deliver_sub(sh, p, m->sub, m->sub->retain_as_published && p->m.retain);
}

static void on_job(struct group_member *m, const struct message_job *job)
{
    const bool is_taken = member_room(m) && m->qos == m->sub->qos;
    m->received++;
    if (!is_taken) {
        member_answer(m, job->job, JOB_RETURNED);
        return;
    }
    const struct job_claim claim = {m->end.id, job->job, m->end.peer};
    struct publication p = publication_of_envelope(&job->envelope);
    p.member = m->number;
    p.is_leased = 1;
    p.m.qos = 1;
    p.pending = pending_new_call(on_job_over, free, mem_dup(&claim, sizeof claim));
    m->leases++;
    job_deliver(m, &p);
    publication_fini(m->session->shard, &p);
}

void member_on_message(struct shard *sh, const struct shard_message *m)
{
    struct group_member *member = member_find(sh, m);
    if (member && m->kind == MESSAGE_JOB)
        on_job(member, &m->job);
    else if (member) /* the next look joins again */
        endpoint_close(&sh->groups->joined, &member->end);
    else if (m->kind == MESSAGE_JOB)
        REPLY(sh, m, leave, .finishes_jobs = false);
}

bool member_take_over(struct shard *sh, const struct partition *at, struct publication *p, uint32_t address,
                      struct group_name name)
{
    list_each (l, &groups_get(sh)->joined.all) {
        struct group_member *m = container_of(l, struct group_member, end.link);
        if (m->end.id >> 40 != address / NODE_SHARDS_MAX || session_partition(m->session) != at)
            continue;
        const struct group_name own = backlog_id_read(member_id(m));
        if (!bytes_eq(own.group, name.group) || !bytes_eq(own.filter, name.filter))
            continue;
        const bool is_taken = member_room(m) > 0;
        m->received++;
        member_wake(m);
        if (!is_taken)
            return false;
        job_deliver(m, p);
        m->taken_end = m->session->q ? m->session->q->next : 0;
        return !p->refused;
    }
    return false;
}

/* Whether a job for a clean member goes to the backlog, so that another member takes it. */
static bool is_passed_over(const struct group_member *m, const struct publication *p)
{
    const struct session *s = m->session;
    if (s->is_stalled && m->is_passed_over)
        return true;
    return s->q && s->q->queued && deliver_queue_is_full(s, p) &&
           !strategy_has_affinity(s->shard->settings->share_strategy) &&
           share_online(s->shard, m->sub->route) > 1 &&
           backlog_is_reachable(s->shard, route_name(m->sub->route));
}

void member_deliver(struct shard *sh, struct publication *p, struct subscription *sub)
{
    struct group_member *m = sub->session->conn ? member_of(sub) : NULL;
    if (!m) {
        deliver_sub(sh, p, sub, sub->retain_as_published && p->m.retain);
    } else if (!p->m.qos || session_is_persistent(m->session)) {
        job_deliver(m, p);
    } else if (unlikely(is_passed_over(m, p))) {
        job_submit(sh, p, route_name(sub->route));
    } else {
        p->member = m->number;
        job_deliver(m, p);
        p->member = 0;
    }
}

/* ---- giving jobs back ---- */

/* Whether the group has somebody else for a job: so many connected members, or a persistent one. */
static bool has_takers(struct group_member *m, uint32_t online_min)
{
    struct shard *sh = m->session->shard;
    const struct group_name name = backlog_id_read(member_id(m));
    routes_lock(sh->node->routes);
    const struct route *r = routes_find(sh->node->routes, name.filter, name.group);
    const bool is_there = r && (share_online(sh, r) >= online_min || backlog_is_wanted(sh, r));
    routes_unlock(sh->node->routes);
    return is_there;
}

static void slot_give_back(struct group_member *m, struct slot *slot)
{
    struct shard *sh = m->session->shard;
    const bool is_waiting = slot->state == SLOT_READY;
    if (!slot->is_leased) {
        struct publication p = publication_of_msg(slot->msg, sh->wall_ms);
        job_requeue(sh, NULL, &p, backlog_id_read(member_id(m)));
        publication_fini(sh, &p);
    }
    struct pending *claim = slot->pending;
    if (is_waiting) {
        sendq_count_out(m->session->q, slot);
        slot->state = SLOT_DONE;
    }
    slot->pending = NULL;
    slot->is_job = 0;
    slot_clear(slot);
    if (is_waiting)
        pending_release(sh, claim, RC_UNSPECIFIED_ERROR);
    else /* the backlog counts an attempt when the member leaves */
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

static void member_free(struct group_member *m, struct conn *c)
{
    struct group_member **at = &c->extra->members;
    while (*at != m)
        at = &(*at)->next;
    *at = m->next;
    member_leave(m);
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
        if (s->q)
            jobs_give_back(m, sendq_low(s->q), has_takers(m, 1));
        member_free(m, c);
    }
}

static bool holds_jobs(const struct group_member *m)
{
    const struct sendq *q = m->session->q;
    for (uint64_t seq = q ? sendq_low(q) : 0; q && seq < q->win.end; seq++) {
        const struct slot *slot = ring_at(&q->win, seq);
        if (slot->is_job && slot->ids.job.member == m->number && slot->state != SLOT_DONE)
            return true;
    }
    return false;
}

void member_look(struct group_member *m)
{
    struct session *s = m->session;
    const uint64_t sent = s->q && sendq_is_waiting(s->q) ? s->q->sent : 0;
    if (sent && sent == m->sent_at_look) {
        s->is_stalled = 1;
        m->is_passed_over = !strategy_has_affinity(s->shard->settings->share_strategy) && has_takers(m, 2) &&
                            backlog_is_reachable(s->shard, backlog_id_read(member_id(m)));
        jobs_give_back(m, sent, m->is_passed_over);
        session_pump(s);
    }
    m->sent_at_look = sent;
    const uint64_t done = m->leases ? 1 + m->deliveries - m->leases : 0;
    m->is_holding_up = done && done == m->done_at_look;
    m->done_at_look = done;
    if (m->sub)
        member_wake(m);
    else if (!holds_jobs(m))
        member_free(m, s->conn);
}

/* ---- subscriptions and links ---- */

void member_begin(struct subscription *sub)
{
    struct session *s = sub->session;
    struct group_member *m = member_of(sub);
    if (!m && route_takes_backlog(sub->route)) {
        struct groups *all = groups_get(s->shard);
        struct conn_extra *extra = conn_extra_get(s->conn);
        const size_t n = backlog_id_size(route_name(sub->route));
        m = mem_alloc(sizeof *m + n);
        *m = (struct group_member){.next = extra->members,
                                   .session = s,
                                   .sub = sub,
                                   .number = all->member_number += 2,
                                   .id_n = (uint16_t)n};
        backlog_id_put(m->id, route_name(sub->route));
        extra->members = m;
        list_push(&all->members, &m->link);
        list_init(&m->due_link);
    }
    if (m)
        member_wake(m);
}

void member_retire(const struct subscription *sub)
{
    struct group_member *m = member_of(sub);
    if (!m)
        return;
    m->sub = NULL;
    if (m->end.id)
        SEND(m->session->shard, &m->end, leave, .finishes_jobs = true);
}

static void member_rejoin(struct group_member *m)
{
    endpoint_close(&m->session->shard->groups->joined, &m->end);
    member_wake(m);
}

void members_on_break(struct shard *sh, uint32_t peer)
{
    list_each (l, &sh->groups->members) {
        struct group_member *m = container_of(l, struct group_member, link);
        if (!m->end.id || m->end.peer == peer)
            member_rejoin(m);
    }
}

void members_on_leader(struct shard *sh, uint32_t partition)
{
    list_each (l, &sh->groups->members) {
        struct group_member *m = container_of(l, struct group_member, link);
        if (!m->end.id || m->end.to == partition)
            member_rejoin(m);
    }
}
