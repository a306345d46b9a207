/* SPDX-License-Identifier: Apache-2.0 */
#include "node/bridge/relay_i.h"

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/mqtt/props.h"
#include "proto/topic/topic.h"
#include "storage/writer.h"

#include <stdlib.h>

enum { HELD_BYTES_MAX = 1 << 20, INFLIGHT_V3 = 20, LEAVE_MS_MAX = 5000, CONFIRM_MS_MAX = 1000 };

#define LOOP_PROPERTY "covey-bridge"

/* ---- translating a message -------------------------------------------------------------------------- */

static bool has_own_mark(const struct relay *r, struct bytes props)
{
    struct props it;
    struct prop p;
    struct fault f;
    props_init(&it, props, PROPS_OF_MESSAGE);
    while (props.n && props_more(&it) && props_next(&it, &p, &f))
        if (p.id == PROP_USER && bytes_eq(p.text, bytes_str(LOOP_PROPERTY)) &&
            bytes_eq(p.value, bytes_str(r->c->client_id)))
            return true;
    return false;
}

/* A response comes back by the entry that takes its topic to the requester's side. So the Response Topic gets
 * the name that this entry reads on the responder's side. */
static struct bytes response_topic_map(struct relay *r, enum side from, struct bytes topic)
{
    const struct bridge_conf *c = r->c->conf;
    for (const struct bridge_topic *t = c->topics; t < c->topics + c->topics_n; t++)
        if (t->is_read[side_other(from)] && topic_match(bytes_str(t->filter[from]), topic))
            return bridge_topic_map(t, from, topic, r->response_topic);
    return topic;
}

static struct bytes props_translate(struct relay *r, enum side from, struct bytes props)
{
    struct bytes old = {0}, mapped = {0};
    if (props.n && message_response_topic(props, &old))
        mapped = response_topic_map(r, from, old);
    const bool is_mapped = mapped.n && mapped.p != old.p;
    if (!is_mapped && !r->detects_loops)
        return props;
    const struct bytes name = bytes_str(LOOP_PROPERTY), id = bytes_str(r->c->client_id);
    buffer_reset(&r->props);
    uint8_t *start = buffer_add(&r->props, (size_t)props.n + mapped.n + name.n + id.n + 5), *p;
    if (is_mapped) {
        message_response_topic_put(start, props, old, mapped);
        p = start + props.n - old.n + mapped.n;
    } else {
        p = bytes_put(start, props);
    }
    if (r->detects_loops) {
        *p = PROP_USER;
        p = bytes_put(be16_put(bytes_put(be16_put(p + 1, (uint16_t)name.n), name), (uint16_t)id.n), id);
    }
    return bytes_of(start, (size_t)(p - start));
}

static void message_relay(struct relay *r, enum side from, const struct publish *p)
{
    const enum side to = side_other(from);
    const struct bridge_topic *t = bridge_topic_find(r->c->conf, from, p->m.topic);
    struct message_in m = p->m;
    if (bytes_eq(m.topic, r->state_topic) ||
        (r->has_echoes && from == SIDE_REMOTE && echo_filter_take(&r->echoes, &m, r->now_ms))) {
        flight_skip(r, to, p, NULL);
        return;
    }
    if (!t)
        t = bridge_topics_find(r->c->former[from].v, r->c->former[from].n, from, m.topic);
    if (!t) {
        flight_skip(r, to, p, "it matches none of the bridge's topics");
        return;
    }
    m.topic = bridge_topic_map(t, from, m.topic, r->topic);
    if (!m.topic.n || (r->detects_loops && has_own_mark(r, m.props))) {
        flight_skip(r, to, p, m.topic.n ? "it has crossed this bridge before" : "its topic cannot be mapped");
        return;
    }
    if (m.retain && !sync_on_retained(r, from, p, m.topic)) {
        flight_skip(r, to, p, NULL);
        return;
    }
    m.props = props_translate(r, from, m.props);
    m.qos = m.qos < t->qos ? m.qos : t->qos;
    flight_send(r, to, p, &m);
}

/* ---- packets ---------------------------------------------------------------------------------------- */

