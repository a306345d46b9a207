/* SPDX-License-Identifier: Apache-2.0 */
/* A client's packets on their way through its edge, and what the edge keeps of them for the next tunnel. */
#include <stdlib.h>

#include "node/core/access/late.h"
#include "node/core/access/verdicts.h"
#include "node/core/retain/retained.h"
#include "node/core/envelope.h"
#include "node/core/conn_i.h"
#include "node/core/partition/tunnel/edge.h"
#include "node/core/partition/tunnel/edge_set.h"
#include "node/core/partition/tunnel/edge_spool.h"
#include "node/core/partition/tunnel/hello.h"
#include "node/core/session/blob_format.h"
#include "node/core/shard_i.h"
#include "node/kit/pidset.h"
#include "proto/base/mem.h"

struct kept {
    struct list link;
    uint64_t stamp;
    uint16_t packet_id;
    uint8_t answer; /* the type of the packet that answers it; 0: only the end of the connection does */
    bool was_sent;
    bool is_judged;
    bool is_replay; /* an earlier tunnel had it too */
    uint32_t n, verdict_n;
    uint32_t unsent;  /* bytes of a packet that goes in parts */
    uint8_t packet[]; /* as the client has sent it, for a leader that takes no verdicts; then the verdict */
};

static void kept_free(struct edge *e, struct kept *k)
{
    e->kept_bytes -= k->n + k->verdict_n;
    list_del(&k->link);
    free(k);
}

void edge_relay_fini(struct edge *e)
{
    list_each_safe (l, &e->kept)
        kept_free(e, container_of(l, struct kept, link));
    CHECK(!e->kept_bytes);
    buffer_fini(&e->subscribes);
    pidset_free(e->open);
}

/* The leader gets credit only for bytes that have left the connection's output. */
static void edge_credit_give(struct edge *e)
{
    const uint64_t unwritten = e->conn ? outbuf_bytes(&e->conn->out) : 0;
    if (e->consumed >= unwritten + EDGE_CREDIT_BYTES) {
        SEND(e->shard, &e->end, edge_credit, .bytes = e->consumed - unwritten);
        e->consumed = (uint32_t)unwritten;
    }
    if (e->conn)
        e->conn->out_waits = e->consumed >= EDGE_CREDIT_BYTES;
}

void edge_pace(struct edge *e)
{
    struct conn *c = e->conn;
    if (e->end.id && e->consumed >= EDGE_CREDIT_BYTES && (!c || (!c->write_blocked && !edge_has_waiting(e))))
        edge_credit_give(e);
    else if (c)
        c->out_waits = 0;
    const bool is_paused = e->shard->partitions->leaders[e->partition].paused_until_ms;
    bool is_full = is_paused || e->state != EDGE_OPEN || e->kept_bytes > TUNNEL_WINDOW_BYTES ||
                   (e->end.id && e->credit <= 0);
    if (!c || is_full == c->is_edge_full)
        return;
    c->is_edge_full = is_full;
    if (is_full)
        e->full_ms = e->shard->now_ms;
    else /* the time in which nobody listened does not count for the Keep Alive */
        c->rx_ms = e->shard->now_ms - (e->full_ms > c->rx_ms ? e->full_ms - c->rx_ms : 0);
    conn_pace(c);
}

void edge_on_progress(struct edge *e)
{
    if (e->conn && e->state == EDGE_OPEN && (e->conn->is_edge_full || e->pings))
        e->conn->rx_ms = e->shard->now_ms;
}

static void sent_packet_count(struct edge *e, unsigned type, uint32_t bytes)
{
    plain_counter_add(&e->shard->partitions->traffic[e->end.peer].sent, type == PACKET_PUBLISH);
    e->credit -= bytes;
    e->has_relayed = type != PACKET_PINGREQ;
    e->pings += !e->has_relayed;
}

/* verdict.p NULL: there is none. */
static void packet_send(struct edge *e, struct message_judged m)
{
    CHECK(m.packet.packet.p && e->state >= EDGE_OPENING);
    const unsigned type = m.packet.packet.p[0] >> 4u;
    struct buffer *frame = endpoint_frame(e->shard, &e->end);
    if (m.verdict.p && e->decides && type == PACKET_PUBLISH)
        verdict_split(&m.verdict, &m.packet.packet);
    if (m.verdict.p && e->decides)
        message_judged_put(frame, e->end.id, &m);
    else
        message_packet_put(frame, e->end.id, &m.packet);
    sent_packet_count(e, type, m.packet.packet.n);
}

