/* SPDX-License-Identifier: Apache-2.0 */
#include "node/bridge/relay_i.h"

#include "node/rules/connectors/suspicion.h"
#include "proto/base/check.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* A flight is a message with QoS 1 or 2 between its arrival and its last acknowledgement. A refused message
 * is retried until suspicion.h gives the verdict. Its positions count the messages that the destination has
 * accepted.
 *
 * A denial is a refusal of the topic. Later messages of that topic are held until the denied one is accepted
 * or dropped, so that they arrive in order once the permission is given. */

enum {
    OUT_BYTES_MAX = 256 << 10,
    RETRY_MS_MIN = 500,
    RETRY_DOUBLINGS_MAX = 6,
    TOPIC_BUCKETS = 4096, /* waiting messages whose topics share a bucket wait for each other */
};

enum flight_state {
    FLIGHT_SENT,     /* waits for the destination's PUBACK or PUBREC */
    FLIGHT_RECEIVED, /* waits for the source's PUBREL */
    FLIGHT_RELEASED, /* waits for the destination's PUBCOMP */
    FLIGHT_REFUSED,  /* waits for a retry, or is held behind a denied message */
    FLIGHT_ENDING,   /* the destination has no QoS 2 part in it; waits for the source's PUBREL */
};

struct flight {
    struct list link; /* the link in `refused` */
    struct msg *msg;  /* a copy for retries; NULL if the destination cannot refuse */
    struct suspicion suspicion;
    uint64_t retry_ms; /* 0: the flight was never refused */
    uint64_t number;   /* in the order of arrival */
    enum flight_state state;
    uint16_t id;
    uint8_t source_qos; /* 0: a message of the bridge itself */
    bool is_retained_qos2;
    bool holds_topic; /* denied, or held behind a denied message: later ones of its topic wait */
    uint16_t topic_bucket;
};

static bool is_inflight(enum flight_state state)
{
    return state == FLIGHT_SENT || state == FLIGHT_RECEIVED || state == FLIGHT_RELEASED;
}

static void state_account(struct relay *r, enum side to, const struct flight *f, uint32_t change)
{
    const enum flight_state state = f->state;
    r->sides[to].retained_unreleased +=
        f->is_retained_qos2 && (state == FLIGHT_SENT || state == FLIGHT_RECEIVED) ? change : 0;
    r->sides[to].inflight += is_inflight(state) ? change : 0;
    r->sides[side_other(to)].releases_awaited += state == FLIGHT_RECEIVED ? change : 0;
}

static void flight_move(struct relay *r, enum side to, struct flight *f, enum flight_state state)
{
    state_account(r, to, f, UINT32_MAX);
    f->state = state;
    state_account(r, to, f, 1);
}

static struct flight *flight_new(struct relay *r, enum side to, uint16_t id, uint8_t source_qos)
{
    struct flight *f = r->sides[to].flights[id] = mem_alloc(sizeof *f);
    *f = (struct flight){
        .id = id, .source_qos = source_qos, .state = FLIGHT_ENDING, .number = r->sides[to].flights_begun++};
    list_init(&f->link);
    return f;
}

/* Ends a flight, with the last acknowledgement to its source. */
static void flight_end(struct relay *r, enum side to, struct flight *f)
{
    struct relay_side *source = &r->sides[side_other(to)];
    if (f->source_qos) {
        mqtt_put_ack(&source->client->out, f->source_qos == 1 ? PACKET_PUBACK : PACKET_PUBCOMP, f->id);
        source->unacked -= source->unacked > 0;
    }
    state_account(r, to, f, UINT32_MAX);
    r->sides[to].flights[f->id] = NULL;
    msg_unref(f->msg);
    free(f);
}

/* The destination has no further part in the flight. */
static void flight_finish(struct relay *r, enum side to, struct flight *f)
{
    if (f->source_qos < 2) {
        flight_end(r, to, f);
        return;
    }
    flight_move(r, to, f, FLIGHT_ENDING);
    mqtt_put_ack(&r->sides[side_other(to)].client->out, PACKET_PUBREC, f->id);
}

void flights_free(struct relay_side *side)
{
    for (uint32_t id = 1; id <= UINT16_MAX; id++) {
        if (side->flights[id])
            msg_unref(side->flights[id]->msg);
        free(side->flights[id]);
    }
    free(side->flights);
}

