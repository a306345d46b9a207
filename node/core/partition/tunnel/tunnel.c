/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/tunnel/tunnel.h"

#include <stdlib.h>

#include "node/core/access/review_apply.h"
#include "node/core/backlog/member.h"
#include "node/core/conn_i.h"
#include "node/core/deliver.h"
#include "node/core/envelope.h"
#include "node/core/history/reader_hold.h"
#include "node/core/pace.h"
#include "node/core/partition/lead_check.h"
#include "node/core/partition/slices.h"
#include "node/core/partition/tunnel/hello.h"
#include "node/core/partition/tunnel/tunnel_blob.h"
#include "node/core/partition/tunnel/payload_budget.h"
#include "node/core/partition/tunnel/tunnel_out.h"
#include "node/core/partition/stream/sender.h"
#include "node/core/roam/leader_notice.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/core/session/session.h"
#include "node/core/session/will.h"
#include "node/core/shard_i.h"
#include "node/rights/acl.h"
#include "proto/mqtt/packet.h"
#include "proto/base/mem.h"

/* A packet that waits. */
struct tunnel_input {
    struct list link;
    struct message_judged m; /* verdict.p NULL: the edge has made none */
    struct tunnel_blob *blob;
    uint32_t missing; /* bytes of the packet that later parts bring */
    uint8_t bytes[];
};

static void tunnel_input_free(struct tunnel_input *in, bool was_read)
{
    tunnel_blob_release(in->blob, was_read);
    list_del(&in->link);
    free(in);
}