static struct message_judged unjudged(struct bytes packet)
{
    return (struct message_judged){.packet.packet = packet};
}

static struct bytes verdict_of(const struct buffer *b)
{
    return b->n ? buffer_bytes(b) : bytes_str("");
}

static struct message_judged kept_message(const struct kept *k)
{
    return (struct message_judged){{k->is_replay, k->stamp, bytes_of(k->packet, k->n)},
                                   bytes_of(k->is_judged ? k->packet + k->n : NULL, k->verdict_n)};
}

/* Only the last packet goes in parts, so that no other has to wait at the edge. */
static bool kept_goes_in_parts(const struct edge *e, const struct kept *k)
{
    const uint32_t window = e->shard->node->conf.partitions.blob_window_bytes;
    return k->n > window && window && k->is_judged &&
           (k->answer == PACKET_PUBACK || k->answer == PACKET_PUBREC) && &k->link == e->kept.prev &&
           e->shard->partitions->links[e->end.peer].features & RPC_FEATURE_BLOB_PARTS;
}

/* Without unsent bytes it begins the packet. */
static void kept_part_send(struct edge *e, struct kept *k)
{
    const uint32_t share = e->shard->node->conf.partitions.blob_window_bytes / 4;
    const uint32_t most = share > BLOB_PIECE_BYTES ? share : BLOB_PIECE_BYTES;
    struct message_judged m = kept_message(k);
    verdict_split(&m.verdict, &m.packet.packet);
    const struct bytes whole = m.packet.packet;
    if (!k->unsent) {
        k->unsent = whole.n;
        sent_packet_count(e, PACKET_PUBLISH, whole.n);
    }
    m.packet.packet = bytes_of(whole.p + whole.n - k->unsent, k->unsent < most ? k->unsent : most);
    SEND(e->shard, &e->end, packet_part, .size = whole.n, .offset = whole.n - k->unsent, .judged = m);
    k->unsent -= m.packet.packet.n;
}

static void kept_parts_send(struct edge *e, bool all)
{
    if (list_is_empty(&e->kept) || !e->end.id)
        return;
    struct kept *k = container_of(e->kept.prev, struct kept, link);
    for (bool is_due = true; is_due && k->unsent; is_due = all)
        kept_part_send(e, k);
}

void edge_on_credit(struct edge *e, uint32_t bytes)
{
    e->credit += bytes;
    kept_parts_send(e, false);
    edge_on_progress(e);
    edge_pace(e);
}

void edge_parts_flush(struct edge *e)
{
    kept_parts_send(e, true);
}

static void kept_send(struct edge *e, struct kept *k)
{
    k->is_replay = k->was_sent;
    k->was_sent = true;
    k->unsent = 0;
    if (unlikely(kept_goes_in_parts(e, k)))
        kept_part_send(e, k);
    else
        packet_send(e, kept_message(k));
}

/* Sends a packet that this leader or the next one has to answer. Without a tunnel it only waits. */
static void packet_keep(struct edge *e, struct message_judged m, uint8_t answer, uint16_t packet_id)
{
    struct kept *k = mem_alloc(sizeof *k + m.packet.packet.n + m.verdict.n);
    *k = (struct kept){.stamp = m.packet.stamp,
                       .packet_id = packet_id,
                       .answer = answer,
                       .is_judged = m.verdict.p != NULL,
                       .n = m.packet.packet.n,
                       .verdict_n = m.verdict.n};
    bytes_put(bytes_put(k->packet, m.packet.packet), m.verdict);
    list_push(&e->kept, &k->link);
    e->kept_bytes += k->n + k->verdict_n;
    if (e->end.id)
        kept_send(e, k);
}

enum { ANSWER_NONE = 16 /* in kept.answer: the packet is not repeated, and only waits for a tunnel */ };

