/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/deliver.h"

#include "node/core/access/gate.h"
#include "node/core/history/recording.h"
#include "node/core/memory/pressure.h"
#include "node/core/session/qos0_wait.h"
#include "node/core/queue/long_queue.h"
#include "node/core/retain/delayed_pace.h"
#include "node/core/roam/forward.h"
#include "node/core/roam/handoff.h"
#include "node/core/note.h"
#include "node/core/partition/tunnel/payload_budget.h"
#include "node/core/publish_out.h"
#include "node/core/retain/retained.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "node/core/session/wave.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

/* A session that a publish reaches by more than one filter gets one copy, with the highest QoS [MQTT-3.3.4-2]
 * and all Subscription Identifiers [MQTT-3.3.4-4]. */
struct collected {
    struct session *session;
    uint32_t ids_at; /* into the shard's list of ids */
    uint32_t ids_n;
    uint8_t qos;
    bool retain;
};

/* From so many subscribers on a message is written once for all of them. */
enum { MANY_MIN = 4 };

/* ---- to one session ------------------------------------------------------------------------------- */

static void __attribute__((noinline)) deliver_qos0_checked(struct shard *sh, struct publication *p,
                                                           struct session *s, const struct publish_how *how)
{
    struct conn *c = s->conn;
    if (c && (likely(conn_has_room(c)) || conn_has_room_for(c, p->m.payload.n)) &&
        memory_admits_output(s, p->m.payload.n) && payload_budget_takes_qos0(c, p->m.payload)) {
        if (likely(!(c->awaits_commit | p->hold)) || !qos0_wait_add(c, p, how))
            conn_publish(sh, c, p, how);
        return;
    }
    if (c) {
        note_slow_reader(s, p);
        return;
    }
    p->observers++;
    COUNT(sh, DROPPED_OFFLINE_QOS0);
    note_drop(s, p, JOURNAL_OFFLINE_QOS0);
}

/* A small message to a socket with room touches no budget. */
static inline void deliver_qos0(struct shard *sh, struct publication *p, struct session *s,
                                const struct publish_how *how)
{
    struct conn *c = s->conn;
    if (likely(c && !c->is_tunnel && !c->awaits_commit && !p->hold && p->m.payload.n <= OUT_FLOOR &&
               conn_has_room(c)))
        conn_publish(sh, c, p, how);
    else
        deliver_qos0_checked(sh, p, s, how);
}

/* A backlog has limits of its own, and a leased job has had its room promised. */
static bool queue_refuses(struct publication *p, struct session *s, unsigned qos)
{
    if (s->is_backlog || p->is_leased)
        return false;
    const struct settings *set = s->shard->settings;
    if (unlikely(deliver_exceeds(s->q, p, long_queue_len_min(set), (set->queue_bytes_max + 1) / 2) ||
                 client_id_is_bridge(session_id(s)) ||
                 (memory_has_reached(s->shard, MEMORY_HALF) &&
                  deliver_lacks_memory(s, s->q->queued_bytes + deliver_queued_size(p), qos))) &&
        deliver_limits_refuse(p, s, qos))
        return true;
    return POINT_IS_ON(s->shard, enqueue) && deliver_features_refuse(p, s, deliver_queued_size(p));
}

static void slot_make_job(struct slot *slot, struct publication *p)
{
    slot->is_job = 1;
    slot->ids.job.member = p->member;
    slot->is_leased = p->is_leased & 1;
    if (p->is_leased)
        slot->pending = publication_wait(p);
}

static bool can_send_now(const struct session *s, const struct publication *p)
{
    const struct sendq *q = s->q;
    return s->conn && q->sent == q->next && q->inflight < s->inflight_max &&
           (!(p->hold | s->conn->out_held | s->conn->awaits_commit) || !session_is_persistent(s)) &&
           q->next - sendq_low(q) < UINT16_MAX && conn_has_room(s->conn) &&
           memory_admits_inflight(s, p->m.payload.n);
}

