/* SPDX-License-Identifier: Apache-2.0 */
#include "node/bridge/flight.h"

/* Watches that messages move: times acknowledgements out, relaxes the throttle, and tells since when a
 * destination has finished none of the messages that wait for it. */

enum { REDELIVERY_MS = 2000 }; /* a broker has begun to deliver its queue within this time of a connect */

/* Returns since when the side has owed its oldest acknowledgement, or the present time. */
static uint64_t owed_since_ms(const struct relay *r, const struct relay_side *s)
{
    uint64_t since_ms = s->acks_awaited ? s->replay_began_ms : r->now_ms;
    for (uint32_t id = 1; s->inflight && id <= UINT16_MAX; id++) {
        const struct flight *f = s->flights[id];
        if (f && (f->state == FLIGHT_SENT || f->state == FLIGHT_RELEASED) && f->moved_ms < since_ms)
            since_ms = f->moved_ms;
    }
    return since_ms;
}

/* On a slow line a message may wait in buffers for long. So after half of the timeout the relay sends a
 * PINGREQ, and the second half begins with its answer: the broker has read the message by then. */
static bool is_ack_overdue(struct relay *r)
{
    struct relay_side *s = &r->sides[SIDE_REMOTE];
    struct ack_timer *t = &r->ack_timer;
    const uint64_t half_ms = option_request_ms(r->c->conf->keys) / 2;
    if (s->client->pongs < t->ping) {
        t->due_ms = r->now_ms + half_ms;
        return false;
    }
    if (r->now_ms < t->due_ms)
        return false;
    const uint64_t since_ms = owed_since_ms(r, s);
    if (t->ping && since_ms + half_ms <= t->pinged_ms)
        return true;
    *t = (struct ack_timer){.due_ms = since_ms + half_ms};
    if (r->now_ms >= t->due_ms) {
        mqtt_client_ping(s->client, r->now_ms);
        *t = (struct ack_timer){s->client->pings, r->now_ms, r->now_ms + half_ms};
    }
    return false;
}

void progress_note(struct relay *r)
{
    for (enum side to = 0; to < SIDES; to++) {
        struct relay_destination *d = &r->c->destinations[to];
        const uint64_t finished = d->accepted + r->c->counts.dropped[side_other(to)];
        const bool is_waiting = r->sides[side_other(to)].unacked > 0;
        uint64_t since_ms = d->stalled_since_ms;
        if (finished != d->finished || (!is_waiting && r->now_ms >= r->began_ms + REDELIVERY_MS))
            since_ms = 0;
        else if (is_waiting && !since_ms)
            since_ms = r->now_ms;
        d->blames = finished != d->finished ? 0 : d->blames;
        d->finished = finished;
        __atomic_store_n(&d->stalled_since_ms, since_ms, __ATOMIC_RELAXED);
    }
}

bool progress_tick(struct relay *r)
{
    struct relay_side *s = &r->sides[SIDE_REMOTE];
    struct throttle *t = &r->c->destinations[SIDE_REMOTE].throttle;
    const uint32_t unacked = r->sides[SIDE_LOCAL].unacked;
    const bool has_held = mqtt_queue_size(&r->sides[SIDE_LOCAL].held) > 0; /* also with QoS 0 */
    progress_note(r);
    throttle_tick(t, unacked + 2 * has_held, r->now_ms);
    if (r->c->is_throttled != (t->window != 0)) {
        r->c->is_throttled = t->window != 0;
        r->c->on_event(r->c, RELAY_THROTTLED, "");
    }
    s->is_overdue = is_ack_overdue(r);
    return !s->is_overdue ||
           option_fail(s->client->error, "the server has not acknowledged within request_timeout");
}
