/* SPDX-License-Identifier: Apache-2.0 */
#include "node/bridge/flight.h"

#include "node/retry/mqtt_failure.h"
#include "proto/base/check.h"
#include "proto/base/hash.h"

/* Retries the flights that a destination has refused, until suspicion.h gives the verdict. Its positions
 * count the messages that the destination has accepted.
 *
 * A denial is a refusal of the topic. Later messages of that topic are held until the denied one is accepted
 * or dropped, so that they arrive in order once the permission is given.
 *
 * A quota holds up all messages, since it is most often a rate limit. One that lasts may be a limit of one
 * topic, such as a full queue, so the refused message then holds up only its topic. */

enum {
    TOPIC_BUCKETS = 4096, /* waiting messages whose topics share a bucket wait for each other */
    QUOTA_PATIENCE_MS = 5000,
    CANARY_WAIT_MS = 300, /* for a message of another topic, before a held one serves as the canary */
};

static uint16_t topic_bucket(struct bytes topic)
{
    return (uint16_t)(hash_bytes(topic.p, topic.n, 0) % TOPIC_BUCKETS);
}

void retry_defer(struct relay *r, enum side to, struct flight *f)
{
    struct list *all = &r->sides[to].refused, *next = all;
    while (next->prev != all && container_of(next->prev, struct flight, link)->number > f->number)
        next = next->prev;
    list_push(next, &f->link);
    f->topic_bucket = topic_bucket(msg_topic(f->msg));
    flight_move(r, to, f, FLIGHT_REFUSED);
}

bool retry_is_topic_held(const struct relay_side *s, struct bytes topic)
{
    const uint16_t bucket = topic_bucket(topic);
    list_each (link, &s->refused) {
        const struct flight *f = container_of(link, struct flight, link);
        if (f->holds_topic && f->topic_bucket == bucket && bytes_eq(msg_topic(f->msg), topic))
            return true;
    }
    return false;
}

/* ---- failures --------------------------------------------------------------------------------------- */

/* A message is poison. Those held behind it are poison if they fail once. */
static void evidence_share(struct relay_side *s, struct bytes topic, const struct suspicion *evidence)
{
    list_each (link, &s->refused) {
        struct flight *f = container_of(link, struct flight, link);
        if (!f->suspicion.count && bytes_eq(msg_topic(f->msg), topic))
            f->suspicion = *evidence;
    }
}

/* A bridge needs no rights at this node, whose limits apply as to any publisher. So no setup is in doubt. */
static bool is_final(enum side to, enum failure_kind kind)
{
    return to == SIDE_LOCAL && kind != FAILURE_SERVER_ERROR;
}

void retry_on_failure(struct relay *r, enum side to, struct flight *f, enum failure_kind kind,
                      const char *why)
{
    const uint64_t accepted = r->c->destinations[to].accepted;
    const struct suspicion earlier = f->suspicion;
    if (!f->msg || is_final(to, kind) || suspicion_add(&f->suspicion, kind, accepted, accepted)) {
        if (f->msg && f->holds_topic && (f->retry_ms || f->is_suspect)) /* shared evidence is not passed on */
            evidence_share(&r->sides[to], msg_topic(f->msg), &earlier);
        if (f->msg && to == SIDE_REMOTE && kind != FAILURE_QUOTA)
            r->sides[to].bar = topic_bar_of(msg_topic(f->msg), f->is_denied, r->now_ms);
        flight_drop(r, to, f, why);
        return;
    }
    relay_report(r, to, RELAY_REFUSED, msg_topic(f->msg), why);
    f->retry_ms = r->now_ms + retry_backoff_ms(f->failures++);
    retry_defer(r, to, f);
}

/* Returns true if the flight is to be retried first, after the throttle's pause. */
static bool quota_await(struct relay *r, struct flight *f)
{
    struct throttle *t = &r->c->destinations[SIDE_REMOTE].throttle;
    if (!f->msg || (f->suspicion.count && f->suspicion.kind == FAILURE_QUOTA) ||
        throttle_on_quota(t, r->now_ms) >= QUOTA_PATIENCE_MS)
        return false;
    f->retry_ms = r->now_ms;
    f->is_throttled = true;
    retry_defer(r, SIDE_REMOTE, f);
    return true;
}

