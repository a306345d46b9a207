/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/history/reader_deliver.h"

#include "node/core/access/gate.h"
#include "node/core/history/reader_filter.h"
#include "node/core/history/reader_run.h"
#include "node/core/history/reader_store.h"
#include "node/core/mount.h"
#include "node/core/note.h"
#include "node/core/partition/state.h"
#include "node/core/publish_out.h"
#include "node/core/session/payloads.h"
#include "proto/base/rfc3339.h"
#include "proto/mqtt/props_write.h"

#include <inttypes.h>
#include <stdio.h>

enum { PROPERTY_POSITION, PROPERTY_TIME, PROPERTY_GAP, PROPERTIES };
static const char *const property_names[PROPERTIES] = {"history-position", "history-time", "history-gap"};

static bool is_history_property(const void *unused, const struct prop *prop)
{
    (void)unused;
    for (unsigned i = 0; prop->id == PROP_USER && i < PROPERTIES; i++)
        if (bytes_eq(prop->text, bytes_str(property_names[i])))
            return true;
    return false;
}

static void history_property_put(struct buffer *props, unsigned which, const char *text)
{
    props_put_user(props, bytes_str(property_names[which]), bytes_str(text));
}

/* The message's properties, with those of the history in place of any that the publisher has set. */
static struct bytes props_of(const struct history_reader *r, const struct history_message *m)
{
    struct buffer *out = &r->conn->shard->histories->props;
    char text[RFC3339_N];
    buffer_reset(out);
    props_put_except(out, m->m.props, is_history_property, NULL);
    snprintf(text, sizeof text, "%" PRIu64, m->position);
    history_property_put(out, PROPERTY_POSITION, text);
    rfc3339_write(text, sizeof text, unix_time_of_ms(m->time_ms), 3, RFC3339_UTC);
    history_property_put(out, PROPERTY_TIME, text);
    if (r->queued.has_gap)
        history_property_put(out, PROPERTY_GAP, "true");
    return buffer_bytes(out);
}

/* False: there is no memory. */
static bool message_queue(struct history_reader *r, struct history_message *m)
{
    struct session *s = r->conn->session;
    if (r->conn->version == MQTT_V5)
        m->m.props = props_of(r, m);
    struct msg *msg = msg_pool_new(&s->shard->msg_pool, &m->m, r->page_ms, 0);
    if (!msg)
        return false;
    s->q = s->q ? s->q : sendq_new(1);
    struct slot *slot = sendq_push(s->q, UINT32_MAX);
    slot->msg = msg->payload_n < READER_SHARED_BYTES ? msg : payload_share(s->shard, msg);
    slot->qos = r->qos & 1;
    slot->retain = r->retain_as_published && m->m.retain;
    slot->is_of_history = slot->is_leased = 1;
    slot_ids_set(slot, &r->subscription_id, r->subscription_id != 0);
    slot->ids.history.reader = r->number;
    sendq_count_slot_in(s->q, slot);
    if (r->is_persistent)
        history_reader_on_queued(r, s->q->next - 1);
    r->queued.from.value = r->queued.last_match = m->position;
    return true;
}

static bool reader_feed(struct history_reader *r)
{
    struct session *s = r->conn->session;
    struct history_message m;
    bool is_partly_allowed = false;
    for (struct cursor rest = r->unread; history_message_take(&rest, &m); r->unread = rest) {
        if (!gate_lets_reach_granted(s->shard, s, m.m.topic, r->grantors) ||
            gate_denies_past(s->shard, s, bytes_of(r->subscribed.p, r->prefix_n), m.m.topic)) {
            if (!is_partly_allowed && history_reader_acl_denial(r)) {
                history_reader_drop_page(r);
                return false;
            }
            is_partly_allowed = true;
            continue;
        }
        if (r->qos && s->q && s->q->inflight >= s->inflight_max)
            return false; /* the message waits in the page, where an erasure still reaches it */
        if (!message_queue(r, &m))
            return false; /* until the next tick */
        r->unread = rest;
        return true;
    }
    history_reader_advance(r);
    return false;
}

bool history_readers_feed(struct conn *c)
{
    const struct session *s = c->session;
    /* The next leader sends again what is unacknowledged at the end of a handover. */
    if ((s->q && sendq_is_waiting(s->q)) ||
        (s->partition && session_partition(s)->handover.stage >= HANDOVER_RESIGNING))
        return false;
    for (struct history_reader *r = history_readers_of(s); r; r = r->next) {
        r->suback.awaits_commit &= c->ackq && c->ackq->subacks;
        if (!r->page || r->suback.awaits_commit || history_reader_denial(r))
            continue;
        if (outbuf_bytes(&c->out) >=
            OUT_FLOOR) { /* the rest of the buffer is for the client's live messages */
            c->out_waits = 1;
            return false;
        }
        if (reader_feed(r))
            return true;
    }
    return false;
}

bool history_topic_prefix(struct session *s, struct bytes prefix, struct bytes *topic)
{
    *topic = reader_topic_join(s->shard, prefix, mount_off(s->mount, mount_presence_off(s, *topic)));
    s->shard->counters.v[C_DROPPED_TOO_LARGE] += topic->n > UINT16_MAX;
    return topic->n <= UINT16_MAX;
}

bool history_reader_topic(struct conn *c, const struct slot *slot, struct bytes *topic)
{
    struct history_reader *r = history_reader_by_number(c->session, slot->ids.history.reader);
    if (!r)
        return false;
    if (!history_topic_prefix(c->session, bytes_of(r->subscribed.p, r->prefix_n), topic)) {
        note_drop_queued(c->session, slot->msg, JOURNAL_TOO_LARGE);
        return false;
    }
    r->queued.has_gap = false; /* not earlier: the queue may drop the message that tells of it */
    return true;
}
