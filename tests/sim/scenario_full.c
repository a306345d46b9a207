/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/session/session.h"
#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

#include <stdio.h>

/* A session moves, and a disk is full. */

enum { OLD, NEW, THIRD }; /* nodes, in the order in which the client comes to them */

/* The client comes back to its old place, which has caught messages, cannot reach the new home, and cannot
 * store. It is refused, so nothing was in flight to it. */
static void nothing_is_sent_to_a_refused_client(struct stage *s)
{
    struct actor *sub = subscriber_at(s, OLD, 2), *pub = publisher_at(s, THIRD);
    uint32_t next = 0;
    stage_run(s, 500);
    world_cut_link(s->world, NEW, THIRD);
    stage_run(s, 2000);
    actor_connect(sub, NEW, false);
    stage_run(s, 500);
    actor_drop(sub);
    world_cut_link(s->world, OLD, NEW);
    publish_some(pub, &next, FEW, 2);
    stage_run(s, 500);
    world_disk_full(s->world, OLD, true);
    publish_some(pub, &next, 1, 2);
    stage_run(s, 500);
    actor_connect_begin(sub, OLD, false);
    stage_run(s, 3000);
    if (sub->is_online)
        stage_fail(s, "the client was not refused");
    world_disk_full(s->world, OLD, false);
    actor_connect(sub, NEW, false);
    nodes_heal(s);
    actor_expect_acked(sub, pub, 2, false, 15000);
}

/* One whose session is with the worker that will have the other client's. */
static struct actor *publisher_beside(struct stage *s, const struct actor *other, uint32_t node)
{
    const struct node *n = s->world->nodes[node].node;
    struct actor *pub = actor_new(s, "pub");
    for (unsigned i = 0; node_home(n, bytes_str(pub->id)) != node_home(n, bytes_str(other->id)); i++)
        snprintf(pub->id, sizeof pub->id, "pub%u", i);
    actor_connect(pub, node, false);
    return pub;
}

/* A message waits at the new home for the rest of the session. The disk is full for a while, from when the
 * message comes or a little later. The publisher sends again what is refused. */
static void held_aside_at_a_full_disk(struct stage *s, uint32_t later_ms)
{
    struct actor *sub = subscriber_at(s, OLD, 2), *pub = publisher_beside(s, sub, NEW),
                 *other = actor_new(s, "other");
    actor_connect(other, OLD, false);
    actor_subscribe(other, "t", 2);
    stage_run(s, 500);
    s->world->slow_ms[THIRD][OLD] = 1200; /* END waits for its mark */
    actor_connect(sub, NEW, false);
    stage_run(s, 100);
    if (world_chance(s->world, 50)) /* it does not come through the old home in time */
        s->world->slow_ms[OLD][NEW] = 1200;
    actor_publish(pub, "t", 0, 2);
    stage_run(s, later_ms);
    world_disk_full(s->world, NEW, true);
    stage_run(s, later_ms ? 3000 : 200);
    world_disk_full(s->world, NEW, false);
    stage_run(s, 3000);
    if (pub->refused_n)
        actor_publish(pub, "t", 0, 2);
    stage_run(s, 3000);
    actor_expect_all(sub, 1, 0);
    actor_expect_all(other, 1, 0);
}

static void refused_while_held_aside_comes_once(struct stage *s)
{
    held_aside_at_a_full_disk(s, 0);
}

static void stored_while_held_aside_comes_once(struct stage *s)
{
    held_aside_at_a_full_disk(s, 200);
}

/* The older session is on its way to the newer one's node, which cannot store it, for longer than its expiry.
 * Then the client comes back, and brings the newer one. */
static void an_older_session_brings_no_expiry(struct stage *s)
{
    struct actor *sub = looked_after_by(s, THIRD);
    sub->expiry_s = 6;
    actor_connect(sub, OLD, false);
    actor_subscribe(sub, "t", 1);
    stage_run(s, 500);
    world_down(s->world, OLD);
    actor_connect(sub, NEW, false);
    actor_subscribe(sub, "t", 1);
    world_disk_full(s->world, NEW, true);
    world_up(s->world, OLD, WORLD_SAME_ADDRESS);
    stage_run(s, 6500 + world_random(s->world, 2000));
    world_disk_full(s->world, NEW, false);
    actor_connect(sub, OLD, false);
    if (!sub->session_present)
        stage_fail(s, "the session has expired while its client was connected");
}

/* The address sends on what the client has had already, and the new home cannot store that. */
static void a_full_disk_holds_no_session_back(struct stage *s)
{
    struct actor *sub = subscriber_at(s, OLD, 2), *pub = publisher_at(s, THIRD);
    uint32_t next = 0;
    stage_run(s, 500);
    world_cut_link(s->world, OLD, THIRD);
    stage_run(s, 2000);
    actor_connect(sub, NEW, false);
    publish_some(pub, &next, FEW, 2);
    stage_run(s, 500);
    world_disk_full(s->world, NEW, true);
    world_heal(s->world);
    stage_whole(s);
    stage_run(s, 1000);
    actor_connect(sub, world_chance(s->world, 50) ? OLD : THIRD, false);
    if (!sub->session_present)
        stage_fail(s, "a new session, while the old one is there");
    publish_some(pub, &next, FEW, 2);
    stage_run(s, 3000);
    world_disk_full(s->world, NEW, false);
    actor_expect_acked(sub, pub, 2, false, 15000);
}

static bool begins_to_arrive(void *actor)
{
    const struct actor *a = actor;
    return world_session(a->stage->world, NEW, a->id);
}

/* The disk has room again while the session arrives. Its first piece is not stored, the message is. */
static void stored_behind_a_failed_commit_comes_once(struct stage *s)
{
    struct actor *sub = subscriber_at(s, OLD, 2), *pub = publisher_beside(s, sub, NEW),
                 *other = actor_new(s, "other");
    uint32_t next = 0;
    actor_connect(other, THIRD, false);
    actor_subscribe(other, "t", 2);
    world_disk_full(s->world, NEW, true);
    publish_some(pub, &next, 1, 2);
    stage_run(s, 1000);
    s->world->bytes_per_s[OLD][NEW] = 300; /* messages come between two pieces */
    actor_connect_begin(sub, NEW, false);
    stage_until(s, begins_to_arrive, sub, 2000, "the first piece");
    world_disk_full(s->world, NEW, false);
    publish_every(20, pub, &next, 2, 200);
    s->world->bytes_per_s[OLD][NEW] = 0;
    stage_run(s, 3000);
    for (uint32_t i = 0; i < next; i++)
        if (!pub->acked[i])
            actor_publish(pub, "t", i, 2);
    stage_run(s, 1000);
    actor_expect_acked(other, pub, 2, false, 5000);
    actor_expect_acked(sub, pub, 2, false, 5000);
}

static const struct scenario scenarios[] = {
    {"nothing_is_sent_to_a_refused_client", nothing_is_sent_to_a_refused_client},
    {"refused_while_held_aside_comes_once", refused_while_held_aside_comes_once},
    {"stored_while_held_aside_comes_once", stored_while_held_aside_comes_once},
    {"an_older_session_brings_no_expiry", an_older_session_brings_no_expiry},
    {"a_full_disk_holds_no_session_back", a_full_disk_holds_no_session_back},
    {"stored_behind_a_failed_commit_comes_once", stored_behind_a_failed_commit_comes_once},
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, sizeof scenarios / sizeof scenarios[0], argc, argv);
}