void tunnel_drop(struct tunnel *t)
{
    struct shard *sh = t->conn.shard;
    conn_suspend(&t->conn);
    tunnel_payloads_free(t);
    conn_fini(&t->conn);
    list_each_safe (l, &t->input)
        tunnel_input_free(container_of(l, struct tunnel_input, link), false);
    endpoint_close(&sh->partitions->tunnels, &t->end);
    list_del(&t->link);
    list_del(&t->busy_link);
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

void tunnels_init(struct partition *p)
{
    for (uint32_t peer = 0; peer < LINKS; peer++)
        list_init(&p->tunnels[peer]);
    list_init(&p->tunnels_broken);
    list_init(&p->tunnels_busy);
}

void tunnels_on_break(struct partition *p, uint32_t peer)
{
    list_splice(&p->tunnels_broken, &p->tunnels[peer]);
}

bool tunnels_drop_broken(struct partition *p, int32_t *work)
{
    struct shard *sh = p->shard;
    for (struct list *l; *work > 0 && (l = list_pop(&p->tunnels_broken)); --*work) {
        struct tunnel *t = container_of(l, struct tunnel, link);
        struct session *s = t->conn.session;
        const uint32_t peer = t->end.peer;
        tunnel_break(t);
        if (s && s->awaits_edge)
            wheel_set(&sh->session_wheel, &s->timer, tunnel_grace_end(sh->partitions, peer, sh->now_ms));
    }
    if (list_is_empty(&p->tunnels_broken))
        return true;
    slice_request(sh, p->lead.partition);
    return false;
}

static bool tunnel_is_busy(const struct tunnel *t)
{
    const struct conn *c = &t->conn;
    return t->is_closing || t->conn_end || !list_is_empty(&t->input) || (c->ackq && c->ackq->n) ||
           (!outbuf_is_empty(&c->out) && !c->write_blocked);
}

/* A tunnel becomes busy only by a packet from its edge, or when it is dirty. */
static void tunnel_busy_update(struct tunnel *t)
{
    if (!tunnel_is_busy(t))
        list_del(&t->busy_link);
    else if (list_is_empty(&t->busy_link))
        list_push(&t->partition->tunnels_busy, &t->busy_link);
}

bool tunnels_are_drained(const struct partition *p)
{
    list_each (l, &p->tunnels_busy)
        if (tunnel_is_busy(container_of(l, struct tunnel, busy_link)))
            return false;
    return true;
}

/* ---- towards the client ---- */

static void out_flush(struct tunnel *t)
{
    struct conn *c = &t->conn;
    bool has_retained = c->replay != NULL;
    if (outbuf_is_empty(&c->out) && has_retained == t->told_retained && !c->out_waits)
        return;
    CHECK(!c->out_held && c->session); /* nothing leaves before the connection's id is committed */
    if (t->credit <= 0) {
        c->write_blocked = 1;
        outbuf_own(&c->out, &c->shard->outpool);
        return;
    }
    if (!tunnel_out_send(t)) {
        c->out_waits |= c->write_blocked; /* it waits for the link now, and not for its client */
        c->write_blocked = 0;
        outbuf_own(&c->out, &c->shard->outpool);
        return;
    }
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
        tunnel_out_close(t);
    tunnel_drop(t);
}

static void tunnel_await_commit(struct tunnel *t, struct pending *then)
{
    CHECK(!t->is_closing && !t->conn.session); /* the end of the connection is in the next batch */
    t->is_closing = true;
    persist_wait(&t->partition->persist, then);
}

void tunnel_finish(struct tunnel *t)
{
    tunnel_await_commit(t, pending_new_call(on_close_stored, on_drop, t));
}

struct discard_answer {
    struct tunnel *tunnel; /* until the commit */
    struct endpoint edge;  /* from then on; it is in no table */
    uint64_t generation;   /* of the link to the edge */
    uint32_t client_id_n;
    uint8_t client_id[];
};

static void discard_answer_send(struct shard *sh, void *answer)
{
    struct discard_answer *a = answer;
    if (a->edge.id && a->generation == sh->partitions->links[a->edge.peer].generation)
        SEND(sh, &a->edge, discarded, 0);
    free(a);
}

static void on_discard_drop(void *answer)
{
    tunnel_drop(((struct discard_answer *)answer)->tunnel);
    free(answer);
}

/* The clean session's messages take other streams than the old will, and could overtake it. If the will takes
 * too long, the edge goes on without the answer. */
static void on_discard_stored(struct shard *sh, void *answer, enum reason code)
{
    struct discard_answer *a = answer;
    const struct endpoint *end = &a->tunnel->end;
    (void)code;
    a->edge = (struct endpoint){.id = end->id, .peer = end->peer, .to = end->to};
    tunnel_drop(a->tunnel);
    leader_notice_await(sh, bytes_of(a->client_id, a->client_id_n), discard_answer_send, a);
}

void tunnel_finish_discard(struct tunnel *t, struct bytes client_id)
{
    struct discard_answer *a = mem_alloc(sizeof *a + client_id.n);
    *a = (struct discard_answer){.tunnel = t, .generation = t->generation, .client_id_n = client_id.n};
    bytes_put(a->client_id, client_id);
    tunnel_await_commit(t, pending_new_call(on_discard_stored, on_discard_drop, a));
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
static bool may_pass(const struct tunnel *t, const struct message_packet *m)
{
    const unsigned type = m->packet.p[0] >> 4u;
    return t->partition->is_room_awaited &&
           (type == PACKET_PUBACK || type == PACKET_PUBREC || type == PACKET_PUBCOMP);
}

/* False: the packet waits, and is to be fed again. */
static bool packet_feed(struct tunnel *t, const struct message_judged *judged)
{
    const struct message_packet *m = &judged->packet;
    struct conn *c = &t->conn;
    uint8_t *packet = (uint8_t *)(uintptr_t)m->packet.p; /* the shard owns the frame */
    const uint32_t n = m->packet.n;
    if (waits_for_suback(c, packet[0] >> 4) ||
        (packet[0] >> 4 == PACKET_PUBLISH
             ? c->shard->partitions->holds_tunnels || partition_holds_messages(t->partition)
             : packet[0] >> 4 == PACKET_DISCONNECT && !partition_lead_check(t->partition)))
        return false;
    if (lacks_room(t, packet[0])) { /* it is not acknowledged, so the end and its will need not wait for it */
        t->partition->is_room_awaited = true;
        t->has_dropped = t->conn_end != CONN_END_NONE;
        return t->has_dropped;
    }
    t->stamp = m->stamp < HLC_STAMP_MAX ? m->stamp : 0;
    t->is_replay = m->is_replay;
    t->verdict = judged->verdict.p ? &judged->verdict : NULL;
    bool is_used = (t->verdict ? conn_feed_judged : conn_feed)(c, packet, n) > 0 || !conn_extra(c)->late;
    t->verdict = NULL;
    t->stamp = 0;
    t->is_replay = false;
    t->consumed += is_used ? n : 0;
    /* Credit also shows the edge that a client is still being read, however low its rate limit is. */
    if (t->consumed >= TUNNEL_CREDIT_BYTES || (c->pace && c->pace->until_ms)) {
        SEND(c->shard, &t->end, leader_credit, .bytes = t->consumed);
        t->consumed = 0;
    }
    return is_used;
}

static void input_feed(struct tunnel *t)
{
    list_each_safe (l, &t->input) {
        struct tunnel_input *in = container_of(l, struct tunnel_input, link);
        if (t->conn.read_paused || in->missing || !tunnel_blob_step(&in->blob, t, &in->m) ||
            !packet_feed(t, &in->m))
            return;
        tunnel_input_free(in, true);
    }
    if (t->conn_end && !t->conn.read_paused && partition_lead_check(t->partition))
        conn_on_lost(&t->conn, (enum conn_end)t->conn_end);
}

void tunnels_resume(struct partition *p)
{
    list_each (l, &p->tunnels_busy)
        conn_mark_dirty(&container_of(l, struct tunnel, busy_link)->conn);
}

void tunnels_on_room(struct partition *p)
{
    if (!p->is_room_awaited || !source_has_room(&p->source))
        return;
    p->is_room_awaited = false;
    tunnels_resume(p);
}

/* size: of the whole packet, of which m has the beginning. */
static struct tunnel_input *input_add(struct tunnel *t, const struct message_judged *m, uint32_t size)
{
    struct tunnel_input *in = mem_alloc(sizeof *in + size + m->verdict.n);
    *in = (struct tunnel_input){.m = *m, .missing = size - m->packet.packet.n};
    bytes_put(in->bytes, m->packet.packet);
    in->m.packet.packet = bytes_of(in->bytes, size);
    if (m->verdict.p)
        bytes_put(in->bytes + size, m->verdict);
    in->m.verdict.p = m->verdict.p ? in->bytes + size : NULL;
    list_push(&t->input, &in->link);
    return in;
}

static bool input_is_ignored(const struct tunnel *t, const struct message_judged *m)
{
    return t->conn.state == CONN_CLOSING || t->conn_end || !m->packet.packet.n;
}

static void input_take(struct tunnel *t, const struct message_judged *m)
{
    if (input_is_ignored(t, m))
        return;
    plain_counter_add(&t->conn.shard->partitions->traffic[t->end.peer].received,
                      m->packet.packet.p[0] >> 4 == PACKET_PUBLISH);
    if ((!list_is_empty(&t->input) && !may_pass(t, &m->packet)) || t->conn.read_paused || !packet_feed(t, m))
        input_add(t, m, m->packet.packet.n);
}

static void input_part_take(struct tunnel *t, const struct message_packet_part *m)
{
    struct shard *sh = t->conn.shard;
    const struct bytes part = m->judged.packet.packet;
    struct tunnel_input *in =
        list_is_empty(&t->input) ? NULL : container_of(t->input.prev, struct tunnel_input, link);
    if (input_is_ignored(t, &m->judged))
        return;
    if (!m->offset) {
        plain_counter_add(&sh->partitions->traffic[t->end.peer].received, 1);
        in = input_add(t, &m->judged, m->size);
    } else if (in && in->m.packet.packet.n == m->size && in->missing == m->size - m->offset) {
        bytes_put(in->bytes + m->offset, part);
        in->missing -= part.n;
    } else {
        SEND(sh, &t->end, leader_reset, .is_unused = false);
        tunnel_break(t);
        return;
    }
    if (in->missing)
        SEND(sh, &t->end, leader_credit, .bytes = 0);
    input_feed(t);
    tunnel_busy_update(t);
}

static void end_take(struct tunnel *t, const struct message_end *m)
{
    const uint8_t conn_end = m->conn_end;
    if (m->drops_will && t->conn.session)
        will_drop(t->conn.session);
    if (m->is_drained)
        members_excuse(&t->conn, LEAVE_BY_BROKER);
    t->conn_end = conn_end && conn_end < CONN_ENDS ? conn_end : CONN_END_LOST;
    input_feed(t);
    tunnel_busy_update(t);
}

static void injected_take(struct conn *c, const struct message_injected *m)
{
    struct publication p = publication_of_envelope(&m->envelope);
    if (c->state == CONN_OPEN && m->is_will)
        will_put(c->session, &p.m, (uint32_t)m->will_delay_s);
    else if (c->state == CONN_OPEN)
        deliver_to(c->shard, &p, c->session, p.m.qos);
    publication_fini(c->shard, &p);
}

static void rights_take(struct conn *c, const struct message_rights *m)
{
    struct hello hello;
    struct own_rights rights;
    if (c->state != CONN_OPEN || !hello_read(&hello, m->hello))
        return;
    session_verifier_set(c->session, hello.verifier);
    if (hello_rights(&hello, &rights))
        own_rights_set(c->session, &rights);
    acl_unref(rights.acl);
    hello_fini(&hello);
}

void tunnel_on_message(struct shard *sh, const struct shard_message *m)
{
    struct endpoint *e = endpoint_find(&sh->partitions->tunnels, m);
    struct tunnel *t = e ? container_of(e, struct tunnel, end) : NULL;
    if (!t || tunnel_is_broken(t)) {
        if (m->kind != MESSAGE_EDGE_RESET && m->kind != MESSAGE_SYNCED)
            REPLY(sh, m, leader_reset, .is_unused = false);
    } else if (m->kind == MESSAGE_EDGE_RESET) {
        tunnel_break(t);
    } else if (m->kind == MESSAGE_EDGE_CREDIT) {
        payload_budget_on_credit(t, (uint32_t)m->edge_credit.bytes);
        conn_mark_dirty(&t->conn);
    } else if (m->kind == MESSAGE_SYNCED) {
        t->syncs -= t->syncs > 0;
    } else if (m->kind == MESSAGE_INJECTED) {
        injected_take(&t->conn, &m->injected);
    } else if (m->kind == MESSAGE_RIGHTS) {
        rights_take(&t->conn, &m->rights);
    } else if (m->kind == MESSAGE_PACKET_PART) {
        input_part_take(t, &m->packet_part);
    } else if (m->kind == MESSAGE_END) {
        end_take(t, &m->end);
    } else if (m->kind == MESSAGE_WITHHELD) {
        if (t->conn.state == CONN_OPEN && !history_reader_on_withheld(t->conn.session, &m->withheld))
            on_withheld(&t->conn, (uint16_t)m->withheld.packet_id);
    } else if (m->kind == MESSAGE_READER_VERDICT) {
        if (t->conn.state == CONN_OPEN)
            history_reader_on_verdict(&t->conn, &m->reader_verdict);
    } else {
        input_take(t, m->kind == MESSAGE_JUDGED ? &m->judged : &(struct message_judged){.packet = m->packet});
        tunnel_busy_update(t);
    }
}

void tunnel_on_dirty(struct tunnel *t)
{
    struct conn *c = &t->conn;
    if (t->is_closing || tunnel_is_broken(t))
        return;
    input_feed(t);
    if (t->partition->failure != OK)
        return;
    if (c->state == CONN_CLOSING)
        tunnel_finish(t);
    else if (!c->out_held)
        out_flush(t);
    tunnel_busy_update(t);
}
