/* SPDX-License-Identifier: Apache-2.0 */
/* A leader's packets on their way through the edge, which has the last word on each message. */
#include "node/core/access/gate.h"
#include "node/core/conn_i.h"
#include "node/core/history/reader_deliver.h"
#include "node/core/history/reader_filter.h"
#include "node/core/mount.h"
#include "node/core/partition/tunnel/edge.h"
#include "node/core/partition/tunnel/edge_cache.h"
#include "node/core/partition/tunnel/edge_set.h"
#include "node/core/publication.h"
#include "node/core/publish_out.h"
#include "node/core/session/payloads.h"
#include "node/core/shard_i.h"
#include "proto/mqtt/props.h"

/* A PUBLISH of the leader. */
struct delivery {
    struct publication p;
    struct publish_how how;
    struct bytes prefix; /* of a reader of a history, with READER_TUNNEL_MARK; otherwise empty */
};

/* Leaves a reader's message with its own topic. */
static inline void prefix_take(struct delivery *d)
{
    const struct bytes topic = d->p.m.topic;
    if (likely(topic.n < sizeof HISTORY_PREFIX || topic.p[0] != READER_TUNNEL_MARK))
        return;
    d->p.m.topic = reader_filter_split(topic).inner;
    d->prefix = bytes_of(topic.p, topic.n - d->p.m.topic.n);
    d->p.raw = bytes_of(NULL, 0);
}

/* A leader writes the expiry and the Subscription Identifiers before all other properties. `ids` gets their
 * memory. */
static bool props_read(struct cursor *body, struct delivery *d, struct buffer *ids)
{
    uint32_t n, id;
    uint8_t kind;
    struct bytes all;
    if (!cursor_varint(body, &n) || !cursor_bytes(body, n, &all))
        return false;
    struct cursor at = cursor_of(all);
    d->p.m.has_expiry = cursor_left(&at) && *at.p == PROP_MESSAGE_EXPIRY;
    if (d->p.m.has_expiry && !(cursor_u8(&at, &kind) && cursor_u32(&at, &d->p.m.expiry_s)))
        return false;
    for (ids->n = 0; cursor_left(&at) && *at.p == PROP_SUBSCRIPTION_ID; d->how.ids_n++) {
        if (!cursor_u8(&at, &kind) || !cursor_varint(&at, &id) || !id)
            return false;
        memcpy(buffer_add(ids, sizeof id), &id, sizeof id);
    }
    d->how.ids = (const void *)ids->p;
    d->p.m.props = bytes_of(at.p, cursor_left(&at));
    return true;
}

/* Changes with the ACL and with the client's own rights. Never 0. */
static uint64_t rights_version(const struct edge *e)
{
    return (e->proxy->ident ? (uint64_t)e->proxy->ident->number << 8 : 0) + e->shard->gate.pass + 1;
}

void edge_on_reader_check(struct shard *sh, const struct shard_message *m)
{
    const struct message_reader_check *check = &m->reader_check;
    struct endpoint *end = endpoint_find(&sh->partitions->edges, m);
    struct edge *e = end ? container_of(end, struct edge, end) : NULL;
    struct topic_filter f;
    if (!e || !edge_has_tunnel(e) || !e->conn || !e->conn->session ||
        topic_filter_parse(check->filter, 0, &f) != TOPIC_OK)
        return;
    const char *denial = gate_reader_denial(e->proxy, check->prefix, f.filter, e->proxy->grantors);
    if (!denial && check->withheld.rights && check->withheld.rights != rights_version(e))
        denial = "The rights of the client have just changed";
    SEND(sh, &e->end, reader_verdict, .packet_id = check->withheld.packet_id, .reader = check->reader,
         .denial = bytes_str(denial));
}

/* Gives the client a message, or tells the leader that the client does not get it. */
static void delivery_end(struct edge *e, struct delivery *d, bool is_allowed)
{
    if (unlikely(d->prefix.n) && is_allowed)
        is_allowed = history_topic_prefix(e->proxy, d->prefix, &d->p.m.topic);
    if (is_allowed && d->how.retain && !d->p.msg)
        publication_share_payload(e->shard, &d->p);
    const bool is_sent = is_allowed && conn_publish(e->shard, e->conn, &d->p, &d->how);
    publication_fini(e->shard, &d->p);
    if (is_sent || !d->how.qos)
        return;
    pidset_del(e->open, d->how.packet_id); /* so the next leader takes it as finished */
    if (d->prefix.n)
        e->withheld_id = d->how.packet_id;
    if (e->end.id && e->decides)
        SEND(e->shard, &e->end, withheld, .packet_id = d->how.packet_id,
             .rights = d->prefix.n ? rights_version(e) : 0);
}

