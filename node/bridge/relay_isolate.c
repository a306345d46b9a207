/* SPDX-License-Identifier: Apache-2.0 */
#include "node/bridge/flight.h"

#include "node/retry/mqtt_failure.h"
#include "proto/base/check.h"

/* Finds the message at which a broker ends the connection or stays silent (decision 76).
 *
 * If two connections in a row end with the same oldest unacknowledged message, the side is *isolating*: it
 * gets one message at a time, until as many are finished as were unacknowledged. A connection that ends then
 * counts as a failure of that one message. The message stays first in line until suspicion.h says that it is
 * on its last chance, so a line that merely breaks changes no order. */

/* ---- suspects --------------------------------------------------------------------------------------- */

static uint64_t key_of(const struct relay *r, const struct flight *f)
{
    const struct message_in m = msg_view(f->msg, r->now_ms);
    return suspect_key(&m);
}

static void suspect_save(struct relay *r, enum side to, const struct flight *f)
{
    suspects_put(&r->c->destinations[to].suspects,
                 &(struct suspect){key_of(r, f), f->suspicion, f->is_denied});
}

const struct suspect *isolation_find(const struct relay *r, enum side to, const struct message_in *m)
{
    const struct suspects *all = &r->c->destinations[to].suspects;
    return all->n ? suspects_find(all, suspect_key(m)) : NULL;
}

bool isolation_rejects(const struct relay *r, enum side to, const struct message_in *m)
{
    const struct suspect *known = isolation_find(r, to, m);
    return known && suspicion_is_on_last_chance(&known->suspicion);
}

/* The backoff begins anew: a suspect that is due at the start of each connection would let nothing pass. */
bool isolation_resume(struct relay *r, enum side to, struct flight *f, const struct suspect *known)
{
    f->suspicion = known->suspicion;
    f->is_denied = known->is_denied;
    f->is_suspect = true;
    r->sides[to].suspects++;
    if (!suspicion_is_on_last_chance(&f->suspicion))
        return false;
    f->holds_topic = true;
    f->retry_ms = r->now_ms + retry_backoff_ms(f->suspicion.count);
    return true;
}

void isolation_on_acceptance(struct relay *r, enum side to, const struct flight *f)
{
    struct relay_destination *d = &r->c->destinations[to];
    d->isolated_left -= d->isolated_left > 0;
    r->sides[to].suspects -= f->is_suspect;
    if (f->is_suspect)
        suspects_del(&d->suspects, key_of(r, f));
}

/* The entry of a retained message stays, or else each replay would end the connection again. */
void isolation_on_drop(struct relay *r, enum side to, const struct flight *f)
{
    isolation_on_acceptance(r, to, f);
    if (f->is_suspect && msg_view(f->msg, r->now_ms).retain)
        suspect_save(r, to, f);
}

void isolation_confirm(struct relay *r, enum side to, const struct message_in *unconfirmed)
{
    struct relay_side *s = &r->sides[to];
    mqtt_client_ping(s->client, r->now_ms);
    s->confirm_ping = s->client->pings;
    s->unconfirmed_key = unconfirmed && unconfirmed->retain ? suspect_key(unconfirmed) : 0;
}

/* ---- the end of a connection ------------------------------------------------------------------------ */

/* Returns the oldest flight that waits for PUBACK or PUBREC, or NULL, and counts all of them. */
static struct flight *oldest_sent(const struct relay_side *s, uint32_t *n)
{
    struct flight *oldest = NULL;
    *n = 0;
    for (uint32_t id = 1; id <= UINT16_MAX; id++) {
        struct flight *f = s->flights[id];
        if (!f || f->state != FLIGHT_SENT)
            continue;
        ++*n;
        oldest = !oldest || f->number < oldest->number ? f : oldest;
    }
    return oldest;
}

/* A retained message with QoS 0 has no flight, but comes again with each replay. */
static void unconfirmed_blame(struct relay *r, enum side to, enum failure_kind kind)
{
    struct relay_destination *d = &r->c->destinations[to];
    const struct suspect *known = suspects_find(&d->suspects, r->sides[to].unconfirmed_key);
    struct suspect one = known ? *known : (struct suspect){.key = r->sides[to].unconfirmed_key};
    suspicion_add(&one.suspicion, kind, d->accepted, d->accepted);
    suspects_put(&d->suspects, &one);
    d->blames++;
    if (suspicion_is_on_last_chance(&one.suspicion))
        relay_report(r, to, RELAY_DROPPED, bytes_str("(retained, QoS 0)"), r->sides[to].client->error);
}

static void culprit_blame(struct relay *r, enum side to, enum failure_kind kind)
{
    struct relay_side *s = &r->sides[to];
    struct relay_destination *d = &r->c->destinations[to];
    uint32_t n;
    struct flight *f = oldest_sent(s, &n);
    const uint16_t id = f ? f->id : 0;
    if (f && n == 1 && f->is_alone && f->msg) {
        const struct bytes topic = msg_topic(f->msg);
        char why[CONNECTOR_ERROR_MAX];
        memcpy(why, s->client->error, sizeof why);
        option_fail(s->client->error, "%.100s, after a message for %.*s", why,
                    (int)(topic.n < 70 ? topic.n : 70), (const char *)topic.p);
        d->blames++;
        list_del(&f->link);
        f->is_denied = mqtt_failure_is_denial(s->client->end_code);
        retry_on_failure(r, to, f, kind, why);
    } else if (f && id == d->oldest_id) {
        d->isolated_left = n;
    } else if (s->client->pongs < s->confirm_ping && s->unconfirmed_key) {
        unconfirmed_blame(r, to, kind);
    }
    d->oldest_id = id;
    d->replay_ends += r->phase == (to == SIDE_REMOTE ? SYNC_LOCAL : SYNC_REMOTE);
}

void isolation_on_end(struct relay *r, enum side failed)
{
    const struct relay_side *s = &r->sides[failed];
    const enum reason code = s->is_overdue ? RC_UNSPECIFIED_ERROR : s->client->end_code;
    enum failure_kind kind;
    if (s->acks_awaited || !(s->is_overdue || s->client->has_ended) ||
        !mqtt_failure_of_disconnect(code, &kind))
        return;
    if (failed == SIDE_REMOTE && (s->is_overdue || kind == FAILURE_QUOTA))
        throttle_on_overrun(&r->c->destinations[failed].throttle, r->now_ms);
    if (kind != FAILURE_QUOTA)
        culprit_blame(r, failed, kind);
    topic_bars_put(&r->c->destinations[failed].bars, s->bar);
}

bool isolation_advances(const struct relay_context *c, uint64_t finished)
{
    const struct relay_destination *local = &c->destinations[SIDE_LOCAL],
                                   *remote = &c->destinations[SIDE_REMOTE];
    const uint32_t blames = local->blames + remote->blames;
    const bool has_suspects =
        local->suspects.n || remote->suspects.n || local->isolated_left || remote->isolated_left;
    const bool has_moved = local->finished + remote->finished != finished;
    return (blames && blames <= POISON_SERVER_ERRORS) || (has_suspects && has_moved);
}

void isolation_save(struct relay *r, enum side to)
{
    list_each (link, &r->sides[to].refused) {
        const struct flight *f = container_of(link, struct flight, link);
        if (f->suspicion.count && f->suspicion.kind != FAILURE_QUOTA)
            suspect_save(r, to, f);
    }
}
