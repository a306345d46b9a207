/* SPDX-License-Identifier: Apache-2.0 */
/* The packets that pass an edge, and what it keeps of them for the next tunnel. */
#include <stdlib.h>

#include "node/core/conn_i.h"
#include "node/core/partition/tunnel/edge.h"
#include "node/core/publish_out.h"
#include "node/core/shard_i.h"
#include "node/kit/pidset.h"
#include "proto/base/mem.h"

struct kept {
    struct list link;
    uint64_t stamp;
    uint16_t packet_id;
    uint8_t answer; /* the type of the packet that answers it; 0: only the end of the connection does */
    bool was_sent;
    uint32_t n;
    uint8_t packet[];
};

static void kept_free(struct edge *e, struct kept *k)
{
    e->kept_bytes -= k->n;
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

void edge_pace(struct edge *e)
{
    struct conn *c = e->conn;
    if (e->end.id && e->consumed >= TUNNEL_CREDIT_BYTES && (!c || !c->write_blocked)) {
        SEND(e->shard, &e->end, edge_credit, .bytes = e->consumed);
        e->consumed = 0;
    }
    bool is_full =
        e->state != EDGE_OPEN || e->kept_bytes > TUNNEL_WINDOW_BYTES || (e->end.id && e->credit <= 0);
    if (!c || is_full == c->extra->is_edge_full)
        return;
    c->extra->is_edge_full = is_full;
    c->rx_ms = e->shard->now_ms; /* it was silent because nobody listened */
    conn_pace(c);
}

/* ---- from the client ---- */

static void packet_send(struct edge *e, struct bytes packet, uint64_t stamp, bool is_replay)
{
    CHECK(packet.p && e->state >= EDGE_OPENING);
    SEND(e->shard, &e->end, packet, .is_replay = is_replay, .stamp = stamp, .packet = packet);
    e->credit -= packet.n;
    e->has_relayed = packet.p[0] >> 4 != PACKET_PINGREQ;
    e->pings += !e->has_relayed;
}

static void kept_send(struct edge *e, struct kept *k)
{
    packet_send(e, bytes_of(k->packet, k->n), k->stamp, k->was_sent);
    k->was_sent = true;
}

/* Sends a packet that this leader or the next one has to answer. Without a tunnel it only waits. */
static void packet_keep(struct edge *e, struct bytes packet, uint8_t answer, uint16_t packet_id,
                        uint64_t stamp)
{
    struct kept *k = mem_alloc(sizeof *k + packet.n);
    *k = (struct kept){.stamp = stamp, .packet_id = packet_id, .answer = answer, .n = packet.n};
    bytes_put(k->packet, packet);
    list_push(&e->kept, &k->link);
    e->kept_bytes += k->n;
    if (e->end.id)
        kept_send(e, k);
}

enum { ANSWER_NONE = 16 /* in kept.answer: the packet is not repeated, and only waits for a tunnel */ };

static void packet_pass(struct edge *e, struct bytes packet, uint64_t stamp)
{
    if (e->end.id)
        packet_send(e, packet, stamp, false);
    else
        packet_keep(e, packet, ANSWER_NONE, 0, stamp);
}

/* The packet with its topic in place of its alias, from malloc(); empty if no packet can be so long. */
static struct bytes publish_without_alias(const struct conn *c, const struct publish *p)
{
    const struct publish_out o = {.topic = p->m.topic,
                                  .props = p->m.props,
                                  .payload = p->m.payload,
                                  .expiry_s = p->m.expiry_s,
                                  .has_expiry = p->m.has_expiry,
                                  .packet_id = p->packet_id,
                                  .qos = p->m.qos,
                                  .dup = p->dup,
                                  .retain = p->m.retain};
    uint32_t n = publish_size(c->version, &o);
    uint8_t *packet = n ? mem_alloc(n) : NULL;
    if (packet)
        bytes_put(encode_publish_head(packet, c->version, &o), o.payload);
    return bytes_of(packet, n);
}

static bool on_client_publish(struct edge *e, uint8_t *packet, const struct frame *f)
{
    struct conn *c = e->conn;
    struct bytes whole = bytes_of(packet, f->header_n + f->body_n);
    struct publish p;
    struct fault fault;
    if (!decode_publish(f->first, packet + f->header_n, f->body_n, c->version, TOPIC_LATER, &p, &fault))
        return conn_fault(c, &fault);
    if (p.alias && !alias_resolve(c, &p))
        return false;
    if (p.alias)
        whole = publish_without_alias(c, &p);
    if (!whole.n)
        return conn_fail(c, RC_PACKET_TOO_LARGE, "With the topic of its alias the packet is too large");
    /* The stamp is given once, so that a replay brings no older retained message back. */
    uint64_t stamp = p.m.retain ? node_stamp(e->shard->node, e->shard->wall_ms) : 0;
    if (p.m.qos)
        packet_keep(e, whole, p.m.qos == 1 ? PACKET_PUBACK : PACKET_PUBREC, p.packet_id, stamp);
    else
        packet_pass(e, whole, stamp);
    if (p.alias)
        free((void *)(uintptr_t)whole.p);
    return true;
}

static bool on_client_ack(struct edge *e, struct bytes packet, const struct frame *f)
{
    enum packet_type type = (enum packet_type)(f->first >> 4);
    struct fault fault;
    struct ack a;
    if (!decode_ack(type, packet.p + f->header_n, f->body_n, e->conn->version, &a, &fault))
        return conn_fault(e->conn, &fault);
    if (type == PACKET_PUBREL) {
        packet_keep(e, packet, PACKET_PUBCOMP, a.packet_id, 0);
    } else if (type == PACKET_PUBREC && a.code < RC_UNSPECIFIED_ERROR) {
        packet_keep(e, packet, PACKET_PUBREL, a.packet_id, 0);
    } else { /* the next leader learns of it by what is no longer open */
        pidset_del(e->open, a.packet_id);
        if (e->end.id)
            packet_send(e, packet, 0, false);
    }
    return true;
}

bool edge_relays(const struct edge *e, const struct frame *f)
{
    if (f->first >> 4 == PACKET_PINGREQ)
        return e->end.id && (e->has_relayed || e->pings);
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
    if (type == PACKET_PUBLISH)
        goes_on = on_client_publish(e, packet, f);
    else if (type == PACKET_PINGREQ)
        packet_send(e, whole, 0, false);
    else if (type >= PACKET_PUBACK && type <= PACKET_PUBCOMP)
        goes_on = on_client_ack(e, whole, f);
    else if ((type == PACKET_SUBSCRIBE || type == PACKET_UNSUBSCRIBE) && f->body_n >= 2)
        packet_keep(e, whole, type == PACKET_SUBSCRIBE ? PACKET_SUBACK : PACKET_UNSUBACK,
                    be16_get(packet + f->header_n), 0);
    else /* DISCONNECT, or a fault: either ends the connection */
        packet_keep(e, whole, 0, 0, 0);
    if (goes_on)
        edge_pace(e);
    return goes_on;
}

void edge_hand_over(struct edge *e)
{
    struct buffer ids = {0};
    for (uint32_t i = 0; e->open && e->open->n && i <= e->open->mask; i++)
        if (e->open->v[i].id)
            be16_put(buffer_add(&ids, 2), e->open->v[i].id);
    SEND(e->shard, &e->end, reopen, .to = leadership_known(e->shard, e->partition), .passed = e->passed,
         .hello = e->hello, .open_ids = buffer_bytes(&ids), .subscribes = buffer_bytes(&e->subscribes));
    buffer_fini(&ids);
    list_each_safe (l, &e->kept) {
        struct kept *k = container_of(l, struct kept, link);
        kept_send(e, k);
        if (k->answer == ANSWER_NONE)
            kept_free(e, k);
    }
    edge_pace(e);
}

/* ---- to the client ---- */

static void on_answer(struct edge *e, unsigned type, uint16_t packet_id)
{
    list_each (l, &e->kept) {
        struct kept *k = container_of(l, struct kept, link);
        if (k->answer != type || k->packet_id != packet_id)
            continue;
        if (type == PACKET_SUBACK)
            bytes_put(buffer_add(&e->subscribes, k->n), bytes_of(k->packet, k->n));
        kept_free(e, k);
        return;
    }
}

static void on_leader_packet(struct edge *e, uint8_t first, struct cursor body)
{
    const unsigned type = first >> 4;
    struct bytes topic;
    uint16_t packet_id;
    e->pings -= type == PACKET_PINGRESP && e->pings;
    if (type == PACKET_PUBLISH && (!(first & 6) || !cursor_lenbytes(&body, &topic)))
        return;
    if (type < PACKET_PUBLISH || type > PACKET_UNSUBACK || !cursor_u16(&body, &packet_id) || !packet_id)
        return;
    if (type == PACKET_PUBLISH || type == PACKET_PUBREL) {
        e->open = e->open ? e->open : pidset_new();
        pidset_add(e->open, packet_id, 0);
    }
    if (type != PACKET_PUBLISH)
        on_answer(e, type, packet_id);
}

void edge_relay(struct edge *e, const struct message_packets *m)
{
    struct cursor at = cursor_of(m->packets);
    struct conn *c = e->conn;
    struct bytes packet;
    struct frame f;
    while (frame_peek(at.p, cursor_left(&at), &f) == FRAME_OK &&
           cursor_bytes(&at, f.header_n + f.body_n, &packet))
        on_leader_packet(e, f.first, cursor_of(bytes_of(packet.p + f.header_n, f.body_n)));
    e->passed = m->passed;
    e->consumed += m->packets.n;
    if (!m->has_more_retained && e->subscribes.n)
        buffer_fini(&e->subscribes);
    if (c && m->packets.n) {
        outbuf_commit(&c->out,
                      bytes_put(outbuf_reserve(&c->out, &e->shard->outpool, m->packets.n), m->packets));
        conn_mark_dirty(c);
    }
    edge_pace(e);
}
