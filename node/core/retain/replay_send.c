/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/deliver.h"
#include "node/core/memory/queue_memory.h"
#include "node/core/partition/state.h"
#include "node/core/partition/tunnel/payload_budget.h"
#include "node/core/publish_out.h"
#include "node/core/retain/presence_origin.h"
#include "node/core/retain/replay_i.h"
#include "node/core/session/payloads.h"
#include "proto/topic/presence_topic.h"

/* Retained messages from the store to their session: as its client takes them, one before its turn, or all
 * at once. */

enum {
    REPLAY_OUT_BYTES = 256 << 10,
    STEPS_MAX = 1000, /* messages looked at in one go: some milliseconds for the other clients */
    /* What a flush may leave in a session's queue, and what all flushes of a shard may take in a second. */
    FLUSH_MESSAGES_MAX = 10000,
    FLUSH_BYTES_MAX = 4 << 20,
    FLUSH_STEPS_A_SECOND = 50000,
    FLUSH_BYTES_A_SECOND = 16 << 20,
};

/* ---- one message ---------------------------------------------------------------------------------- */

bool replay_read(const struct subscription *sub, struct bytes record, struct publication *p)
{
    const struct shard *sh = sub->session->shard;
    uint64_t origin; /* No Local is about live messages; a client may read back what it has stored */
    *p = (struct publication){.look = DELIVER_REPLAYS};
    return msg_record_view(record, sh->wall_ms, &p->m, &origin) && (!p->m.has_expiry || p->m.expiry_s) &&
           (!topic_is_presence(p->m.topic) ||
            origin_is_presence(origin) == sh->settings->presence.is_enabled);
}

unsigned replay_qos(const struct subscription *sub, const struct publication *p)
{
    return sub->session->shard->settings->upgrade_qos || sub->qos < p->m.qos ? sub->qos : p->m.qos;
}

static void retained_send(struct replay *r, struct subscription *sub, struct publication *p)
{
    struct session *s = sub->session;
    const uint64_t next = s->q ? s->q->next : 0;
    /* If a crash lost the position, a message that the client has would come again with another packet id. */
    p->hold = replay_qos(sub, p) == 2 && replay_is_resumable(s) && !session_persist(s)->has_failed;
    r->has_delivered = true;
    publication_share_payload(s->shard, p);
    deliver_sub(s->shard, p, sub, true); /* [MQTT-3.3.1-8] of 3.1.1 */
    if (s->q && s->q->next > next)
        replay_on_queued(r, p->m.topic);
    publication_fini(s->shard, p);
}

/* Whether the queue would be at most half full with so much more. The other half is for live messages. */
static bool fits_half(struct session *s, uint32_t n, uint64_t bytes)
{
    if (!s->q)
        s->q = sendq_new(1);
    return !deliver_queue_is_full_at(s, 2 * ((uint64_t)s->q->queued + n), 2 * (s->q->queued_bytes + bytes));
}

bool replay_queue_takes(struct session *s, uint32_t n, uint64_t bytes)
{
    struct told_enqueue t = {.session = s, .bytes = 2 * bytes};
    return fits_half(s, n, bytes) &&
           (!POINT_IS_ON(s->shard, enqueue) || points_ask_enqueue(s->shard, &t) != ANSWER_REFUSED);
}

bool replay_session_takes(const struct session *s, const struct publication *p, unsigned qos)
{
    return qos ? !s->q || !deliver_queue_is_full(s, p)
               : s->conn && conn_has_room(s->conn) && payload_budget_takes_qos0(s->conn, p->m.payload);
}

/* ---- before its turn ------------------------------------------------------------------------------ */

struct early_send {
    struct replay *replay;
    struct subscription *sub;
    const struct publication *next;
    enum replay_live live;
    bool is_sent;
};

static void early_send(void *ctx, struct bytes key, struct bytes record)
{
    struct early_send *e = ctx;
    struct session *s = e->sub->session;
    struct publication p;
    (void)key;
    if (!replay_read(e->sub, record, &p))
        return;
    /* A newer stored message will come as a live one. Until then, the next live one counts as retained. */
    if (e->next && e->live == LIVE_REPLACES && !bytes_eq(p.m.payload, e->next->m.payload) &&
        replay_mail_is_behind(e->replay, e->next, record)) {
        if (!e->next->m.payload.n) /* it was a deletion */
            return;
        p.m = e->next->m;
    }
    const unsigned qos = replay_qos(e->sub, &p);
    if (e->replay->is_inserting)
        p.look |= DELIVER_BEHIND;
    else if (!replay_session_takes(s, &p, qos) ||
             (qos && e->live == LIVE_REPLACES && !fits_half(s, 1, deliver_queued_size(&p))))
        return;
    retained_send(e->replay, e->sub, &p);
    e->is_sent = true;
}

void replay_send_topic(struct replay *r, struct bytes topic, const struct publication *next,
                       enum replay_live live)
{
    const uint32_t n = replay_items_find(&r->items, topic);
    for (uint32_t i = 0; i < n; i++) {
        struct replay_item *it = r->items.found[i];
        struct early_send e = {.replay = r, .sub = it->sub, .next = next, .live = live};
        if (!replay_item_awaits(it, topic))
            continue;
        if (list_is_empty(&it->fresh_link))
            retained_get(r->items.session->shard, topic, early_send, &e);
        if (e.is_sent || live == LIVE_REPLACES) {
            replay_item_skip(it, topic);
            replay_on_moved(r, it);
        }
    }
    replay_touch(r);
}

