/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/tunnel.h"

#include <stdlib.h>
#include <sys/uio.h>

#include "node/core/partition/hello.h"
#include "node/core/partition/stream_out.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "proto/mqtt/packet.h"
#include "proto/base/mem.h"

enum { IOV_COUNT = 16 };

/* A packet that waits, or with n 0 the end of the connection behind the packets. */
struct tunnel_input {
    struct list link;
    uint64_t stamp;
    uint8_t code; /* as in its message */
    uint32_t n;
    uint8_t packet[];
};

void tunnel_drop(struct tunnel *t)
{
    struct shard *sh = t->conn.shard;
    conn_suspend(&t->conn);
    conn_fini(&t->conn);
    list_each_safe (l, &t->input)
        free(container_of(l, struct tunnel_input, link));
    endpoint_close(&sh->partitions->tunnels, &t->end);
    listener_copy_release(t->listener);
    free(t);
}

/* A tunnel whose end waits for its commit is freed then. */
static void tunnel_break(struct tunnel *t)
{
    if (t->is_closing)
        endpoint_close(&t->conn.shard->partitions->tunnels, &t->end);
    else
        tunnel_drop(t);
}

void tunnels_on_break(struct shard *sh, uint32_t peer)
{
    list_each_safe (l, &sh->partitions->tunnels.all) {
        struct tunnel *t = container_of(l, struct tunnel, end.link);
        struct session *s = t->conn.session;
        if (t->end.peer != peer)
            continue;
        tunnel_break(t);
        if (s && s->awaits_edge)
            wheel_set(&sh->session_wheel, &s->timer, tunnel_grace_end(sh->partitions, peer, sh->now_ms));
    }
}

void tunnels_drop(struct partition *p)
{
    list_each_safe (l, &p->shard->partitions->tunnels.all) {
        struct tunnel *t = container_of(l, struct tunnel, end.link);
        if (t->partition == p)
            tunnel_break(t);
    }
}

/* ---- towards the client ---- */

static void out_send(struct tunnel *t, enum message_kind kind, uint8_t code, uint64_t number)
{
    struct conn *c = &t->conn;
    struct iovec iov[IOV_COUNT];
    uint64_t n = outbuf_bytes(&c->out);
    uint8_t *at = endpoint_send(c->shard, &t->end, kind, code, number, n);
    t->credit -= (int64_t)n;
    for (int count; (count = outbuf_iov(&c->out, iov, IOV_COUNT)) > 0;) {
        uint8_t *begin = at;
        for (int i = 0; i < count; i++)
            at = bytes_put(at, bytes_of(iov[i].iov_base, iov[i].iov_len));
        outbuf_consume(&c->out, &c->shard->outpool, (size_t)(at - begin));
    }
}

/* The next leader gives new messages the numbers from `reserved` on, so none of these may count as passed. */
static uint64_t queue_passed(const struct sendq *q)
{
    uint64_t end = !q ? 0 : q->sent < q->reserved ? q->sent : q->reserved;
    return end ? end - 1 : 0;
}

static void out_flush(struct tunnel *t)
{
    struct conn *c = &t->conn;
    bool has_retained = c->replay != NULL;
    if (outbuf_is_empty(&c->out) && has_retained == t->told_retained && !c->out_waits)
        return;
    if (t->credit <= 0) {
        c->write_blocked = 1;
        outbuf_own(&c->out, &c->shard->outpool);
        return;
    }
    out_send(t, MESSAGE_PACKETS, has_retained, queue_passed(c->session->q));
    t->told_retained = has_retained;
    if (!c->write_blocked && !c->out_waits)
        return;
    c->write_blocked = 0;
    conn_on_writable(c);
    /* What still waits, waits for an acknowledgement or a commit; either one goes on with it. */
    c->out_waits = c->out_waits && !outbuf_is_empty(&c->out);
}

static void on_drop(void *tunnel)
{
    tunnel_drop(tunnel);
}

static void on_close_stored(struct shard *sh, void *tunnel, enum reason code)
{
    struct tunnel *t = tunnel;
    (void)sh, (void)code;
    if (t->end.id)
        out_send(t, MESSAGE_CLOSE, t->close_code, t->conn.end);
    tunnel_drop(t);
}

static void on_discard_stored(struct shard *sh, void *tunnel, enum reason code)
{
    struct tunnel *t = tunnel;
    (void)code;
    if (t->end.id)
        endpoint_send(sh, &t->end, MESSAGE_DISCARDED, 0, 0, 0);
    tunnel_drop(t);
}

void tunnel_finish(struct tunnel *t, enum message_kind kind)
{
    t->is_closing = true;
    persist_wait(&t->partition->persist,
                 pending_new_call(kind == MESSAGE_CLOSE ? on_close_stored : on_discard_stored, on_drop, t));
}

/* ---- from the client ---- */

/* A packet waits behind a SUBSCRIBE until all nodes know its routes. So the response to a request that a
 * client sends right behind its SUBSCRIBE finds the way. Further subscriptions share the wait, and
 * acknowledgements pass. */
