/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/connectors/mqtt/mqtt_packets.h"

#include "proto/base/check.h"
#include "proto/mqtt/props.h"

enum { HEADER_MAX = 5, BUFFER_KEPT_MAX = 4 << 20, LEVEL_BRIDGE = 0x80 };

/* ---- buffers ---------------------------------------------------------------------------------------- */

uint8_t *mqtt_queue_reserve(struct mqtt_queue *q, size_t n)
{
    struct buffer *b = &q->bytes;
    if (b->cap - b->n < n && q->at) {
        b->n -= q->at;
        memmove(b->p, b->p + q->at, b->n);
        q->at = 0;
    }
    uint8_t *room = buffer_add(b, n);
    b->n -= n;
    return room;
}

void mqtt_queue_consume(struct mqtt_queue *q, size_t n)
{
    q->at += n;
    if (q->at < q->bytes.n)
        return;
    if (mem_is_oversized(q->bytes.cap, q->bytes.n, BUFFER_KEPT_MAX))
        mqtt_queue_fini(q);
    q->at = q->bytes.n = 0;
}

void mqtt_queue_fini(struct mqtt_queue *q)
{
    buffer_fini(&q->bytes);
    q->at = 0;
}

enum frame_status mqtt_packet_find(const struct mqtt_queue *b, struct mqtt_packet *p)
{
    const size_t n = mqtt_queue_size(b);
    struct frame f;
    enum frame_status status = n ? frame_peek(b->bytes.p + b->at, n, &f) : FRAME_INCOMPLETE;
    if (status != FRAME_OK)
        return status;
    *p = (struct mqtt_packet){(enum packet_type)(f.first >> 4), f.first, b->bytes.p + b->at + f.header_n,
                              f.body_n, f.header_n + f.body_n};
    return n < p->size ? FRAME_INCOMPLETE : FRAME_OK;
}

/* ---- writing ---------------------------------------------------------------------------------------- */

/* Returns the place for a body of at most `body_max` bytes, which packet_end() completes. */
static uint8_t *packet_begin(struct mqtt_queue *out, size_t body_max)
{
    return mqtt_queue_reserve(out, HEADER_MAX + body_max) + HEADER_MAX;
}

static void packet_end(struct mqtt_queue *out, unsigned first, const uint8_t *end)
{
    uint8_t *p = out->bytes.p + out->bytes.n;
    const struct bytes body = bytes_of(p + HEADER_MAX, (size_t)(end - p - HEADER_MAX));
    *p = (uint8_t)first;
    p = varint_put(p + 1, body.n);
    memmove(p, body.p, body.n);
    out->bytes.n = (size_t)(p - out->bytes.p) + body.n;
}

static uint8_t *text_put(uint8_t *p, struct bytes text)
{
    return bytes_put(be16_put(p, (uint16_t)text.n), text);
}

static uint8_t *connect_props_put(uint8_t *length, const struct mqtt_login *l)
{
    uint8_t *p = length + 1;
    *p = PROP_SESSION_EXPIRY;
    p = be32_put(p + 1, l->session_expiry_s);
    if (l->receive_max) {
        *p = PROP_RECEIVE_MAX;
        p = be16_put(p + 1, l->receive_max);
    }
    if (l->topic_alias_max) {
        *p = PROP_TOPIC_ALIAS_MAX;
        p = be16_put(p + 1, l->topic_alias_max);
    }
    *length = (uint8_t)(p - length - 1);
    return p;
}

void mqtt_put_connect(struct mqtt_queue *out, const struct mqtt_login *l)
{
    enum { FIXED_MAX = 48, CLEAN = 0x02, WILL_RETAINED_QOS1 = 0x2c, PASSWORD = 0x40, USERNAME = 0x80 };
    const struct bytes id = bytes_str(l->client_id), user = bytes_str(l->username),
                       password = bytes_str(l->password), topic = bytes_str(l->will_topic),
                       will = bytes_str(l->will_payload);
    const bool is_v5 = l->version == MQTT_V5;
    const bool has_user = user.n || (password.n && !is_v5); /* [MQTT-3.1.2-22] of 3.1.1 */
    uint8_t *p = packet_begin(out, (size_t)FIXED_MAX + id.n + user.n + password.n + topic.n + will.n);
    p = text_put(p, bytes_str(l->version == MQTT_V31 ? "MQIsdp" : "MQTT"));
    *p++ = (uint8_t)(l->version | (l->is_bridge && !is_v5 ? LEVEL_BRIDGE : 0));
    *p++ = (uint8_t)((l->clean_start ? CLEAN : 0) | (topic.n ? WILL_RETAINED_QOS1 : 0) |
                     (password.n ? PASSWORD : 0) | (has_user ? USERNAME : 0));
    p = be16_put(p, l->keep_alive_s);
    p = text_put(is_v5 ? connect_props_put(p, l) : p, id);
    if (topic.n && is_v5)
        *p++ = 0;
    if (topic.n)
        p = text_put(text_put(p, topic), will);
    if (has_user)
        p = text_put(p, user);
    packet_end(out, PACKET_CONNECT << 4, password.n ? text_put(p, password) : p);
}

