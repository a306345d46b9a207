/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/base/check.h"
#include "tests/sim/client_i.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* The judge. A fault of the cluster excuses only what docs/operations/guarantees.md names for a cluster
 * without local sessions: a subscription that a node has not heard of, a clean start whose leader does not
 * answer in time, and messages that a clean subscriber misses when a node dies. All that passes because of a
 * clean start is counted. */

enum {
    REST_MS = 90000,
    CONNACK_MS = 11500, /* cluster.claim_timeout, the edge's wait for a leader, and its wait for a commit */
    PUBACK_MS = 8000,   /* cluster.forward_timeout, and a commit */
};

bool owed_to(const struct sub *sub)
{
    return sub->state == SUB_ACTIVE && sub->qos && sub->is_known;
}

/* A node that runs answers in time, whatever has become of the others. A persistent publisher may have to
 * wait for a leader, and any publisher for a disk. */
static void judge_answers(struct sim *s, const struct client *c)
{
    uint64_t now = world_now_ms(s->world), runs_ms = world_linked_since(s->world, c->node, c->node);
    if (!c->pipe || !c->pipe->is_open)
        return;
    if (!c->online && now > CONNACK_MS + (c->connect_ms > runs_ms ? c->connect_ms : runs_ms))
        sim_fail(s, "%s has no CONNACK of node %u after %u ms", c->id, c->node, CONNACK_MS);
    if (!c->online || s->faulty || (c->persistent && c->connect_troubles != sim_troubles(s)) ||
        (c->persistent && sim_troubles(s) == UINT64_MAX))
        return;
    for (uint32_t i = 0; i < c->open_n; i++) {
        const struct open_publish *o = &c->open[i];
        if (now > PUBACK_MS + (o->sent_ms > runs_ms ? o->sent_ms : runs_ms))
            sim_fail(s, "%s has no answer of node %u to message %u after %u ms", c->id, c->node, o->message,
                     PUBACK_MS);
    }
}

void judge_turn(struct sim *s)
{
    for (struct client *c = s->clients; c < s->clients + CLIENTS; c++) {
        judge_answers(s, c);
        for (unsigned f = 0; f < FILTERS && world_is_whole(s->world); f++)
            c->subs[f].is_known |= c->subs[f].state == SUB_ACTIVE;
    }
}

/* The edge has waited for the leader as long as it does, and a fault explains that. */
static bool is_leader_late(const struct sim *s, const struct client *c)
{
    return world_now_ms(s->world) >= c->connect_ms + WORLD_CLAIM_MS &&
           (c->connect_troubles == UINT64_MAX || c->connect_troubles != sim_troubles(s) ||
            world_has_cut(s->world, c->node));
}

void judge_note_discards(struct sim *s)
{
    for (struct client *c = s->clients; c < s->clients + CLIENTS; c++)
        if (c->discard == DISCARD_ASKED && !world_has_stored(s->world, c->client_id))
            c->discard = DISCARD_COMMITTED;
}

void judge_clean_start(struct sim *s, struct client *c, bool is_present)
{
    s->totals.clean_starts++;
    if (is_present) /* [MQTT-3.2.2-2] */
        sim_fail(s, "%s has found a session after its clean start", c->id);
    c->must_clean =
        !c->persistent && c->discard != DISCARD_COMMITTED && world_has_stored(s->world, c->client_id);
    if (c->must_clean && is_leader_late(s, c))
        s->totals.excused[EXCUSED_STORED_SESSION]++;
    else if (c->must_clean)
        sim_fail(s, "the stored session of %s has outlived its clean start", c->id);
}

void judge_session_end(struct sim *s, const struct client *c, enum excuse why)
{
    const unsigned me = client_index(s, c);
    for (struct message *m = s->messages + 1; m < s->messages + s->messages_n; m++) {
        if (m->acked && m->wanted[me])
            ++*(m->got[me] ? &s->totals.judged : &s->totals.excused[why]);
        m->wanted[me] = false;
    }
}

void judge_double(struct sim *s, struct client *c, uint32_t number)
{
    const struct message *m = &s->messages[number];
    if (!m->got_qos2[client_index(s, c)])
        return;
    /* A clean session gets a QoS 2 message before the store has it. When the store refuses, the publisher
     * sends it again. */
    if (!c->persistent && s->faulty && m->resent)
        s->totals.excused[EXCUSED_DOUBLE]++;
    else
        sim_fail(s, "%s got message %u twice with QoS 2", c->id, number);
}

void judge_order(struct sim *s, struct client *c, uint32_t number, unsigned qos)
{
    const struct message *m = &s->messages[number];
    uint32_t *last = &c->last[m->publisher][m->topic][m->qos][qos];
    bool is_late = number < *last && s->messages[*last].stint == m->stint;
    /* A message from before the subscription may come as a repetition that a new leader has caused. */
    if (is_late && m->is_asked[client_index(s, c)] && !m->got[client_index(s, c)] && !m->resent && !s->faulty)
        sim_fail(s, "%s got message %u after %u", c->id, number, *last);
    *last = number > *last ? number : *last;
}

void judge_owed(struct sim *s)
{
    for (uint32_t n = 1; n < s->messages_n; n++) {
        const struct message *m = &s->messages[n];
        for (unsigned i = 0; m->acked && i < CLIENTS; i++) {
            if (!m->wanted[i])
                continue;
            if (m->got[i])
                s->totals.judged++;
            else if (!s->clients[i].persistent && m->sent_ms <= world_death_ms(s->world))
                s->totals.excused[EXCUSED_DEATH]++;
            else
                sim_fail(s, "%s never got message %u, which was acknowledged", s->clients[i].id, n);
        }
    }
}

void judge_rest(struct sim *s)
{
    const char *left;
    if (s->verdict[0])
        return;
    for (uint64_t end = world_now_ms(s->world) + REST_MS; (left = world_left_over(s->world));) {
        if (world_now_ms(s->world) >= end) {
            sim_fail(s, "%s", left);
            return;
        }
        sim_step(s);
    }
}

void sim_totals_add(struct sim_totals *sum, const struct sim *s)
{
    sum->acked += s->totals.acked;
    sum->judged += s->totals.judged;
    sum->clean_starts += s->totals.clean_starts;
    for (unsigned why = 0; why < EXCUSES; why++)
        sum->excused[why] += s->totals.excused[why];
}

void sim_totals_print(const struct sim_totals *t)
{
    static const char *const texts[EXCUSES] = {
        [EXCUSED_STORED_SESSION] =
            "excused: clean starts that left the stored session, as its leader did not answer in time",
        [EXCUSED_DEATH] =
            "excused: messages that a clean subscriber missed when a node died or counted as dead",
        [EXCUSED_DOUBLE] = "excused: QoS 2 messages that a clean subscriber got again after a failed commit",
        [UNJUDGED_NO_CONNACK] = "not judged: whether a clean start without a CONNACK has deleted the session",
        [UNJUDGED_DISCARDED] =
            "not judged: deliveries that were due when their client asked for a clean start",
        [UNJUDGED_ENDED] = "not judged: deliveries that were due when their session ended or expired",
    };
    printf("%" PRIu64 " messages acknowledged; %" PRIu64 " deliveries and %" PRIu64 " clean starts judged\n",
           t->acked, t->judged, t->clean_starts);
    for (unsigned why = 0; why < EXCUSES; why++)
        printf("%6" PRIu64 " %s\n", t->excused[why], texts[why]);
}