static void report(struct relay *r, enum side to, enum relay_event event, struct bytes topic, const char *why)
{
    char text[CONNECTOR_ERROR_MAX];
    snprintf(text, sizeof text, "%s %.*s: %s", to == SIDE_REMOTE ? "out" : "in",
             (int)(topic.n < 100 ? topic.n : 100), (const char *)topic.p, why);
    if (event == RELAY_DROPPED)
        relay_count(&r->c->counts.dropped[side_other(to)]);
    r->c->on_event(r->c, event, text);
}

/* ---- sending ---------------------------------------------------------------------------------------- */

bool flight_has_room(const struct relay *r, enum side to, uint16_t id)
{
    const struct relay_side *s = &r->sides[to];
    const struct flight *f = s->flights[id];
    /* While the other broker answers subscriptions, their packet identifiers are in use. */
    return mqtt_buffer_size(&s->client->out) < OUT_BYTES_MAX && !(to == SIDE_REMOTE && s->acks_awaited) &&
           (!id || s->inflight < s->inflight_max) && (!f || f->source_qos);
}

bool flight_is_repeated(const struct relay *r, enum side to, uint16_t id)
{
    return r->sides[to].flights[id] != NULL;
}

void flight_skip(struct relay *r, enum side to, const struct publish *p, const char *reason)
{
    if (reason)
        report(r, to, RELAY_DROPPED, p->m.topic, reason);
    if (p->m.qos)
        flight_finish(r, to, flight_new(r, to, p->packet_id, p->m.qos));
}

static struct publish_out publish_of(const struct relay_side *s, const struct message_in *m, uint16_t id)
{
    const uint8_t qos = m->qos < s->client->connack.qos_max ? m->qos : s->client->connack.qos_max;
    return (struct publish_out){.topic = m->topic,
                                .props = m->props,
                                .payload = m->payload,
                                .expiry_s = m->expiry_s,
                                .has_expiry = m->has_expiry,
                                .packet_id = qos ? id : 0,
                                .qos = qos,
                                .retain = m->retain && s->keeps_retain};
}

/* A new session of the source uses packet identifiers again that the destination may still hold for the lost
 * one, and it would take the message for a duplicate. A PUBREL frees the identifier first. */
static void stale_id_release(struct relay *r, enum side to, const struct publish_out *o)
{
    uint8_t *byte = &r->c->stale_ids[to][o->packet_id / 8];
    const uint8_t bit = (uint8_t)(1u << o->packet_id % 8);
    if (*byte & bit && !o->dup)
        mqtt_put_ack(&r->sides[to].client->out, PACKET_PUBREL, o->packet_id);
    *byte &= (uint8_t)~bit;
}

static bool is_too_large(const struct relay_side *s, const struct publish_out *o)
{
    const uint32_t size = publish_size(s->client->version, o);
    return !size || size > s->packet_size_max;
}

/* Returns false if the message is too large. */
static bool publish_write(struct relay *r, enum side to, const struct message_in *m,
                          const struct publish_out *o)
{
    struct relay_side *s = &r->sides[to];
    if (is_too_large(s, o))
        return false;
    if (o->qos == 2)
        stale_id_release(r, to, o);
    if (r->has_echoes && to == SIDE_REMOTE && bridge_topic_find(r->c->conf, to, m->topic))
        echo_filter_expect(&r->echoes, m, r->now_ms);
    mqtt_put_publish(&s->client->out, s->client->version, o);
    return true;
}

static struct flight *flight_begin(struct relay *r, enum side to, uint16_t id, uint8_t source_qos,
                                   const struct message_in *m)
{
    struct flight *f = flight_new(r, to, id, source_qos);
    if (r->sides[to].client->version == MQTT_V5)
        f->msg = msg_new(m, r->now_ms, 0);
    f->is_retained_qos2 =
        to == SIDE_REMOTE && m->retain && m->qos == 2 && r->sides[to].client->connack.qos_max == 2;
    flight_move(r, to, f, FLIGHT_SENT);
    return f;
}

static uint16_t topic_bucket(struct bytes topic)
{
    return (uint16_t)(hash_bytes(topic.p, topic.n, 0) % TOPIC_BUCKETS);
}

