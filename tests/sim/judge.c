/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/base/check.h"
#include "tests/sim/client_i.h"

#include <stdio.h>
#include <stdlib.h>

/* The judge. A fault of the cluster excuses only the two exceptions of docs/operations/guarantees.md that
 * hold without local sessions: a subscription that a node has not heard of, and a clean start that reaches no
 * leader. */

enum {
    REST_MS = 90000,
    CONNACK_MS = 11500, /* cluster.claim_timeout, the edge's wait for a leader, and its wait for a commit */
    PUBACK_MS = 8000,   /* cluster.forward_timeout, and a commit */
};

bool owed_to(const struct client *r, const struct sub *sub)
{
    return r->persistent && sub->state == SUB_ACTIVE && sub->qos && sub->is_known;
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

void judge_clean_start(struct sim *s, struct client *c)
{
    c->must_clean = world_has_stored(s->world, c->client_id);
    if (c->must_clean && c->connect_troubles != UINT64_MAX && c->connect_troubles == sim_troubles(s) &&
        !world_has_cut(s->world, c->node))
        sim_fail(s, "the stored session of %s has outlived its clean start", c->id);
}

void judge_double(struct sim *s, struct client *c, uint32_t number)
{
    const struct message *m = &s->messages[number];
    /* A clean session gets a QoS 2 message before the store has it; when the store refuses, it comes again.
     */
    if (m->got_qos2[client_index(s, c)] && (c->persistent || !s->faulty))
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
