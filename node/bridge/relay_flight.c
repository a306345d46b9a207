/* SPDX-License-Identifier: Apache-2.0 */
#include "node/bridge/flight.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum { OUT_BYTES_MAX = 256 << 10 };

static bool is_inflight(enum flight_state state)
{
    return state == FLIGHT_SENT || state == FLIGHT_RECEIVED || state == FLIGHT_RELEASED;
}

static void state_account(struct relay *r, enum side to, const struct flight *f, uint32_t change)
{
    const enum flight_state state = f->state;
    r->sides[to].retained_unreleased +=
        f->is_retained_qos2 && (state == FLIGHT_SENT || state == FLIGHT_RECEIVED) ? change : 0;
    r->sides[to].throttled += f->is_throttled && state == FLIGHT_REFUSED ? change : 0;
    r->sides[to].inflight += is_inflight(state) ? change : 0;
    r->sides[side_other(to)].releases_awaited += state == FLIGHT_RECEIVED ? change : 0;
}

void flight_move(struct relay *r, enum side to, struct flight *f, enum flight_state state)
{
    state_account(r, to, f, UINT32_MAX);
    f->state = state;
    f->moved_ms = r->now_ms;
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

void relay_report(struct relay *r, enum side to, enum relay_event event, struct bytes topic, const char *why)
{
    char text[CONNECTOR_ERROR_MAX];
    snprintf(text, sizeof text, "%s %.*s: %s", to == SIDE_REMOTE ? "out" : "in",
             (int)(topic.n < 100 ? topic.n : 100), (const char *)topic.p, why);
    if (event == RELAY_DROPPED)
        plain_counter_add(&r->c->counts.dropped[side_other(to)], 1);
    r->c->on_event(r->c, event, text);
}

void flight_drop(struct relay *r, enum side to, struct flight *f, const char *reason)
{
    relay_report(r, to, RELAY_DROPPED, f->msg ? msg_topic(f->msg) : bytes_str(""), reason);
    isolation_on_drop(r, to, f);
    flight_finish(r, to, f);
}

/* ---- sending ------------------------------------------------------------------------------------------- */

bool flight_may_write(const struct relay *r, enum side to, bool needs_window)
{
    const struct relay_side *s = &r->sides[to];
    const struct throttle *t = &r->c->destinations[to].throttle;
    /* While the other broker answers subscriptions, their packet identifiers are in use. */
    if (mqtt_queue_size(&s->client->out) >= OUT_BYTES_MAX || (to == SIDE_REMOTE && s->acks_awaited) ||
        (needs_window && s->inflight >= s->inflight_max))
        return false;
    if (unlikely(throttle_is_on(t)) &&
        (throttle_wait_ms(t, r->now_ms) || (needs_window && t->window && s->inflight >= t->window)))
        return false;
    return likely(!relay_is_isolating(r, to)) || (!s->inflight && s->client->pongs >= s->confirm_ping);
}

bool flight_has_room(const struct relay *r, enum side to, uint16_t id)
{
    const struct flight *f = r->sides[to].flights[id];
    return flight_may_write(r, to, id != 0) && !r->sides[to].throttled && (!f || f->source_qos);
}

bool flight_is_repeated(const struct relay *r, enum side to, uint16_t id)
{
    return r->sides[to].flights[id] != NULL;
}

void flight_skip(struct relay *r, enum side to, const struct publish *p, const char *reason)
{
    if (reason)
        relay_report(r, to, RELAY_DROPPED, p->m.topic, reason);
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
    if (unlikely(throttle_is_on(&r->c->destinations[to].throttle)))
        throttle_on_sent(&r->c->destinations[to].throttle, r->now_ms);
    if (!o->qos && unlikely(relay_is_isolating(r, to)))
        isolation_confirm(r, to, m);
    return true;
}

static struct flight *flight_begin(struct relay *r, enum side to, uint16_t id, uint8_t source_qos,
                                   const struct message_in *m)
{
    struct flight *f = flight_new(r, to, id, source_qos);
    f->is_alone = relay_is_isolating(r, to);
    if (r->sides[to].client->version == MQTT_V5 || f->is_alone)
        f->msg = msg_new(m, r->now_ms, 0);
    f->is_retained_qos2 =
        to == SIDE_REMOTE && m->retain && m->qos == 2 && r->sides[to].client->connack.qos_max == 2;
    flight_move(r, to, f, FLIGHT_SENT);
    return f;
}

bool flight_resend(struct relay *r, enum side to, struct flight *f, const struct message_in *m)
{
    struct publish_out o = publish_of(&r->sides[to], m, f->id);
    o.dup = f->is_dup;
    if (!publish_write(r, to, m, &o))
        return false;
    flight_move(r, to, f, FLIGHT_SENT);
    f->is_alone = relay_is_isolating(r, to);
    f->is_dup = f->is_throttled = false;
    return true;
}

/* Begins a flight that has failed on an earlier connection, or whose topic is held. Returns false if neither
 * is the case. */
static bool flight_begin_waiting(struct relay *r, enum side to, uint8_t source_qos,
                                 const struct message_in *m, const struct publish_out *o)
{
    struct relay_side *s = &r->sides[to];
    const struct suspect *known = o->dup || m->retain ? isolation_find(r, to, m) : NULL;
    const bool is_held = !list_is_empty(&s->refused) && retry_is_topic_held(s, m->topic);
    if (likely(!known && !is_held) || is_too_large(s, o))
        return false;
    struct flight *f = flight_begin(r, to, o->packet_id, source_qos, m);
    f->msg = f->msg ? f->msg : msg_new(m, r->now_ms, 0);
    f->is_dup = o->dup;
    f->holds_topic = is_held;
    if ((known && isolation_resume(r, to, f, known)) || is_held)
        retry_defer(r, to, f);
    else
        flight_resend(r, to, f, m);
    return true;
}

void flight_send(struct relay *r, enum side to, const struct publish *p, const struct message_in *m)
{
    const struct topic_bars *bars = &r->c->destinations[to].bars;
    struct publish_out o = publish_of(&r->sides[to], m, p->packet_id);
    o.dup = p->dup && o.qos;
    if (unlikely(r->now_ms < bars->until_ms) && topic_bars_has(bars, m->topic, r->now_ms)) {
        flight_skip(r, to, p, "the server ends the connection at this topic");
    } else if (o.qos && flight_begin_waiting(r, to, p->m.qos, m, &o)) {
        r->sides[to].last_id = p->packet_id;
    } else if (!publish_write(r, to, m, &o)) {
        flight_skip(r, to, p, "it is larger than the destination's maximum packet size");
    } else if (o.qos) {
        r->sides[to].last_id = p->packet_id;
        flight_begin(r, to, p->packet_id, p->m.qos, m);
    } else {
        plain_counter_add(&r->c->counts.passed[side_other(to)], 1);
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
    if (isolation_rejects(r, to, &own) || (o.qos && flight_begin_waiting(r, to, 0, &own, &o)))
        return true;
    if (publish_write(r, to, &own, &o) && o.qos)
        flight_begin(r, to, id, 0, &own);
    return true;
}

/* ---- acknowledgements ------------------------------------------------------------------------------- */

static void on_acceptance(struct relay *r, enum side to, struct flight *f, enum packet_type type)
{
    struct relay_destination *d = &r->c->destinations[to];
    if (unlikely(f->suspicion.count))
        retry_on_acceptance(r, to, f);
    if (unlikely(d->isolated_left || f->is_suspect))
        isolation_on_acceptance(r, to, f);
    r->sides[to].bar.until_ms = 0;
    if (to == SIDE_REMOTE)
        throttle_on_accepted(&d->throttle, r->now_ms);
    if (f->source_qos) {
        d->accepted++;
        plain_counter_add(&r->c->counts.passed[side_other(to)], 1);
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
            retry_on_refusal(r, from, f, a.code);
        if (was_refused && list_is_empty(&s->refused))
            r->c->on_event(r->c, RELAY_ACCEPTED, "");
    }
    return true;
}