void retry_on_refusal(struct relay *r, enum side to, struct flight *f, enum reason code)
{
    const enum failure_kind kind = mqtt_failure_of_ack(code);
    if (r->has_echoes && to == SIDE_REMOTE && f->msg) { /* a refused message has no echo */
        const struct message_in m = msg_view(f->msg, r->now_ms);
        echo_filter_take(&r->echoes, &m, r->now_ms);
    }
    if (relay_is_isolating(r, to)) /* some brokers disconnect after a refusal */
        isolation_confirm(r, to, NULL);
    f->is_denied = f->holds_topic = kind == FAILURE_QUOTA || mqtt_failure_is_denial(code);
    if (kind != FAILURE_QUOTA || to == SIDE_LOCAL || !quota_await(r, f))
        retry_on_failure(r, to, f, kind, reason_name(code));
}

void retry_on_acceptance(struct relay *r, enum side to, const struct flight *f)
{
    list_each (link, &r->sides[to].refused) {
        struct flight *other = container_of(link, struct flight, link);
        if (suspicion_is_void(&other->suspicion, &f->suspicion)) {
            other->suspicion.count = 0;
            other->retry_ms = r->now_ms;
        }
    }
}

/* ---- retries ---------------------------------------------------------------------------------------- */

/* A flight that has failed and holds its topic stays in the list while it is retried. Returns true if it
 * does. */
static bool flight_retry(struct relay *r, enum side to, struct flight *f)
{
    struct message_in m = msg_view(f->msg, r->now_ms);
    m.retain = m.retain && (!f->source_qos || sync_is_newest(r, to, &m));
    if (msg_is_expired(f->msg, r->now_ms) || !flight_resend(r, to, f, &m)) {
        list_del(&f->link);
        flight_drop(r, to, f, "it has expired");
        return false;
    }
    if (f->retry_ms)
        plain_counter_add(&r->c->counts.retried[side_other(to)], 1);
    if (f->retry_ms && f->holds_topic)
        return true;
    list_del(&f->link);
    return false;
}

enum topic_hold { HOLD_NONE, HOLD_EXCEPT_CANARY, HOLD_ALL };

static enum topic_hold hold_of(const struct flight *f)
{
    if (!f->holds_topic)
        return HOLD_NONE;
    return !f->is_denied && suspicion_is_on_last_chance(&f->suspicion) ? HOLD_EXCEPT_CANARY : HOLD_ALL;
}

/* A throttled flight behind another of its topic must not keep the other topics waiting. */
static void flight_hold(struct relay_side *s, struct flight *f)
{
    s->throttled -= f->is_throttled;
    f->is_throttled = false;
}

void flights_retry(struct relay *r, enum side to)
{
    struct relay_side *s = &r->sides[to];
    if (list_is_empty(&s->refused))
        return;
    uint8_t holds[TOPIC_BUCKETS] = {HOLD_NONE};
    struct flight *canary = NULL;
    list_each_safe (link, &s->refused) {
        struct flight *f = container_of(link, struct flight, link);
        uint8_t *hold = &holds[f->topic_bucket];
        if (!flight_may_write(r, to, true))
            return;
        if (*hold != HOLD_NONE) {
            flight_hold(s, f);
            if (*hold == HOLD_EXCEPT_CANARY && f->state == FLIGHT_REFUSED &&
                !suspicion_is_on_last_chance(&f->suspicion) &&
                (!canary || f->suspicion.count < canary->suspicion.count))
                canary = f;
            continue;
        }
        const bool is_due = f->state == FLIGHT_REFUSED &&
                            (r->now_ms >= f->retry_ms ||
                             suspicion_awaits_verdict(&f->suspicion, r->c->destinations[to].accepted));
        *hold = (uint8_t)(!is_due ? hold_of(f) : flight_retry(r, to, f) ? HOLD_ALL : HOLD_NONE);
    }
    if (canary && !s->inflight && r->now_ms >= r->began_ms + CANARY_WAIT_MS && flight_may_write(r, to, true))
        flight_retry(r, to, canary);
}