/* Puts a flight at its place among those that wait. */
static void flight_defer(struct relay *r, enum side to, struct flight *f)
{
    struct list *all = &r->sides[to].refused, *next = all;
    while (next->prev != all && container_of(next->prev, struct flight, link)->number > f->number)
        next = next->prev;
    list_push(next, &f->link);
    f->topic_bucket = topic_bucket(msg_topic(f->msg));
    flight_move(r, to, f, FLIGHT_REFUSED);
}

static bool is_topic_held(const struct relay_side *s, struct bytes topic)
{
    if (list_is_empty(&s->refused))
        return false;
    const uint16_t bucket = topic_bucket(topic);
    list_each (link, &s->refused) {
        const struct flight *f = container_of(link, struct flight, link);
        if (f->holds_topic && f->topic_bucket == bucket && bytes_eq(msg_topic(f->msg), topic))
            return true;
    }
    return false;
}

void flight_send(struct relay *r, enum side to, const struct publish *p, const struct message_in *m)
{
    struct publish_out o = publish_of(&r->sides[to], m, p->packet_id);
    o.dup = p->dup && o.qos;
    if (o.qos && !o.dup && is_topic_held(&r->sides[to], m->topic) && !is_too_large(&r->sides[to], &o)) {
        struct flight *f = flight_begin(r, to, p->packet_id, p->m.qos, m);
        r->sides[to].last_id = p->packet_id;
        f->holds_topic = true;
        flight_defer(r, to, f);
    } else if (!publish_write(r, to, m, &o)) {
        flight_skip(r, to, p, "it is larger than the destination's maximum packet size");
    } else if (o.qos) {
        r->sides[to].last_id = p->packet_id;
        flight_begin(r, to, p->packet_id, p->m.qos, m);
    } else {
        relay_count(&r->c->counts.passed[side_other(to)]);
        flight_skip(r, to, p, NULL);
    }
}

/* Brokers count their packet identifiers up, so the bridge takes its own half the range away. */
bool flight_send_own(struct relay *r, enum side to, const struct message_in *m)
{
    struct relay_side *s = &r->sides[to];
    struct message_in own = *m;
    uint16_t id = (uint16_t)(s->last_id + 0x8000);
    for (uint32_t tries = 0; (!id || s->flights[id]) && tries < UINT16_MAX; tries++)
        id++;
    if (!id || s->flights[id] || s->retained_unreleased || !flight_has_room(r, to, id))
        return false;
    own.qos = 1;
    const struct publish_out o = publish_of(s, &own, id);
    if (publish_write(r, to, &own, &o) && o.qos)
        flight_begin(r, to, id, 0, &own);
    return true;
}

/* ---- refusals --------------------------------------------------------------------------------------- */

/* A bridge needs no rights at this node, whose limits apply as to any publisher. So no setup is in doubt. */
static bool is_final(enum side to, enum reason code)
{
    return to == SIDE_LOCAL && (code == RC_QUOTA_EXCEEDED || !mqtt_reason_is_server_error(code));
}

/* A denied message is poison. The messages held behind it are poison if they are refused once. */
static void evidence_share(struct relay_side *s, struct bytes topic, const struct suspicion *evidence)
{
    list_each (link, &s->refused) {
        struct flight *f = container_of(link, struct flight, link);
        if (!f->suspicion.count && bytes_eq(msg_topic(f->msg), topic))
            f->suspicion = *evidence;
    }
}

static void on_refusal(struct relay *r, enum side to, struct flight *f, enum reason code)
{
    struct relay_side *s = &r->sides[to];
    const struct bytes topic = f->msg ? msg_topic(f->msg) : bytes_str("");
    const enum failure_kind kind = mqtt_reason_is_server_error(code) ? FAILURE_SERVER_ERROR : FAILURE_REFUSAL;
    const struct suspicion earlier = f->suspicion;
    f->holds_topic = mqtt_reason_is_denial(code);
    if (!f->msg || is_final(to, code) || suspicion_add(&f->suspicion, kind, s->accepted, s->accepted)) {
        if (f->holds_topic && f->retry_ms) /* shared evidence is not passed on to later messages */
            evidence_share(s, topic, &earlier);
        report(r, to, RELAY_DROPPED, topic, reason_name(code));
        flight_finish(r, to, f);
        return;
    }
    report(r, to, RELAY_REFUSED, topic, reason_name(code));
    const uint32_t doublings = f->suspicion.count - 1;
    f->retry_ms = r->now_ms + ((uint64_t)RETRY_MS_MIN
                               << (doublings < RETRY_DOUBLINGS_MAX ? doublings : RETRY_DOUBLINGS_MAX));
    flight_defer(r, to, f);
}