/* The next leader could not send again what this one had not committed, and QoS 2 must not get another id. */
static inline bool is_held(const struct session *s, const struct publish_how *how)
{
    return s->partition && how->qos == 2;
}

/* QoS 1 and 2, and QoS 0 that is kept for a session which is offline. */
static inline bool deliver_queued(struct shard *sh, struct publication *p, struct session *s,
                                  const struct publish_how *how, bool may_now)
{
    bool persistent = session_is_persistent(s);
    if (!s->q)
        s->q = sendq_new(1);
    struct sendq *q = s->q;
    /* Without memory a clean session drops the message, and a persistent one sends it from the store. */
    const bool lacks_memory = s->conn && !memory_admits_output(s, p->m.payload.n) && !p->is_leased;
    bool now = may_now && how->qos && can_send_now(s, p) && payload_budget_admits(s->conn, p->m.payload) &&
               (!persistent || (!is_held(s, how) && !lacks_memory && persist_reserve(s)));
    if ((!now || lacks_memory) && queue_refuses(p, s, how->qos))
        return false;
    persistent = persistent && !p->is_leased;
    bool keeps = persistent || POINT_IS_ON(sh, acknowledged) || (p->member && !p->is_leased);
    struct msg *m = now && !keeps ? NULL : publication_msg(sh, p);
    if (!m && (!now || persistent))
        return false;
    uint64_t seq = q->next;
    /* What is in flight has to be in the window, however long a client that withholds one acknowledgement
     * makes it. A message outside of the window leaves the memory once it is stored. */
    struct slot *slot = sendq_push(q, !persistent || now ? UINT32_MAX : session_window_max(s));
    slot->msg = m ? msg_ref(m) : NULL;
    slot->qos = how->qos & 3;
    slot->retain = how->retain;
    if (unlikely(how->ids_n))
        slot_ids_set(slot, how->ids, how->ids_n);
    if (unlikely(p->member))
        slot_make_job(slot, p);
    if (persistent && how->qos) {
        slot->hold = p->hold || is_held(s, how) || lacks_memory;
        slot->handoff = p->handoff;
        q->must_store |= slot->hold;
        slot->pending = publication_wait(p);
        persist_touch_queue(s);
        if (s->partition ? slot->hold || !s->conn : slot->pending && (!now || p->hold))
            session_await_store(s, NULL);
    }
    if (!now) {
        if (persistent && how->qos && s->conn && q->inflight < s->inflight_max)
            s->conn->awaits_commit |= slot->hold || s->conn->out_held || seq >= q->reserved;
        if (unlikely(sendq_lacks_id(q)) && s->conn && seq == q->sent) { /* no acknowledgement may follow */
            s->conn->out_waits = 1;
            conn_mark_dirty(s->conn);
        }
        sendq_count_slot_in(q, slot);
        TELL(sh, queued, .session = s, .message = p, .qos = how->qos);
        return true;
    }
    slot->state = SLOT_SENT;
    slot->sent_at = slot_clock(sh->wall_ms);
    q->sent++;
    q->inflight++;
    struct publish_how sent = *how;
    sent.packet_id = sendq_packet_id(seq);
    if (!conn_publish(sh, s->conn, p, &sent))
        session_acked(s, seq); /* too large for the client: as if delivered [MQTT-3.1.2-25] */
    return true;
}

static inline void __attribute__((always_inline))
deliver_last(struct shard *sh, struct publication *p, struct session *s, const struct publish_how *how)
{
    if (!s->conn && unlikely(s->is_history)) {
        history_record(s, p, how->qos);
        return;
    }
    bool keep_qos0 = !s->conn && session_is_persistent(s) &&
                     (sh->settings->queue_qos0 || (how->retain && client_id_is_bridge(session_id(s))));
    if (how->qos == 0 && !keep_qos0)
        deliver_qos0(sh, p, s, how);
    else if (!deliver_queued(sh, p, s, how, true)) {
        p->refused++;
        return;
    }
    p->receivers++;
}

/* Features are asked whether the client may have it. True: it may not, or it waits in the queue until they
 * know. */
