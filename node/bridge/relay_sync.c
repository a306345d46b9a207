/* SPDX-License-Identifier: Apache-2.0 */
#include "node/bridge/relay_i.h"

#include "node/core/retain/retained_meta.h"
#include "proto/base/clock.h"
#include "proto/topic/topic.h"
#include "storage/store.h"

enum {
    PROBE_MS = 150,
    PHASE_MS_MAX = 30000, /* a side that is never without a backlog delays a phase for at most so long */
    REPLAY_ALWAYS = 0,    /* values of Retain Handling */
    REPLAY_NEVER = 2,
};

/* ---- subscribing ------------------------------------------------------------------------------------ */

static json_t *filters_of(const struct bridge_conf *c, enum side s)
{
    json_t *filters = json_array();
    for (const struct bridge_topic *t = c->topics; t < c->topics + c->topics_n; t++)
        if (t->is_read[s])
            json_array_append_new(filters, json_string(t->filter[s]));
    return filters;
}

/* Writes a SUBSCRIBE for each entry, whose packet identifier is `first_id` plus its index, and an UNSUBSCRIBE
 * for each stale filter. Returns the number of packets. */
static uint32_t subscribe(struct relay_context *c, enum side s, uint16_t first_id, uint8_t retain_handling)
{
    struct mqtt_client *client = &c->clients[s];
    json_t *wanted = filters_of(c->conf, s);
    uint32_t n = 0;
    if (s == SIDE_LOCAL || option_bool(c->conf->keys, "unsubscribe", true))
        n = mqtt_filters_unsubscribe(&c->filters[s], wanted, client,
                                     (uint16_t)(first_id + c->conf->topics_n));
    for (uint32_t i = 0; i < c->conf->topics_n; i++) {
        const struct bridge_topic *t = &c->conf->topics[i];
        if (!t->is_read[s])
            continue;
        const struct subscribe_item item = {
            .filter = bytes_str(t->filter[s]),
            .qos = t->qos < client->connack.qos_max ? t->qos : client->connack.qos_max,
            .retain_handling = retain_handling,
            .no_local = s == SIDE_LOCAL || option_bool(c->conf->keys, "no_local", true),
            .retain_as_published = true};
        mqtt_put_subscribe(&client->out, client->version, (uint16_t)(first_id + i), &item);
        n++;
    }
    json_decref(wanted);
    return n;
}

static void filters_record(struct relay_context *c, enum side s)
{
    json_t *filters = filters_of(c->conf, s);
    mqtt_filters_record(&c->filters[s], filters);
    json_decref(filters);
}

bool relay_subscribe_local(struct relay_context *c)
{
    struct mqtt_client *client = &c->clients[SIDE_LOCAL];
    struct mqtt_packet packet;
    for (uint32_t awaited = subscribe(c, SIDE_LOCAL, 1, REPLAY_NEVER); awaited;) {
        if (!mqtt_client_await(client, &packet))
            return false;
        awaited -= packet.type == PACKET_SUBACK || packet.type == PACKET_UNSUBACK;
        mqtt_client_consume(client, &packet);
    }
    filters_record(c, SIDE_LOCAL);
    return true;
}

static void side_subscribe(struct relay *r, enum side s, uint8_t retain_handling)
{
    enum { QUARTER = 0x4000 };
    struct relay_side *side = &r->sides[s];
    /* The identifiers are a quarter of the range that messages are not using now. */
    side->first_subscribe_id = (uint16_t)((side->last_id / QUARTER + 3) % 4 * QUARTER + 1);
    side->acks_awaited += subscribe(r->c, s, side->first_subscribe_id, retain_handling);
}

bool sync_on_suback(struct relay *r, enum side from, const struct mqtt_packet *packet)
{
    struct relay_side *s = &r->sides[from];
    char text[CONNECTOR_ERROR_MAX];
    struct ack a;
    if (!s->acks_awaited ||
        !mqtt_take_suback(packet->type, bytes_of(packet->body, packet->n), s->client->version, &a))
        return false;
    const uint16_t index = (uint16_t)(a.packet_id - s->first_subscribe_id);
    if (a.code >= RC_UNSPECIFIED_ERROR && index < r->c->conf->topics_n) {
        snprintf(text, sizeof text, "%s refuses the subscription %.100s: %s",
                 from == SIDE_LOCAL ? "this node" : "the server", r->c->conf->topics[index].filter[from],
                 reason_name(a.code));
        r->c->on_event(r->c, RELAY_UNSUBSCRIBED, text);
    }
    s->replay_active_ms = r->now_ms;
    if (--s->acks_awaited == 0)
        filters_record(r->c, from);
    return true;
}

/* ---- backlogs --------------------------------------------------------------------------------------- */

/* A broker with a backlog keeps its inflight window full. A PINGRESP shows exactly how much of the window was
 * in use when the broker read the PINGREQ. Two probes in a row have to find room, because a broker with
 * several threads may take a moment to deliver. */