/* A denied flight stays in the list while it is retried, and so holds its topic. Returns true if it does. */
static bool flight_retry(struct relay *r, enum side to, struct flight *f)
{
    struct message_in m = msg_view(f->msg, r->now_ms);
    m.retain = m.retain && (!f->source_qos || sync_is_newest(r, to, &m));
    const struct publish_out o = publish_of(&r->sides[to], &m, f->id);
    if (msg_is_expired(f->msg, r->now_ms) || !publish_write(r, to, &m, &o)) {
        report(r, to, RELAY_DROPPED, m.topic, "it has expired");
        list_del(&f->link);
        flight_finish(r, to, f);
        return false;
    }
    const bool was_sent = f->retry_ms != 0;
    if (was_sent)
        relay_count(&r->c->counts.retried[side_other(to)]);
    flight_move(r, to, f, FLIGHT_SENT);
    if (was_sent && f->holds_topic)
        return true;
    list_del(&f->link);
    return false;
}

void flights_retry(struct relay *r, enum side to)
{
    struct relay_side *s = &r->sides[to];
    if (list_is_empty(&s->refused))
        return;
    bool is_held[TOPIC_BUCKETS] = {false};
    list_each_safe (link, &s->refused) {
        struct flight *f = container_of(link, struct flight, link);
        const uint16_t bucket = f->topic_bucket;
        if (s->inflight >= s->inflight_max || !flight_has_room(r, to, 0))
            return;
        if (is_held[bucket])
            continue;
        const bool is_due =
            f->state == FLIGHT_REFUSED &&
            (r->now_ms >= f->retry_ms || suspicion_awaits_verdict(&f->suspicion, s->accepted));
        is_held[bucket] = is_due ? flight_retry(r, to, f) : f->holds_topic;
    }
}

/* ---- acknowledgements ------------------------------------------------------------------------------- */

static void on_acceptance(struct relay *r, enum side to, struct flight *f, enum packet_type type)
{
    if (f->source_qos) {
        r->sides[to].accepted++;
        relay_count(&r->c->counts.passed[side_other(to)]);
    }
    if (type == PACKET_PUBACK || f->source_qos != 2) {
        flight_finish(r, to, f);
        return;
    }
    flight_move(r, to, f, FLIGHT_RECEIVED);
    mqtt_put_ack(&r->sides[side_other(to)].client->out, PACKET_PUBREC, f->id);
}

/* A PUBREL without a flight belongs to a message of an earlier connection. */
static void on_release(struct relay *r, enum side to, uint16_t id)
{
    struct relay_side *s = &r->sides[to];
    struct flight *f = s->flights[id];
    const bool is_resumed = !f;
    if (is_resumed) {
        f = flight_new(r, to, id, 2);
        r->sides[side_other(to)].unacked++;
    }
    if (f->state == FLIGHT_RECEIVED || (is_resumed && s->client->connack.qos_max == 2)) {
        mqtt_put_ack(&s->client->out, PACKET_PUBREL, id);
        flight_move(r, to, f, FLIGHT_RELEASED);
    } else if (f->state == FLIGHT_ENDING) {
        flight_end(r, to, f);
    }
}

bool flight_on_ack(struct relay *r, enum side from, const struct mqtt_packet *packet)
{
    struct relay_side *s = &r->sides[from];
    struct ack a;
    struct fault fault;
    if (!decode_ack(packet->type, packet->body, packet->n, s->client->version, &a, &fault))
        return false;
    struct flight *f = s->flights[a.packet_id];
    if (packet->type == PACKET_PUBREL) {
        on_release(r, side_other(from), a.packet_id);
    } else if (packet->type == PACKET_PUBCOMP) {
        if (f && f->state == FLIGHT_RELEASED)
            flight_end(r, from, f);
    } else if (f && f->state == FLIGHT_SENT) {
        const bool was_refused = f->suspicion.count > 0 || f->holds_topic;
        list_del(&f->link);
        if (a.code < RC_UNSPECIFIED_ERROR)
            on_acceptance(r, from, f, packet->type);
        else
            on_refusal(r, from, f, a.code);
        if (was_refused && list_is_empty(&s->refused))
            r->c->on_event(r->c, RELAY_ACCEPTED, "");
    }
    return true;
}