static bool is_asked_about(struct shard *sh, struct publication *p, struct session *s,
                           const struct publish_how *how)
{
    struct message_in m = p->m;
    m.qos = how->qos;
    m.retain = how->retain;
    enum answer answer = s->conn && !s->conn->is_delegated
                             ? points_ask_reach(sh, &(struct told_reach){.session = s, .m = &m})
                             : ANSWER_GO_ON;
    if (answer == ANSWER_REFUSED) {
        gate_on_reach_refused(s, m.topic);
        return true;
    }
    if (answer != ANSWER_LATER)
        return false;
    if (deliver_queued(sh, p, s, how, false))
        p->receivers++;
    else
        p->refused++;
    return true;
}

void deliver_kept(struct shard *sh, struct publication *p, struct session *s, const struct publish_how *how)
{
    if (!sh->gate.asks_reach || !is_asked_about(sh, p, s, how))
        deliver_last(sh, p, s, how);
}

/* True: the message waits behind retained ones, or is not to be repeated. */
static bool __attribute__((cold, noinline))
is_taken(struct shard *sh, struct publication *p, struct session *s, const struct publish_how *how)
{
    if ((p->look & DELIVER_REPEAT && !how->qos && s->conn) ||
        (p->look & DELIVER_BEFORE_START && !session_is_persistent(s))) {
        p->receivers++;
        return true;
    }
    if (p->look & DELIVER_PACED)
        delayed_pace(sh, s, p->m.topic);
    return p->look & DELIVER_BEHIND && replay_on_live(sh, p, s, how);
}

static inline void __attribute__((always_inline))
deliver_session(struct shard *sh, struct publication *p, struct session *s, const struct publish_how *how)
{
    if (likely(!p->look))
        deliver_last(sh, p, s, how);
    else if (!is_taken(sh, p, s, how))
        deliver_kept(sh, p, s, how);
}

void deliver_to(struct shard *sh, struct publication *p, struct session *s, unsigned qos)
{
    if (!gate_lets_reach(sh, s, p->m.topic))
        return;
    p->look |= sh->gate.asks_reach ? DELIVER_ASKED : 0;
    deliver_session(sh, p, s, &(struct publish_how){.qos = (uint8_t)(p->m.qos < qos ? p->m.qos : qos)});
}

/* A subscription that is still to get retained messages never has a pass, so that it is noticed here. */
static bool __attribute__((noinline))
lets_pass(struct shard *sh, struct publication *p, struct subscription *sub)
{
    bool lets = gate_lets_pass(sh, p, sub);
    p->look |= sh->gate.asks_reach ? DELIVER_ASKED : 0;
    if (sub->is_replayed) {
        sub_pass_reset(sub);
        p->look |= p->look & DELIVER_REPLAYS ? 0 : DELIVER_BEHIND;
    }
    return lets;
}

/* Is this subscription out of the question for this message? */
static inline bool is_out(struct shard *sh, struct publication *p, struct subscription *sub)
{
    if (unlikely(sub->pass != sh->gate.pass) && !lets_pass(sh, p, sub))
        return true;
    if (unlikely(sh->replays.connected_n))
        p->look |= DELIVER_BEHIND;
    if (p->origin != sub->session->number || !p->origin)
        return false;
    if (!sub->no_local && !sh->settings->ignore_loop_deliver) /* [MQTT-3.8.3-3] */
        return false;
    COUNT(sh, DROPPED_NO_LOCAL);
    note_drop(sub->session, p, JOURNAL_NO_LOCAL);
    return true;
}

static inline unsigned sub_qos(const struct shard *sh, const struct publication *p,
                               const struct subscription *sub)
{
    if (sh->settings->upgrade_qos)
        return sub->qos;
    return p->m.qos < sub->qos ? p->m.qos : sub->qos; /* [MQTT-3.8.4-8] */
}

static inline void __attribute__((always_inline))
deliver_one(struct shard *sh, struct publication *p, struct subscription *sub, bool retain)
{
    deliver_session(sh, p, sub->session,
                    &(struct publish_how){.ids = sub->id ? &sub->id : NULL,
                                          .ids_n = sub->id != 0,
                                          .qos = (uint8_t)sub_qos(sh, p, sub),
                                          .retain = retain});
}