/* ---- as the client takes them --------------------------------------------------------------------- */

struct paced_send {
    struct replay *replay;
    bool has_backlog; /* the queue had unsent messages at the beginning */
    bool has_sent;
};

static bool has_room(const struct subscription *sub, const struct publication *p)
{
    struct session *s = sub->session;
    /* Messages that wait for a commit are to share it. */
    const uint32_t queued_max =
        s->partition || (session_is_persistent(s) && replay_qos(sub, p) == 2) ? s->inflight_max : 1;
    const uint64_t queued = s->q ? s->q->next - s->q->sent : 0;
    return outbuf_bytes(&s->conn->out) < REPLAY_OUT_BYTES && conn_has_room(s->conn) &&
           (!queued || (queued < queued_max && fits_half(s, 1, deliver_queued_size(p)))) &&
           payload_budget_admits(s->conn, p->m.payload);
}

static bool paced_send(void *ctx, struct subscription *sub, struct bytes record)
{
    struct paced_send *x = ctx;
    struct publication p;
    if (!replay_read(sub, record, &p))
        return true;
    if (x->has_backlog || !has_room(sub, &p) || replay_mail_await(x->replay, p.m.topic, record) ||
        !queue_may_load_retained(sub->session, record.n))
        return false;
    retained_send(x->replay, sub, &p);
    x->has_sent = true;
    return true;
}

enum retained_scan_end replay_send_piece(struct replay *r)
{
    struct paced_send x = {.replay = r, .has_backlog = replay_has_queued(r)};
    struct replay_scan scan = {.shard = r->conn->shard, .steps = STEPS_MAX, .fn = paced_send, .ctx = &x};
    list_each_safe (l, &r->items.list) {
        struct replay_item *it = container_of(l, struct replay_item, link);
        const enum retained_scan_end end = replay_item_scan(it, &scan);
        if (end != RETAINED_SCAN_DONE) {
            if (x.has_sent)
                replay_on_moved(r, it);
            return end;
        }
        replay_finish(r, it);
    }
    return RETAINED_SCAN_DONE;
}

/* ---- all at once ---------------------------------------------------------------------------------- */

struct flush_size {
    uint32_t queued;
    uint64_t queued_bytes, out_bytes;
};

static bool flush_measure(void *ctx, struct subscription *sub, struct bytes record)
{
    struct flush_size *size = ctx;
    const struct session *s = sub->session;
    struct publication p;
    if (!replay_read(sub, record, &p))
        return true;
    if (!replay_qos(sub, &p)) {
        size->out_bytes += record.n;
        return outbuf_bytes(&s->conn->out) + size->out_bytes <= s->conn->settings->outbuf_bytes_max / 4 * 3;
    }
    size->queued++;
    size->queued_bytes += deliver_queued_size(&p);
    return size->queued + (s->q ? s->q->queued : 0) <= FLUSH_MESSAGES_MAX &&
           size->queued_bytes + (s->q ? s->q->queued_bytes : 0) <= FLUSH_BYTES_MAX;
}

/* Whether the items are within the bounds. Charges the shard's share. */
static bool flush_admit(struct session *s, const struct list *items)
{
    struct replays *all = &s->shard->replays;
    if (s->shard->now_ms >= all->flush_renew_ms) {
        all->flush_renew_ms = s->shard->now_ms + 1000;
        all->flush_steps = FLUSH_STEPS_A_SECOND;
        all->flush_bytes = FLUSH_BYTES_A_SECOND;
    }
    struct flush_size size = {0};
    struct replay_scan scan = {
        .shard = s->shard, .steps = all->flush_steps, .is_preview = true, .fn = flush_measure, .ctx = &size};
    bool fits = s->partition ? session_partition(s)->has_room : !s->shard->persist.has_failed;
    for (struct list *l = items->next; fits && l != items; l = l->next) {
        fits = replay_item_scan(container_of(l, struct replay_item, link), &scan) == RETAINED_SCAN_DONE &&
               scan.steps;
        scan.steps -= fits; /* a filter without a wildcard takes no step of its own */
    }
    all->flush_steps = scan.steps;
    if (!fits || size.queued_bytes + size.out_bytes > all->flush_bytes ||
        (size.queued && !replay_queue_takes(s, size.queued, size.queued_bytes)))
        return false;
    all->flush_bytes -= size.queued_bytes + size.out_bytes;
    return true;
}

static bool flush_send(void *replay, struct subscription *sub, struct bytes record)
{
    struct publication p;
    if (!replay_read(sub, record, &p))
        return true;
    if (!replay_session_takes(sub->session, &p, replay_qos(sub, &p)))
        return false;
    retained_send(replay, sub, &p);
    return true;
}

bool replay_flush(struct replay *r)
{
    struct replay_scan scan = {
        .shard = r->conn->shard, .steps = FLUSH_STEPS_A_SECOND, .fn = flush_send, .ctx = r};
    if (!flush_admit(r->items.session, &r->items.list))
        return false;
    list_each_safe (l, &r->items.list) {
        struct replay_item *it = container_of(l, struct replay_item, link);
        if (replay_item_scan(it, &scan) != RETAINED_SCAN_DONE) {
            replay_on_moved(r, it);
            replay_touch(r);
            return false;
        }
        replay_finish(r, it);
    }
    return true;
}