void sync_on_pingresp(struct relay *r, enum side from)
{
    struct relay_side *s = &r->sides[from];
    if (s->client->pongs + 1 != s->probe_ping)
        return;
    const bool is_clear =
        (!s->probe_unacked || s->probe_unacked < s->window_seen) && !mqtt_queue_size(&s->held);
    if (is_clear && s->clear_ms)
        r->c->retained->settled_ms[from] = s->clear_ms;
    s->clear_ms = is_clear ? s->probe_ms : 0;
    s->window_seen = s->probe_unacked > s->window_seen ? s->probe_unacked : s->window_seen;
    s->probe_ping = 0;
}

static void probe(struct relay *r, enum side side)
{
    struct relay_side *s = &r->sides[side];
    const struct retained_log *log = r->c->retained;
    const bool awaits_drain = side == SIDE_REMOTE && r->c->former[side].n;
    if (s->probe_ping || r->now_ms < s->probe_ms + PROBE_MS ||
        (r->phase == SYNC_DONE && !awaits_drain && log->written_ms[side] < log->settled_ms[side]))
        return;
    mqtt_client_ping(s->client, r->now_ms);
    s->probe_ping = s->client->pings;
    s->probe_ms = r->now_ms;
    s->probe_unacked = s->unacked;
}

/* ---- retained messages ------------------------------------------------------------------------------ */

/* Returns the hash of the value that this node retains for a topic, or 0 if it retains none. */
static uint64_t local_value(struct relay *r, struct bytes topic)
{
    uint8_t key[RETAINED_KEY_MAX];
    struct bytes record;
    struct message_in m;
    uint64_t origin, value = 0;
    if (!r->reader || store_read_begin(r->reader) != OK)
        return 0;
    if (store_get(r->reader, STORE_RETAINED, retained_key(key, topic), &record) == OK &&
        msg_record_view(record, own_now_ms(), &m, &origin) && (!m.has_expiry || m.expiry_s))
        value = retained_log_value(r->c->retained, m.payload);
    store_read_end(r->reader);
    return value;
}

static bool is_old_remote(struct relay *r, struct retained_entry *e, struct bytes local_topic, uint64_t value)
{
    const uint64_t here = local_value(r, local_topic), since_ms = r->sides[SIDE_REMOTE].replay_since_ms;
    if (here == value) {
        if (e->written_ms[SIDE_REMOTE] <
            r->sides[SIDE_REMOTE].replay_began_ms) /* else the replay may be outdated */
            retained_log_agree(e, value);
        return true;
    }
    return (here || e->written_ms[SIDE_REMOTE] >= since_ms) &&
           retained_log_is_known(r->c->retained, e, SIDE_REMOTE, value, since_ms);
}

/* The other broker may have lost its retained messages. Its replay shows that for a topic that goes both
 * ways, but some brokers replay nothing to a filter with wildcards. So without a replay of the topic's entry,
 * a broker that has kept the session is taken to have kept the retained messages too. */
static bool is_old_local(const struct relay *r, const struct retained_entry *e, uint64_t value,
                         const struct bridge_topic *way_back)
{
    const struct retained_log *log = r->c->retained;
    const bool has_replay = way_back && r->has_replayed[way_back - r->c->conf->topics];
    const bool is_there = e->written_ms[SIDE_REMOTE] >= r->began_ms ||
                          (has_replay ? e->replayed[SIDE_REMOTE] == log->connection
                                      : r->sides[SIDE_REMOTE].client->connack.session_present);
    return is_there && retained_log_is_known(log, e, SIDE_LOCAL, value, r->sides[SIDE_LOCAL].replay_since_ms);
}

/* MQTT does not mark a replayed message when Retain As Published is set. So the first message of each topic
 * during a side's replay is taken as the replay. If it was a live one, the replay crosses in its place. */
bool sync_on_retained(struct relay *r, enum side from, const struct publish *p, struct bytes mapped)
{
    const struct message_in *m = &p->m;
    struct retained_log *log = r->c->retained;
    struct relay_side *s = &r->sides[from];
    const struct bytes local_topic = from == SIDE_LOCAL ? m->topic : mapped;
    struct retained_entry *e = retained_log_entry(log, local_topic);
    const uint64_t value = retained_log_value(log, m->payload);
    const struct bridge_topic *way_back = bridge_topic_find(r->c->conf, side_other(from), mapped);
    const struct bridge_topic *way = bridge_topic_find(r->c->conf, from, m->topic); /* NULL: a former one */
    if (way && r->phase == (from == SIDE_LOCAL ? SYNC_LOCAL : SYNC_REMOTE) &&
        e->replayed[from] != log->connection && m->payload.n) {
        if (!p->dup) /* a duplicate is from an earlier connection, and the replay is still to come */
            e->replayed[from] = log->connection;
        if (r->now_ms < s->replay_began_ms + PHASE_MS_MAX || mqtt_queue_size(&s->held))
            s->replay_active_ms = r->now_ms;
        if (from == SIDE_REMOTE && !p->dup)
            r->has_replayed[way - r->c->conf->topics] = true;
        const struct message_in crossing = {.topic = mapped, .payload = m->payload, .retain = true};
        if ((from == SIDE_LOCAL ? is_old_local(r, e, value, way_back)
                                : is_old_remote(r, e, local_topic, value)) ||
            (!p->dup && isolation_rejects(r, side_other(from), &crossing)))
            return false;
    }
    retained_log_cross(log, e, from, value, way_back ? m : NULL, r->now_ms);
    if (p->dup &&
        m->qos == 2) /* the destination may ignore the duplicate, and then keeps its present value */
        e->before[side_other(from)] = 0;
    return true;
}