void deliver_sub(struct shard *sh, struct publication *p, struct subscription *sub, bool retain)
{
    if (unlikely(sub->pass != sh->gate.pass) && !lets_pass(sh, p, sub))
        return;
    p->alone = 1;
    deliver_one(sh, p, sub, retain);
    p->alone = 0;
}

static void deliver_list(struct shard *sh, struct publication *p, const struct sublist *l)
{
    struct subscription *const *v = sublist_items(l);
    p->is_for_many = l->n >= MANY_MIN;
    for (uint32_t i = 0; i < l->n; i++) {
        if (!is_out(sh, p, v[i]))
            deliver_one(sh, p, v[i], v[i]->retain_as_published && p->m.retain);
    }
}

/* ---- overlapping filters -------------------------------------------------------------------------- */

static void collect_id(struct shard *sh, struct collected *c, uint32_t *ids_total, uint32_t id)
{
    /* The ids of one session have to be adjacent: when others came between, its own move to the end. */
    uint32_t need = *ids_total + c->ids_n + 1;
    if (need > sh->collected_ids_cap) {
        sh->collected_ids_cap = need * 2;
        sh->collected_ids = mem_realloc(sh->collected_ids, sizeof(uint32_t) * sh->collected_ids_cap);
    }
    if (c->ids_at + c->ids_n != *ids_total) {
        memcpy(sh->collected_ids + *ids_total, sh->collected_ids + c->ids_at, sizeof(uint32_t) * c->ids_n);
        c->ids_at = *ids_total;
        *ids_total += c->ids_n;
    }
    sh->collected_ids[(*ids_total)++] = id;
    c->ids_n++;
}

static struct collected *collected_get(struct shard *sh, struct session *s, uint32_t *n, uint32_t ids_total)
{
    if (s->collected_at < *n && sh->collected[s->collected_at].session == s)
        return &sh->collected[s->collected_at];
    sh->collected = mem_room(sh->collected, *n, &sh->collected_cap, sizeof *sh->collected);
    s->collected_at = *n;
    sh->collected[*n] = (struct collected){.session = s, .ids_at = ids_total};
    return &sh->collected[(*n)++];
}

/* One more subscription that matches. */
static void collect(struct shard *sh, struct publication *p, struct subscription *sub, uint32_t *n,
                    uint32_t *ids_total)
{
    if (is_out(sh, p, sub))
        return;
    struct collected *c = collected_get(sh, sub->session, n, *ids_total);
    unsigned qos = sub_qos(sh, p, sub);
    c->qos = (uint8_t)(qos > c->qos ? qos : c->qos);
    c->retain |= sub->retain_as_published && p->m.retain;
    if (sub->id)
        collect_id(sh, c, ids_total, sub->id);
}

static void deliver_collected(struct shard *sh, struct publication *p, uint32_t n)
{
    p->is_for_many = n >= MANY_MIN;
    for (uint32_t i = 0; i < n; i++) {
        const struct collected *c = &sh->collected[i];
        deliver_session(
            sh, p, c->session,
            &(struct publish_how){
                .ids = sh->collected_ids + c->ids_at, .ids_n = c->ids_n, .qos = c->qos, .retain = c->retain});
    }
}

static void deliver_overlapping(struct shard *sh, struct publication *p, const struct match *match)
{
    uint32_t n = 0, ids_total = 0;
    for (uint32_t k = 0; k < match->local_n; k++) {
        const struct sublist *l = match->local[k];
        struct subscription *const *v = sublist_items(l);
        for (uint32_t i = 0; i < l->n; i++)
            collect(sh, p, v[i], &n, &ids_total);
    }
    deliver_collected(sh, p, n);
}