/* Returns the message for the queue, with the prefix before its topic. NULL: it cannot be made. */
static struct msg *delivery_msg(const struct edge *e, struct delivery *d)
{
    struct message_in m = d->p.m;
    struct buffer topic = {0};
    if (likely(!d->prefix.n))
        return d->p.msg ? d->p.msg : msg_new(&m, e->shard->wall_ms, 0);
    buffer_put(&topic, d->prefix);
    buffer_put(&topic, m.topic);
    m.topic = buffer_bytes(&topic);
    struct msg *msg = topic.n <= UINT16_MAX ? msg_new(&m, e->shard->wall_ms, 0) : NULL;
    buffer_fini(&topic);
    if (!msg || !d->p.msg)
        return msg;
    msg_unref(d->p.msg);
    return payload_share(e->shard, msg);
}

/* A slot keeps the leader's packet id in place of the time of sending. */
static void delivery_queue(struct edge *e, struct delivery *d)
{
    struct session *s = e->proxy;
    struct msg *m = delivery_msg(e, d);
    if (!m) {
        delivery_end(e, d, false);
        return;
    }
    s->q = s->q ? s->q : sendq_new(1);
    struct slot *slot = sendq_push(s->q, UINT32_MAX);
    slot->msg = m;
    slot->state = d->how.dup ? SLOT_RESEND : SLOT_READY;
    slot->qos = d->how.qos & 3;
    slot->retain = d->how.retain;
    slot->sent_at = d->how.packet_id;
    slot_ids_set(slot, d->how.ids, d->how.ids_n);
}

/* A message that comes again may never have passed an edge, so plugins are asked about it like about a new
 * one. */
void edge_pump(struct edge *e)
{
    struct shard *sh = e->shard;
    struct sendq *q = e->proxy->q;
    while (edge_has_waiting(e)) {
        const struct slot *slot = ring_at(&q->win, q->sent);
        struct delivery d = {.p.m = msg_view(slot->msg, sh->wall_ms),
                             .how = {.ids = slot->ids_n ? slot_ids(slot) : NULL,
                                     .ids_n = slot->ids_n,
                                     .packet_id = (uint16_t)slot->sent_at,
                                     .qos = slot->qos,
                                     .dup = slot->state == SLOT_RESEND}};
        prefix_take(&d);
        struct told_reach t = {.session = e->proxy, .m = &d.p.m, .is_queued = true};
        const enum answer said = POINT_IS_ON(sh, reach) ? points_ask_reach(sh, &t) : ANSWER_GO_ON;
        if (said == ANSWER_LATER)
            return;
        if (said == ANSWER_REFUSED)
            gate_on_reach_refused(e->proxy, d.p.m.topic);
        d.how.retain = d.p.m.retain;
        if (said != ANSWER_CHANGED && slot->msg->shares_payload)
            d.p.msg = msg_ref(slot->msg);
        delivery_end(e, &d, said != ANSWER_REFUSED);
        sendq_done(q, q->sent++);
    }
    edge_pace(e);
}

static void id_open(struct edge *e, uint16_t packet_id)
{
    e->open = e->open ? e->open : pidset_new();
    pidset_add(e->open, packet_id, 0);
    if (unlikely(e->withheld_id == packet_id))
        e->withheld_id = 0;
}

/* Gives a PUBLISH that has come without its payload the one of `owner`. */
static void delivery_share(struct edge *e, struct delivery *d, struct msg *owner)
{
    struct msg *head = publication_msg(e->shard, &d->p);
    d->p.msg = head ? msg_new_sharing(head, owner) : NULL;
    msg_unref(head);
    d->p.m.payload = msg_payload(owner);
    d->p.raw = bytes_of(NULL, 0);
}