static void publish_send(struct edge *e, const struct publish *p, struct message_judged m)
{
    /* The stamp is given once, so that a replay brings no older retained message back. */
    m.packet.stamp = p->m.retain ? retained_stamp_read(e->shard, e->proxy->since_ms) : 0;
    if (p->m.qos)
        packet_keep(e, m, p->m.qos == 1 ? PACKET_PUBACK : PACKET_PUBREC, p->packet_id);
    else if (m.verdict.n && m.verdict.p[0] != VERDICT_CHANGED)
        return; /* it goes nowhere, and has no acknowledgement */
    else if (e->end.id)
        packet_send(e, m);
    else
        packet_keep(e, m, ANSWER_NONE, 0);
}

/* A packet that has waited for a server or a plugin is judged also if the leader is an older one by now. */
static bool judges(const struct edge *e)
{
    return e->decides || conn_extra(e->conn)->late;
}

static bool on_client_publish(struct edge *e, uint8_t *packet, const struct frame *f)
{
    struct conn *c = e->conn;
    struct buffer without_alias = {0}, verdict = {0};
    struct publish p;
    struct fault fault;
    if (!decode_publish(f->first, packet + f->header_n, f->body_n, c->version, TOPIC_LATER, &p, &fault))
        return conn_fault(c, &fault);
    if (p.alias && !alias_resolve(c, &p))
        return false;
    if (p.alias && !publish_put_whole(&without_alias, c->version, &p))
        return conn_fail(c, RC_PACKET_TOO_LARGE, "With the topic of its alias the packet is too large");
    const struct bytes whole =
        p.alias ? buffer_bytes(&without_alias) : bytes_of(packet, f->header_n + f->body_n);
    const bool is_judged = judges(e);
    p.alias = 0;
    const bool goes_on = !is_judged || publish_decide(c, &p, &verdict);
    if (goes_on)
        publish_send(e, &p,
                     is_judged ? (struct message_judged){{.packet = whole}, verdict_of(&verdict)}
                               : unjudged(whole));
    buffer_fini(&without_alias);
    buffer_fini(&verdict);
    return goes_on;
}

static bool on_client_subscribe(struct edge *e, struct bytes packet, const struct frame *f)
{
    const bool is_subscribe = f->first >> 4 == PACKET_SUBSCRIBE, is_judged = judges(e);
    const uint8_t *body = packet.p + f->header_n;
    struct buffer verdict = {0};
    e->shard->counters.v[is_subscribe ? C_SUBSCRIBE_RECEIVED : C_UNSUBSCRIBE_RECEIVED] +=
        is_judged && !late_is_again(e->conn);
    if (is_judged &&
        !(is_subscribe ? subscribe_decide : unsubscribe_decide)(e->conn, body, f->body_n, &verdict))
        return false;
    packet_keep(
        e, is_judged ? (struct message_judged){{.packet = packet}, verdict_of(&verdict)} : unjudged(packet),
        is_subscribe ? PACKET_SUBACK : PACKET_UNSUBACK, be16_get(body));
    buffer_fini(&verdict);
    return true;
}

static bool on_client_ack(struct edge *e, struct bytes packet, const struct frame *f)
{
    enum packet_type type = (enum packet_type)(f->first >> 4);
    struct fault fault;
    struct ack a;
    e->shard->counters.v[C_PUBACK_RECEIVED + (type - PACKET_PUBACK)]++;
    if (!decode_ack(type, packet.p + f->header_n, f->body_n, e->conn->version, &a, &fault))
        return conn_fault(e->conn, &fault);
    if (type == PACKET_PUBREL) {
        packet_keep(e, unjudged(packet), PACKET_PUBCOMP, a.packet_id);
    } else if (type == PACKET_PUBREC && a.code < RC_UNSPECIFIED_ERROR) {
        packet_keep(e, unjudged(packet), PACKET_PUBREL, a.packet_id);
    } else { /* the next leader learns of it by what is no longer open */
        pidset_del(e->open, a.packet_id);
        if (e->end.id)
            packet_send(e, unjudged(packet));
    }
    return true;
}

bool edge_relays(const struct edge *e, const struct frame *f)
{
    if (f->first >> 4 == PACKET_PINGREQ)
        return edge_has_tunnel(e) && (e->has_relayed || e->pings);
    return f->first >> 4 != PACKET_AUTH;
}