static bool waits_for_suback(const struct conn *c, unsigned type)
{
    return c->ackq && c->ackq->subacks && (type == PACKET_PUBLISH || type >= PACKET_UNSUBSCRIBE);
}

/* Without room a message waits, and is not refused: a client that had not heard of the refusal would send it
 * again behind later ones. */
static bool lacks_room(const struct tunnel *t, uint8_t first_byte)
{
    return first_byte >> 4 == PACKET_PUBLISH && first_byte & 0x06 &&
           (t->has_dropped || !source_has_room(&t->partition->source));
}

/* Acknowledgements for the client's own queue free room, so they pass a message that waits for it. */
static bool may_pass(const struct tunnel *t, const struct shard_message *m, uint32_t n)
{
    const unsigned type = n ? m->body[0] >> 4u : 0;
    return t->partition->is_room_awaited &&
           (type == PACKET_PUBACK || type == PACKET_PUBREC || type == PACKET_PUBCOMP);
}

/* False: the packet waits, and is to be fed again. */
static bool packet_feed(struct tunnel *t, uint8_t *packet, uint32_t n, uint8_t code, uint64_t stamp)
{
    struct conn *c = &t->conn;
    if (!n) {
        conn_on_lost(c, code && code < CONN_ENDS ? (enum conn_end)code : CONN_END_LOST);
        return true;
    }
    if (waits_for_suback(c, packet[0] >> 4) ||
        (packet[0] >> 4 == PACKET_PUBLISH &&
         (c->shard->partitions->holds_tunnels || partition_is_full(t->partition))))
        return false;
    if (lacks_room(t, packet[0])) { /* it is not acknowledged, so the end and its will need not wait for it */
        t->partition->is_room_awaited = true;
        t->has_dropped = t->has_ended;
        return t->has_ended;
    }
    t->stamp = stamp < HLC_STAMP_MAX ? stamp : 0;
    t->is_replay = code != 0;
    bool is_used = conn_feed(c, packet, n) > 0 || !conn_extra(c)->late;
    t->stamp = 0;
    t->is_replay = false;
    t->consumed += is_used ? n : 0;
    if (t->consumed >= TUNNEL_CREDIT_BYTES) {
        endpoint_send(c->shard, &t->end, MESSAGE_LEADER_CREDIT, 0, t->consumed, 0);
        t->consumed = 0;
    }
    return is_used;
}

static void input_feed(struct tunnel *t)
{
    list_each_safe (l, &t->input) {
        struct tunnel_input *in = container_of(l, struct tunnel_input, link);
        if (t->conn.read_paused || !packet_feed(t, in->packet, in->n, in->code, in->stamp))
            return;
        list_del(&in->link);
        free(in);
    }
}

void tunnels_resume(struct shard *sh)
{
    list_each (l, &sh->partitions->tunnels.all)
        conn_mark_dirty(&container_of(l, struct tunnel, end.link)->conn);
}

void tunnels_on_room(struct partition *p)
{
    if (!p->is_room_awaited || !source_has_room(&p->source))
        return;
    p->is_room_awaited = false;
    tunnels_resume(p->shard);
}

static void input_take(struct tunnel *t, const struct shard_message *m, uint32_t n)
{
    if (t->conn.state == CONN_CLOSING)
        return;
    if ((list_is_empty(&t->input) || may_pass(t, m, n)) && !t->conn.read_paused &&
        packet_feed(t, m->body, n, m->code, m->number))
        return;
    if (!n) {
        t->has_ended = true;
        conn_mark_dirty(&t->conn);
    }
    struct tunnel_input *in = mem_alloc(sizeof *in + n);
    *in = (struct tunnel_input){.stamp = m->number, .code = m->code, .n = n};
    bytes_put(in->packet, bytes_of(m->body, n));
    list_push(&t->input, &in->link);
}

void tunnel_on_message(struct shard *sh, const struct shard_message *m)
{
    struct endpoint *e = endpoint_find(&sh->partitions->tunnels, m);
    struct tunnel *t = e ? container_of(e, struct tunnel, end) : NULL;
    if (!t) {
        if (m->kind != MESSAGE_EDGE_RESET)
            message_reply(sh, m, MESSAGE_LEADER_RESET, 0, 0);
    } else if (m->kind == MESSAGE_EDGE_RESET) {
        tunnel_break(t);
    } else if (m->kind == MESSAGE_EDGE_CREDIT) {
        t->credit += (uint32_t)m->number;
        conn_mark_dirty(&t->conn);
    } else {
        input_take(t, m, m->kind == MESSAGE_PACKET ? m->n : 0);
    }
}

void tunnel_on_dirty(struct tunnel *t)
{
    struct conn *c = &t->conn;
    if (t->is_closing || t->partition->failure != OK)
        return;
    input_feed(t);
    if (t->partition->failure != OK)
        return;
    if (c->state == CONN_CLOSING)
        tunnel_finish(t, MESSAGE_CLOSE);
    else if (!c->out_held)
        out_flush(t);
}