/* Reads the packet identifier without decode_publish(), which may run only once on a packet. */
static uint16_t publish_id(const struct mqtt_packet *packet)
{
    struct cursor c = cursor_of(bytes_of(packet->body, packet->n));
    struct bytes topic;
    uint16_t id;
    return packet->first & 6 && cursor_lenbytes(&c, &topic) && cursor_u16(&c, &id) ? id : 0;
}

/* Mosquitto retains a message with QoS 2 at its PUBREL, so a later one with a lower QoS must not overtake it.
 */
static bool can_relay(const struct relay *r, enum side from, const struct mqtt_packet *packet)
{
    enum { RETAIN = 1, QOS2 = 4 };
    const enum side to = side_other(from);
    const bool may_overtake = (packet->first & (RETAIN | QOS2)) == RETAIN && r->sides[to].retained_unreleased;
    return !may_overtake && !r->leave_ms && flight_has_room(r, to, publish_id(packet));
}

/* Records the topic of an alias, or fills it in. Returns false if the alias is not allowed or not known. */
static bool alias_resolve(struct relay_side *s, struct publish *p)
{
    if (p->alias > s->aliases_n)
        return false;
    struct bytes *topic = &s->aliases[p->alias - 1];
    if (p->m.topic.n) {
        free((void *)(uintptr_t)topic->p);
        *topic = bytes_of(mem_dup(p->m.topic.p, p->m.topic.n), p->m.topic.n);
    }
    p->m.topic = *topic;
    return topic->n > 0;
}

static bool publish_relay(struct relay *r, enum side from, const struct mqtt_packet *packet)
{
    struct relay_side *s = &r->sides[from];
    struct publish p;
    struct fault f;
    if (!decode_publish(packet->first, packet->body, packet->n, s->client->version, TOPIC_NOW, &p, &f) ||
        (p.alias && !alias_resolve(s, &p)))
        return mqtt_client_fail_packet(s->client, packet);
    if (!flight_is_repeated(r, side_other(from), p.packet_id))
        message_relay(r, from, &p);
    else if (s->unacked)
        s->unacked--;
    return true;
}

static bool on_publish(struct relay *r, enum side from, const struct mqtt_packet *packet)
{
    struct relay_side *s = &r->sides[from];
    const uint16_t id = publish_id(packet);
    r->active_ms = r->now_ms;
    s->unacked += id != 0;
    s->probe_unacked += id != 0;
    s->window_seen = s->unacked > s->window_seen ? s->unacked : s->window_seen;
    if (!mqtt_queue_size(&s->held) && can_relay(r, from, packet))
        return publish_relay(r, from, packet);
    memcpy(mqtt_queue_reserve(&s->held, packet->size), packet->body + packet->n - packet->size, packet->size);
    s->held.bytes.n += packet->size;
    return true;
}

/* Returns true if the first held message can be sent now. */
static bool held_peek(const struct relay *r, enum side from, struct mqtt_packet *packet)
{
    const struct mqtt_queue *held = &r->sides[from].held;
    return mqtt_packet_find(held, packet) == FRAME_OK && can_relay(r, from, packet);
}

static bool held_relay(struct relay *r, enum side from)
{
    struct mqtt_packet packet;
    while (held_peek(r, from, &packet)) {
        if (!publish_relay(r, from, &packet))
            return false;
        mqtt_queue_consume(&r->sides[from].held, packet.size);
    }
    return true;
}

static bool packet_handle(struct relay *r, enum side from, const struct mqtt_packet *packet)
{
    switch ((unsigned)packet->type) {
    case PACKET_PUBLISH:
        return on_publish(r, from, packet);
    case PACKET_PUBACK:
    case PACKET_PUBREC:
    case PACKET_PUBREL:
    case PACKET_PUBCOMP:
        return flight_on_ack(r, from, packet);
    case PACKET_SUBACK:
    case PACKET_UNSUBACK:
        return sync_on_suback(r, from, packet);
    case PACKET_PINGRESP:
        sync_on_pingresp(r, from);
        return true;
    default:
        return false;
    }
}

static bool packets_handle(struct relay *r, enum side from)
{
    struct mqtt_client *client = r->sides[from].client;
    struct mqtt_packet packet;
    enum mqtt_next next;
    while ((next = mqtt_client_next(client, &packet)) == MQTT_NEXT_PACKET) {
        if (!packet_handle(r, from, &packet))
            return mqtt_client_fail_packet(client, &packet);
        mqtt_client_consume(client, &packet);
    }
    return next == MQTT_NEXT_NONE;
}