bool edge_on_packet(struct conn *c, uint8_t *packet, const struct frame *f)
{
    struct edge *e = c->extra->edge;
    const struct bytes whole = bytes_of(packet, f->header_n + f->body_n);
    const unsigned type = f->first >> 4;
    bool goes_on = true;
    struct fault fault;
    if (type != PACKET_PUBLISH && !frame_check(f->first, c->version, &fault))
        return conn_fault(c, &fault);
    edge_drop_stale(e);
    edge_parts_flush(e);
    e->has_disconnect |= type == PACKET_DISCONNECT;
    if (type == PACKET_PINGREQ || type == PACKET_DISCONNECT)
        c->shard->counters.v[type == PACKET_PINGREQ ? C_PINGREQ_RECEIVED : C_DISCONNECT_RECEIVED] +=
            e->decides;
    if (type == PACKET_PUBLISH)
        goes_on = on_client_publish(e, packet, f);
    else if (type == PACKET_PINGREQ)
        packet_send(e, unjudged(whole));
    else if (type >= PACKET_PUBACK && type <= PACKET_PUBCOMP)
        goes_on = on_client_ack(e, whole, f);
    else if ((type == PACKET_SUBSCRIBE || type == PACKET_UNSUBSCRIBE) && f->body_n >= 2)
        goes_on = on_client_subscribe(e, whole, f);
    else /* DISCONNECT, or a fault: either ends the connection */
        packet_keep(e, unjudged(whole), 0, 0);
    if (type == PACKET_DISCONNECT)
        edge_hurry(e);
    if (goes_on)
        edge_pace(e);
    return goes_on;
}

const char *edge_inject(struct edge *e, const struct message_in *m, bool is_will, uint32_t will_delay_s)
{
    if (!edge_has_tunnel(e) || !e->decides)
        return "The session has no leader now, or one of an older release";
    SEND(e->shard, &e->end, injected, .is_will = is_will, .will_delay_s = will_delay_s,
         .envelope = envelope_of(m, 0, 0, 0));
    return NULL;
}

/* A leader of 0.4.0 or older neither stores nor loads the position among the retained messages. To and from
 * such a leader the edge repeats the unfinished SUBSCRIBE packets, whose retained messages begin anew. */
static void old_leader_note(struct edge *e)
{
    e->had_old_leader = (e->had_old_leader && e->subscribes.n) ||
                        !(e->shard->partitions->links[e->end.peer].features & RPC_FEATURE_STORED_REPLAYS);
}

void edge_hand_over(struct edge *e)
{
    struct buffer ids = {0};
    for (uint32_t i = 0; e->open && e->open->n && i <= e->open->mask; i++)
        if (e->open->v[i].id)
            be16_put(buffer_add(&ids, 2), e->open->v[i].id);
    const struct bytes hello = hello_of_now(e);
    old_leader_note(e);
    SEND(e->shard, &e->end, reopen, .to = leadership_known(e->shard, e->partition), .passed = e->passed,
         .hello = hello, .open_ids = buffer_bytes(&ids),
         .subscribes = e->had_old_leader ? buffer_bytes(&e->subscribes) : bytes_str(""));
    free((void *)(uintptr_t)hello.p);
    buffer_fini(&ids);
    if (e->conn && e->conn->write_blocked) /* no leader's budget counts the output of an earlier tunnel */
        edge_spool_add(e->shard, &(struct shard_message){.id = e->end.id, .peer = e->end.peer});
    list_each_safe (l, &e->kept) {
        struct kept *k = container_of(l, struct kept, link);
        kept_send(e, k);
        if (k->answer == ANSWER_NONE)
            kept_free(e, k);
    }
    edge_pace(e);
}

void edge_on_answer(struct edge *e, unsigned type, uint16_t packet_id)
{
    list_each (l, &e->kept) {
        struct kept *k = container_of(l, struct kept, link);
        if (k->answer != type || k->packet_id != packet_id)
            continue;
        if (type == PACKET_SUBACK) {
            old_leader_note(e);
            bytes_put(buffer_add(&e->subscribes, k->n), bytes_of(k->packet, k->n));
        }
        kept_free(e, k);
        return;
    }
}