uint32_t deliver_merged(struct shard *sh, struct publication *p, const struct session *s)
{
    uint32_t n = 0, ids_total = 0;
    for (uint32_t i = 0; i < s->subs_n; i++) {
        const struct route *r = s->subs[i]->route;
        if (!route_is_shared(r) && topic_match(route_filter(r), p->m.topic))
            collect(sh, p, s->subs[i], &n, &ids_total);
    }
    deliver_collected(sh, p, n);
    return s->subs_n;
}

/* ---- to all --------------------------------------------------------------------------------------- */

static inline void __attribute__((always_inline))
deliver_at_once(struct shard *sh, struct publication *p, const struct match *match)
{
    if (match->local_n == 1)
        deliver_list(sh, p, match->local[0]);
    else if (match->local_n > 1)
        deliver_overlapping(sh, p, match);
}

static inline void deliver_here(struct shard *sh, struct publication *p, const struct match *match)
{
    bool are_many_away = sh->sessions.n - sh->online_n >= WAVE_MIN;
    if (unlikely(are_many_away || sh->waves.messages_n) && wave_takes(sh, p, match))
        return;
    deliver_at_once(sh, p, match);
}

void deliver_plain(struct shard *sh, struct publication *p, const struct match *match)
{
    deliver_at_once(sh, p, match);
}

void deliver_local(struct shard *sh, struct publication *p, const struct match *match)
{
    deliver_here(sh, p, match);
}

static void deliver_remote(struct shard *sh, struct publication *p, uint64_t shards)
{
    struct msg *m = publication_msg(sh, p);
    if (!m)
        return;
    for (; shards; shards &= shards - 1) {
        uint32_t to = (uint32_t)__builtin_ctzll(shards);
        struct mail mail = {.kind = MAIL_PUBLISH, .msg = msg_ref(m)};
        mail.pending = publication_is_will(p) ? handoff_note(sh, m, to) : publication_wait(p);
        if (unlikely(sh->handoffs.behind | sh->handoffs_sealed.behind))
            handoffs_mail(sh, p, to, &mail);
        else
            mail_push(sh, to, &mail);
        p->receivers++;
    }
}

void deliver_on_node(struct shard *sh, struct publication *p, const struct match *match)
{
    deliver_local(sh, p, match);
    if (match->remote)
        deliver_remote(sh, p, match->remote);
}

static inline void nobody_got(struct shard *sh, struct publication *p, const struct match *match)
{
    if (!p->refused && !p->observers) {
        COUNT(sh, DROPPED_NO_SUBSCRIBERS);
        TELL(sh, dropped, .why = JOURNAL_NO_SUBSCRIBERS, .m = &p->m, .message = p, .hash = match->hash);
    } else if (p->refused && !p->failed) {
        p->failed = RC_QUOTA_EXCEEDED; /* nobody kept it, so the publisher must not believe so */
    }
}

static inline uint64_t deliver_peers(const struct peers *p, uint64_t slots, unsigned qos)
{
    if (likely(!(slots | peers_get(&p->unknown))))
        return 0;
    return qos ? peers_wanting(p, slots) : peers_of_slots(p, slots);
}

inline __attribute__((always_inline)) void deliver_finish(struct shard *sh, struct publication *p,
                                                          const struct match *match)
{
    if (unlikely(!publication_keepers(p)))
        nobody_got(sh, p, match);
    TELL(sh, routed, .message = p, .match = match);
}

void deliver_match(struct shard *sh, struct publication *p, const struct match *match)
{
    uint64_t remote = match->remote;
    uint64_t peers = deliver_peers(&sh->node->peers, match->peers, p->m.qos);
    uint32_t shared_n = match->shared_n;
    /* Nothing that is delivered changes subscriptions, so the match stays valid. */
    if (unlikely(remote))
        waves_pace(sh, p, remote);
    if (match->local_n)
        deliver_here(sh, p, match);
    for (uint32_t i = 0; i < shared_n; i++)
        share_deliver(sh, p, match->shared[i]);
    if (remote && p->hold)
        handoff_give(sh, p, remote);
    else if (remote)
        deliver_remote(sh, p, remote);
    if (unlikely(peers))
        forward_publish(sh, p, peers);
    deliver_finish(sh, p, match);
}