static uint8_t *filter_put(struct mqtt_queue *out, enum mqtt_version v, uint16_t id, struct bytes filter)
{
    uint8_t *p = be16_put(packet_begin(out, (size_t)filter.n + 6), id);
    if (v == MQTT_V5)
        *p++ = 0;
    return text_put(p, filter);
}

void mqtt_put_subscribe(struct mqtt_queue *out, enum mqtt_version v, uint16_t id,
                        const struct subscribe_item *item)
{
    uint8_t *p = filter_put(out, v, id, item->filter);
    *p = item->qos;
    if (v == MQTT_V5)
        *p |= (uint8_t)(item->no_local << 2 | item->retain_as_published << 3 | item->retain_handling << 4);
    packet_end(out, PACKET_SUBSCRIBE << 4 | 2, p + 1);
}

void mqtt_put_unsubscribe(struct mqtt_queue *out, enum mqtt_version v, uint16_t id, struct bytes filter)
{
    packet_end(out, PACKET_UNSUBSCRIBE << 4 | 2, filter_put(out, v, id, filter));
}

void mqtt_put_publish(struct mqtt_queue *out, enum mqtt_version v, const struct publish_out *o)
{
    uint32_t size = publish_size(v, o);
    CHECK(size);
    bytes_put(encode_publish_head(mqtt_queue_reserve(out, size), v, o), o->payload);
    out->bytes.n += size;
}

void mqtt_put_ack(struct mqtt_queue *out, enum packet_type type, uint16_t id)
{
    uint8_t *p = mqtt_queue_reserve(out, ENCODE_SMALL_MAX);
    out->bytes.n += (size_t)(encode_ack(p, MQTT_V311, type, id, RC_SUCCESS, NULL, 0) - p);
}

void mqtt_put_empty(struct mqtt_queue *out, enum packet_type type)
{
    packet_end(out, (unsigned)type << 4, packet_begin(out, 0));
}

/* ---- reading ---------------------------------------------------------------------------------------- */

static bool limits_take(struct cursor *c, struct mqtt_connack *out)
{
    struct props it;
    struct prop p;
    struct fault f;
    if (!props_take(&it, c, PACKET_CONNACK, &f))
        return false;
    while (props_more(&it)) {
        if (!props_next(&it, &p, &f))
            return false;
        if (p.id == PROP_RECEIVE_MAX)
            out->receive_max = (uint16_t)p.number;
        else if (p.id == PROP_PACKET_SIZE_MAX)
            out->packet_size_max = p.number;
        else if (p.id == PROP_QOS_MAX)
            out->qos_max = (uint8_t)p.number;
        else if (p.id == PROP_RETAIN_AVAILABLE)
            out->is_retain_available = p.number;
        else if (p.id == PROP_SERVER_KEEP_ALIVE && p.number) /* with 0, pings still find a dead line */
            out->keep_alive_s = (uint16_t)p.number;
    }
    return true;
}

bool mqtt_take_connack(struct bytes body, const struct mqtt_login *login, struct mqtt_connack *out)
{
    static const enum reason of_v3[] = {RC_SUCCESS,
                                        RC_UNSUPPORTED_PROTOCOL_VERSION,
                                        RC_CLIENT_ID_NOT_VALID,
                                        RC_SERVER_UNAVAILABLE,
                                        RC_BAD_USER_NAME_OR_PASSWORD,
                                        RC_NOT_AUTHORIZED};
    struct cursor c = cursor_of(body);
    uint8_t flags, code;
    if (!cursor_u8(&c, &flags) || !cursor_u8(&c, &code))
        return false;
    *out = (struct mqtt_connack){.code = code < array_len(of_v3) ? of_v3[code] : (enum reason)code,
                                 .session_present = flags & 1,
                                 .is_retain_available = true,
                                 .qos_max = 2,
                                 .receive_max = UINT16_MAX,
                                 .keep_alive_s = login->keep_alive_s};
    return code || login->version != MQTT_V5 || limits_take(&c, out);
}

bool mqtt_take_suback(enum packet_type type, struct bytes body, enum mqtt_version v, struct ack *out)
{
    struct cursor c = cursor_of(body);
    struct fault f;
    uint8_t code = RC_SUCCESS;
    bool is_ok = cursor_u16(&c, &out->packet_id) && (v != MQTT_V5 || props_skip(&c, type, &f)) &&
                 ((v != MQTT_V5 && type == PACKET_UNSUBACK) || cursor_u8(&c, &code));
    out->code = (enum reason)code;
    return is_ok;
}