/* ---- the loop --------------------------------------------------------------------------------------- */

/* Back-pressure: a side with many held messages is not read, unless the destination's window waits for a
 * PUBREL that is behind them. */
static bool is_paused(const struct relay_side *s)
{
    return mqtt_queue_size(&s->held) > HELD_BYTES_MAX && !s->releases_awaited;
}

/* Writes to both sides, waits, and reads. Returns the side that has failed, or SIDES. */
static enum side exchange(struct relay *r)
{
    struct pollfd fds[SIDES];
    struct mqtt_packet packet;
    const uint64_t wait_ms = throttle_wait_ms(&r->c->destinations[SIDE_REMOTE].throttle, r->now_ms);
    bool has_work = false;
    for (enum side s = 0; s < SIDES; s++)
        if (!mqtt_client_prepare(r->sides[s].client, r->now_ms, &fds[s]))
            return s;
    for (enum side s = 0; s < SIDES; s++) {
        if (is_paused(&r->sides[s]))
            fds[s].events &= ~POLLIN;
        has_work |=
            (fds[s].events & POLLIN && r->sides[s].client->has_more_input) || held_peek(r, s, &packet);
    }
    const int sleep_ms = wait_ms && wait_ms < MQTT_CLIENT_TICK_MS ? (int)wait_ms : MQTT_CLIENT_TICK_MS;
    poll(fds, SIDES, has_work ? 0 : sleep_ms);
    r->now_ms = mono_ms();
    for (enum side s = 0; s < SIDES; s++)
        if (fds[s].revents & ~POLLOUT || (fds[s].events & POLLIN && r->sides[s].client->has_more_input))
            mqtt_client_read(r->sides[s].client, r->now_ms);
    return SIDES;
}

static enum side turn(struct relay *r)
{
    for (enum side s = 0; s < SIDES; s++)
        if (!packets_handle(r, s))
            return s;
    for (enum side s = 0; s < SIDES; s++) {
        flights_retry(r, side_other(s));
        if (!held_relay(r, s))
            return s;
    }
    return SIDES;
}

static void side_init(struct relay *r, enum side s)
{
    struct relay_side *side = &r->sides[s];
    const struct mqtt_connack *limits = &r->c->clients[s].connack;
    const json_t *keys = s == SIDE_REMOTE ? r->c->conf->keys : NULL;
    uint32_t inflight = (uint32_t)option_int(keys, "max_inflight");
    uint32_t size = (uint32_t)option_int(keys, "max_packet_size");
    side->client = &r->c->clients[s];
    side->flights = mem_zalloc((UINT16_MAX + 1) * sizeof(struct flight *));
    side->aliases_n = (uint16_t)option_int(keys, "max_topic_alias");
    side->aliases = mem_zalloc((side->aliases_n + 1u) * sizeof *side->aliases);
    list_init(&side->refused);
    if (!inflight)
        inflight = side->client->version == MQTT_V5 ? UINT16_MAX : INFLIGHT_V3;
    side->inflight_max = inflight < limits->receive_max ? inflight : limits->receive_max;
    side->packet_size_max = size ? size : UINT32_MAX;
    if (limits->packet_size_max && limits->packet_size_max < side->packet_size_max)
        side->packet_size_max = limits->packet_size_max;
    side->keeps_retain = limits->is_retain_available && option_bool(keys, "retain", true);
}

static struct relay *relay_new(struct relay_context *c)
{
    struct relay *r = mem_zalloc(sizeof *r);
    r->c = c;
    r->now_ms = r->began_ms = r->active_ms = mono_ms();
    r->has_echoes = c->clients[SIDE_REMOTE].version == MQTT_V5 ? !option_bool(c->conf->keys, "no_local", true)
                                                               : !c->clients[SIDE_REMOTE].is_bridge_mode;
    r->detects_loops = option_bool(c->conf->keys, "loop_detection", false);
    r->state_topic = bytes_str(option_text(c->conf->keys, "state_topic", ""));
    r->is_state_due[SIDE_LOCAL] = r->state_topic.n > 0;
    r->is_state_due[SIDE_REMOTE] = r->state_topic.n && !option_bool(c->conf->keys, "state_is_local", false);
    echo_filter_init(&r->echoes, c->retained->seed);
    for (enum side s = 0; s < SIDES; s++)
        side_init(r, s);
    writer_flush(c->writer); /* retained messages are compared with those in the store */
    if (store_reader_new(&r->reader, c->store) != OK)
        r->reader = NULL;
    return r;
}