bool sync_is_newest(struct relay *r, enum side to, const struct message_in *m)
{
    const struct bridge_conf *c = r->c->conf;
    struct bytes local_topic = m->topic;
    for (const struct bridge_topic *t = c->topics; to == SIDE_REMOTE && t < c->topics + c->topics_n; t++) {
        if (t->is_read[SIDE_LOCAL] && topic_match(bytes_str(t->filter[SIDE_REMOTE]), m->topic)) {
            local_topic = bridge_topic_map(t, SIDE_REMOTE, m->topic, r->topic);
            break;
        }
    }
    const uint64_t newest = retained_log_entry(r->c->retained, local_topic)->value[to];
    return !newest || newest == retained_log_value(r->c->retained, m->payload);
}

static bool write_back(void *relay, enum side to, const struct message_in *m)
{
    return flight_send_own(relay, to, m);
}

/* ---- phases ----------------------------------------------------------------------------------------- */

static void replay_begin(struct relay *r, enum side side)
{
    struct relay_side *s = &r->sides[side];
    r->phase = side == SIDE_REMOTE ? SYNC_REMOTE : SYNC_LOCAL;
    s->replay_began_ms = s->replay_active_ms = r->now_ms;
    s->replay_since_ms = r->c->retained->settled_ms[side];
    if (side == SIDE_REMOTE || option_bool(r->c->conf->keys, "resend_retained", true))
        side_subscribe(r, side, REPLAY_ALWAYS);
}

/* Returns true if a side has delivered all that it had at `ms`. */
static bool is_drained(const struct relay *r, enum side s, uint64_t ms)
{
    return !r->sides[s].acks_awaited &&
           (r->c->retained->settled_ms[s] >= ms || r->now_ms > ms + PHASE_MS_MAX);
}

void sync_begin(struct relay *r)
{
    json_t *wanted = filters_of(r->c->conf, SIDE_REMOTE);
    side_subscribe(r, SIDE_LOCAL, REPLAY_NEVER);
    if (!r->sides[SIDE_REMOTE].client->connack.session_present ||
        !json_equal(wanted, r->c->filters[SIDE_REMOTE].recorded))
        replay_begin(r, SIDE_REMOTE); /* live messages need the subscriptions at once */
    json_decref(wanted);
}

/* The other broker may go on sending a former topic, so its entry ends once that broker's queue has crossed.
 */
static void former_topics_expire(struct relay *r)
{
    const struct relay_side *s = &r->sides[SIDE_REMOTE];
    if (r->c->former[SIDE_REMOTE].n && r->phase == SYNC_DONE && !s->unacked &&
        r->c->retained->settled_ms[SIDE_REMOTE] >= s->replay_active_ms)
        former_topics_forget(&r->c->former[SIDE_REMOTE], r->c->conf, SIDE_REMOTE);
}

void sync_tick(struct relay *r)
{
    const uint64_t replayed_ms =
        r->sides[SIDE_LOCAL].replay_active_ms + 1; /* after the replay's last write */
    const bool are_queues_empty =
        is_drained(r, SIDE_LOCAL, r->began_ms) && is_drained(r, SIDE_REMOTE, r->began_ms);
    if (r->phase == SYNC_QUEUES && are_queues_empty) {
        replay_begin(r, SIDE_REMOTE);
    } else if (r->phase == SYNC_REMOTE && are_queues_empty &&
               is_drained(r, SIDE_REMOTE, r->sides[SIDE_REMOTE].replay_active_ms)) {
        replay_begin(r, SIDE_LOCAL);
    } else if (r->phase == SYNC_LOCAL && is_drained(r, SIDE_LOCAL, replayed_ms) &&
               is_drained(r, SIDE_REMOTE, replayed_ms)) {
        r->phase = SYNC_DONE;
        for (enum side s = 0; s < SIDES; s++)
            r->c->destinations[s].replay_ends = r->c->destinations[s].isolated_left = 0;
        r->c->on_event(r->c, RELAY_SYNCED, "");
    }
    former_topics_expire(r);
    retained_log_write_back(r->c->retained, r->now_ms, write_back, r);
    for (enum side s = 0; s < SIDES; s++)
        probe(r, s);
}
