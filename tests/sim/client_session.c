/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/client_i.h"

#include <stdio.h>
#include <stdlib.h>

/* The session as the client sees it. */

/* May its session have ended by itself? */
static bool is_short(const struct sim *s, const struct client *c)
{
    return c->version == 5 && s->expiry_s < 1000;
}

/* The client cannot tell exactly when the broker has begun to count, so it counts on half of the expiry. */
static bool may_have_expired(const struct sim *s, const struct client *c)
{
    return is_short(s, c) && world_now_ms(s->world) - c->gone_ms >= s->expiry_s * 500ull;
}

static void publishes_forget(struct client *c)
{
    memset(c->open, 0, sizeof c->open);
    c->open_n = 0;
}

/* The broker has nothing of it any more: what was promised to it is not owed. */
static void session_reset(struct sim *s, struct client *c)
{
    unsigned me = client_index(s, c);
    memset(c->subs, 0, sizeof c->subs);
    c->sessions++;
    memset(c->rx2, 0, sizeof c->rx2);
    memset(c->last, 0, sizeof c->last);
    c->must_be_present = false;
    judge_session_end(s, c, UNJUDGED_ENDED);
    for (uint32_t i = 1; i < s->messages_n; i++) {
        s->messages[i].got[me] = 0;
        s->messages[i].got_qos2[me] = false;
    }
}

/* Clean Start was asked for: nothing is owed to the session any more, but it may still be there until a
 * CONNACK says it is not. */
static void session_waive(struct sim *s, struct client *c)
{
    unsigned me = client_index(s, c);
    c->must_be_present = false;
    for (unsigned f = 0; f < FILTERS; f++) {
        if (c->subs[f].state != SUB_NONE)
            c->subs[f].state = SUB_ENDING;
    }
    judge_session_end(s, c, UNJUDGED_DISCARDED);
    for (uint32_t i = 1; i < s->messages_n; i++)
        s->messages[i].got_qos2[me] = false;
    publishes_forget(c); /* its own half is discarded as well */
    memset(c->rx2, 0, sizeof c->rx2);
}

void client_publish_send(struct sim *s, struct client *c, struct open_publish *o, bool dup)
{
    struct message *m = &s->messages[o->message];
    char payload[16];
    snprintf(payload, sizeof payload, "%u", o->message);
    wire_publish(&c->pipe->up, c->version, sim_topics[m->topic], payload, m->qos, false, dup, o->id);
}

/* Unacknowledged PUBLISH and PUBREL go out again, in order [MQTT-4.4.0-1]. */
static void resend(struct sim *s, struct client *c)
{
    for (uint32_t i = 0; i < c->open_n; i++) {
        struct open_publish *o = &c->open[i];
        o->sent_ms = world_now_ms(s->world);
        if (o->released)
            wire_ack(&c->pipe->up, PUBREL, o->id);
        else
            client_publish_send(s, c, o, true);
        s->messages[o->message].resent = true;
    }
}

void client_on_connack(struct sim *s, struct client *c, const struct wire_packet *k)
{
    world_trace(s->world, "%s CONNACK code=%u present=%d", c->id, k->code, k->session_present);
    if (k->code)
        return;
    if ((c->version == 5 && !c->client_id[0]) != (k->assigned_id[0] != 0)) /* [MQTT-3.2.2-16] */
        sim_fail(s, "%s is assigned the client id \"%s\"", c->id, k->assigned_id);
    if (k->assigned_id[0])
        memcpy(c->client_id, k->assigned_id, sizeof c->client_id);
    c->online = true;
    c->must_clean = false;
    if (c->is_clean)
        judge_clean_start(s, c, k->session_present);
    if (c->must_be_present && !k->session_present && !may_have_expired(s, c))
        sim_fail(s, "session of %s is lost after its SUBACK", c->id);
    if (!k->session_present) {
        session_reset(s, c);
        publishes_forget(c);
        return;
    }
    /* Requests that were open are open again: their answers will not come. */
    for (unsigned f = 0; f < FILTERS; f++)
        c->subs[f].request = 0;
    resend(s, c);
}

void client_connect(struct sim *s, struct client *c, bool clean)
{
    const uint32_t node = (uint32_t)world_random(s->world, world_nodes(s->world));
    if (c->pipe)
        pipe_free(c->pipe);
    c->pipe = NULL;
    if (!world_is_up(s->world, node))
        return;
    clean |= c->must_clean || may_have_expired(s, c);
    /* Clean Session of 3.1.1 is for both ends of the session. */
    c->persistent = c->returns && !(clean && c->version == 4);
    /* A session that is left behind must end by itself, or its queue would remain. */
    if (c->has_no_id && clean && (!c->returns || is_short(s, c)))
        c->client_id[0] = 0;
    struct wire_connect k = {.version = c->version,
                             .clean = clean,
                             .id = c->client_id,
                             .expiry_s = c->persistent ? s->expiry_s : 0};
    c->moves += node != c->node;
    c->node = node;
    c->pipe = pipe_new(s->world, node, c->client_id);
    c->discard = !c->persistent && world_has_stored(s->world, c->client_id) ? DISCARD_ASKED : DISCARD_NONE;
    c->connect_ms = world_now_ms(s->world);
    c->connect_troubles = sim_troubles(s);
    c->online = false;
    c->is_clean = clean;
    if (clean)
        session_waive(s, c);
    world_trace(s->world, "%s CONNECT v%d clean=%d persistent=%d node=%u", c->id, c->version, clean,
                c->persistent, node);
    wire_connect(&c->pipe->up, &k);
}

void client_gone(struct sim *s, struct client *c)
{
    bool was_online = c->online;
    c->online = false;
    s->totals.excused[UNJUDGED_NO_CONNACK] += !was_online && c->is_clean && c->returns;
    if (was_online)
        c->gone_ms = world_now_ms(s->world);
    if (!c->persistent && was_online) {
        session_reset(s, c);
        publishes_forget(c);
    }
}