/* False: the packet goes to the client as it is. owner NULL: the payload is in the packet. */
static bool on_leader_publish(struct edge *e, struct bytes packet, struct cursor body, struct buffer *ids,
                              struct msg *owner)
{
    struct conn *c = e->conn;
    struct delivery d = {
        .how = {.qos = packet.p[0] >> 1 & 3, .retain = packet.p[0] & 1, .dup = packet.p[0] & 8}};
    struct message_in *m = &d.p.m;
    if (d.how.qos > 2 || !cursor_lenbytes(&body, &m->topic) ||
        (d.how.qos && (!cursor_u16(&body, &d.how.packet_id) || !d.how.packet_id)))
        return true;
    plain_counter_add(&e->shard->partitions->traffic[e->end.peer].received, 1);
    if (d.how.qos)
        id_open(e, d.how.packet_id);
    if (!c || !c->session || !e->decides)
        return e->decides;
    d.p.raw = packet;
    prefix_take(&d);
    const bool is_good =
        (c->version != MQTT_V5 || props_read(&body, &d, ids)) &&
        (!(e->shard->gate.acl || c->is_mounted) || topic_name_check(m->topic, 0) == TOPIC_OK);
    m->payload = bytes_of(body.p, cursor_left(&body));
    m->qos = d.how.qos;
    m->retain = d.how.retain;
    d.p.raw_form = (uint8_t)((c->version == MQTT_V5 ? FORM_V5 : 0) | (d.how.qos ? FORM_QOS : 0));
    if (is_good && c->is_mounted) { /* the leader has taken the mountpoint off */
        publish_mount(c, m);
        m->topic = mount_presence(e->proxy, m->topic);
    }
    if (unlikely(owner != NULL) && is_good)
        delivery_share(e, &d, owner);
    if (!is_good || !gate_lets_reach(e->shard, e->proxy, m->topic) ||
        (unlikely(d.prefix.n) && gate_denies_past(e->shard, e->proxy, d.prefix, m->topic)))
        delivery_end(e, &d, false);
    else if (POINT_IS_ON(e->shard, reach) || edge_has_waiting(e))
        delivery_queue(e, &d);
    else
        delivery_end(e, &d, true);
    return true;
}

static void on_leader_packet(struct edge *e, unsigned type, struct cursor body)
{
    uint16_t packet_id;
    if (type == PACKET_PINGRESP && e->pings) {
        edge_on_progress(e);
        e->pings--;
    }
    if (type < PACKET_PUBACK || type > PACKET_UNSUBACK || !cursor_u16(&body, &packet_id) || !packet_id)
        return;
    if (type == PACKET_PUBREL)
        id_open(e, packet_id);
    edge_on_answer(e, type, packet_id);
}

static void packet_write(struct edge *e, struct bytes packet)
{
    struct conn *c = e->conn;
    outbuf_commit(&c->out, bytes_put(outbuf_reserve(&c->out, &e->shard->outpool, packet.n), packet));
    if (e->decides)
        conn_sent(c, packet);
    else
        conn_mark_dirty(c);
}

static inline void deliveries_finish(struct edge *e, const struct message_packets *m)
{
    e->passed = m->passed;
    e->consumed += m->packets.n;
    if (e->consumed >= TUNNEL_WINDOW_BYTES) /* the leader has sent all that it may */
        edge_on_progress(e);
    if (!m->has_more_retained && e->subscribes.n)
        buffer_fini(&e->subscribes);
    if (e->conn && edge_has_waiting(e))
        edge_pump(e);
    else
        edge_pace(e);
}

void edge_deliver(struct edge *e, const struct message_packets *m)
{
    struct cursor at = cursor_of(m->packets);
    struct buffer ids = {0};
    struct bytes packet;
    struct frame f;
    e->proxy->grantors |= m->grantors & GRANTOR_ANY;
    while (frame_peek(at.p, cursor_left(&at), &f) == FRAME_OK &&
           cursor_bytes(&at, f.header_n + f.body_n, &packet)) {
        const struct cursor body = cursor_of(bytes_of(packet.p + f.header_n, f.body_n));
        if (f.first >> 4 != PACKET_PUBLISH)
            on_leader_packet(e, f.first >> 4u, body);
        else if (on_leader_publish(e, packet, body, &ids, NULL))
            continue;
        if (e->conn)
            packet_write(e, packet);
    }
    buffer_fini(&ids);
    deliveries_finish(e, m);
}

/* Without the payload the connection ends, and the session sends the message again. */
void edge_on_shared_publish(struct shard *sh, const struct shard_message *m)
{
    const struct message_packets *head = &m->shared_publish.head;
    const struct bytes packet = head->packets;
    struct msg *owner = edge_cache_use(sh, m);
    struct endpoint *end = endpoint_find(&sh->partitions->edges, m);
    struct edge *e = end ? container_of(end, struct edge, end) : NULL;
    struct buffer ids = {0};
    struct frame f;
    if (!e || !edge_has_tunnel(e) || e->state < EDGE_OPENING || (e->conn && e->state != EDGE_OPEN) ||
        frame_peek(packet.p, packet.n, &f) != FRAME_OK || f.first >> 4 != PACKET_PUBLISH)
        return;
    if (!owner && e->conn)
        conn_close(e->conn, RC_SERVER_BUSY, NULL, CONN_END_CUT_OFF);
    e->proxy->grantors |= head->grantors & GRANTOR_ANY;
    on_leader_publish(e, packet, cursor_of(bytes_of(packet.p + f.header_n, packet.n - f.header_n)), &ids,
                      owner);
    buffer_fini(&ids);
    e->consumed += owner ? owner->payload_n : 0;
    deliveries_finish(e, head);
}