static void relay_free(struct relay *r)
{
    for (enum side s = 0; s < SIDES; s++) {
        flights_free(&r->sides[s]);
        mqtt_queue_fini(&r->sides[s].held);
        for (uint32_t i = 0; i < r->sides[s].aliases_n; i++)
            free((void *)(uintptr_t)r->sides[s].aliases[i].p);
        free(r->sides[s].aliases);
    }
    store_reader_free(r->reader);
    echo_filter_fini(&r->echoes);
    buffer_fini(&r->props);
    free(r);
}

static void state_publish(struct relay *r)
{
    const struct message_in m = {
        .topic = r->state_topic, .payload = bytes_str("1"), .qos = 1, .retain = true};
    for (enum side s = 0; s < SIDES; s++)
        r->is_state_due[s] = r->is_state_due[s] && !flight_send_own(r, s, &m);
}

static bool is_idle(const struct relay *r)
{
    return r->c->conf->start == START_LAZY && r->phase == SYNC_DONE && !r->sides[SIDE_LOCAL].unacked &&
           !r->sides[SIDE_REMOTE].unacked &&
           r->now_ms >= r->active_ms + (uint64_t)option_int(r->c->conf->keys, "idle_timeout");
}

/* Another server cannot finish the acknowledgements of a message: one with QoS 2 could be lost, and one with
 * QoS 1 would reach both servers. So a relay that is leaving holds new messages back, and waits for the
 * others. */
static bool has_left(const struct relay *r)
{
    return r->leave_ms &&
           (r->now_ms >= r->leave_ms || (!r->sides[SIDE_LOCAL].inflight && !r->sides[SIDE_REMOTE].inflight));
}

/* Returns false if the relay is to end. */
static bool tick(struct relay *r)
{
    if (!r->leave_ms && __atomic_load_n(r->c->is_leaving, __ATOMIC_RELAXED))
        r->leave_ms = r->now_ms + LEAVE_MS_MAX;
    if (!r->leave_ms) {
        state_publish(r);
        sync_tick(r);
    }
    return !is_idle(r);
}

/* The side that still works gets its last acknowledgements for certain. Otherwise it would deliver a dropped
 * message again, and those that the failed side has accepted. */
static void on_failure(struct relay *r, enum side failed)
{
    progress_note(r); /* resets `blames` if messages have crossed, before this end adds to it */
    isolation_on_end(r, failed);
    progress_note(r);
    mqtt_client_confirm(r->sides[side_other(failed)].client, CONFIRM_MS_MAX);
}

void relay_run(struct relay_context *c, char error[CONNECTOR_ERROR_MAX])
{
    struct relay *r = relay_new(c);
    enum side failed = SIDES;
    const uint64_t finished = c->destinations[SIDE_LOCAL].finished + c->destinations[SIDE_REMOTE].finished;
    uint64_t tick_ms = 0;
    state_publish(r);
    sync_begin(r);
    while (failed == SIDES && !__atomic_load_n(c->is_stopping, __ATOMIC_RELAXED) &&
           __atomic_load_n(c->is_owner, __ATOMIC_RELAXED)) {
        failed = turn(r);
        if (failed == SIDES && r->now_ms >= tick_ms) {
            tick_ms = r->now_ms + MQTT_CLIENT_TICK_MS;
            if (!progress_tick(r))
                failed = SIDE_REMOTE;
            else if (!tick(r))
                break;
        }
        if (failed == SIDES && has_left(r))
            break;
        if (failed == SIDES)
            failed = exchange(r);
    }
    if (failed != SIDES)
        on_failure(r, failed);
    option_fail(error, "%s%s", failed == SIDE_LOCAL ? "this node: " : "",
                failed == SIDES ? "" : c->clients[failed].error);
    for (enum side s = 0; s < SIDES; s++)
        isolation_save(r, s);
    c->is_searching = isolation_advances(c, finished);
    retained_log_disconnect(c->retained, r->now_ms);
    relay_free(r);
}
