/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/gate.h"
#include "node/core/history/definition.h"
#include "node/core/partition/state.h"
#include "node/core/shard_i.h"
#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

#include <stdio.h>

/* A client's node is cut off until its tunnel ends, while the connection and the leader stay. The client gets
 * each message once, although its last acknowledgements have not reached the leader. */

enum { MESSAGES = 60, WAIT_MS = 15000, CUT_MS = LINK_RESUME_MS + 2500 };

static void history_define(struct stage *s)
{
    static const struct history_definition whole = {
        .name = "whole", .topic = "t", .age_ms_max = UINT32_MAX, .bytes_max = 1 << 20, .qos = 2};
    for (uint32_t i = 0; i < world_nodes(s->world); i++) {
        s->world->nodes[i].settings.histories = &whole;
        s->world->nodes[i].settings.histories_n = 1;
    }
    stage_run(s, 5000);
}

/* Returns a client that is connected to another node than the leader of its session. */
static struct actor *remote_client(struct stage *s)
{
    struct actor *a = actor_new(s, "remote");
    for (uint32_t i = 0; i < world_nodes(s->world) && !a->pipe; i++) {
        struct node *n = s->world->nodes[i].node;
        if (!(partitions_led_here(node_shard(n, 0)->partitions) >> node_partition(n, bytes_str(a->id)) & 1))
            actor_connect(a, i, false);
    }
    return a;
}

static struct actor *other_publisher(const struct actor *sub)
{
    return publisher_at(sub->stage, (sub->node + 1) % world_nodes(sub->stage->world));
}

static bool has_got_some(void *actor)
{
    return ((const struct actor *)actor)->got_n > 0;
}

static bool has_withheld_some(void *actor)
{
    return world_counter(((const struct actor *)actor)->stage->world, "authorization.deny.delivery") > 0;
}

static void cut_when(bool (*is_due)(void *actor), struct actor *sub)
{
    struct stage *s = sub->stage;
    stage_until(s, is_due, sub, WAIT_MS, "the first message");
    for (uint32_t i = 0; i < world_nodes(s->world); i++)
        if (i != sub->node)
            world_cut_link(s->world, sub->node, i);
    stage_run(s, CUT_MS);
    nodes_heal(s);
    if (!sub->pipe || !world_counter(s->world, "partitions.tunnels.reopened"))
        stage_fail(s, "the connection has not got a new tunnel");
}

static void each_message_comes_once(struct stage *s, const char *filter)
{
    struct actor *sub = remote_client(s), *pub = other_publisher(sub);
    uint32_t next = 0;
    actor_subscribe(sub, filter, 1);
    publish_some(pub, &next, FEW, 2);
    cut_when(has_got_some, sub);
    publish_all(pub, "t", &next, 2 * FEW, 2);
    actor_expect_all(sub, next, WAIT_MS);
}

static void a_subscriber_gets_a_new_tunnel(struct stage *s)
{
    each_message_comes_once(s, "t");
}

static void a_live_reader_gets_a_new_tunnel(struct stage *s)
{
    history_define(s);
    each_message_comes_once(s, "$history/all/t");
}

/* Some messages are lost with the tunnel, and others have not left the history yet. */
static void a_reader_of_the_past_gets_a_new_tunnel(struct stage *s)
{
    history_define(s);
    struct actor *sub = remote_client(s), *pub = other_publisher(sub);
    uint32_t next = 0;
    publish_all(pub, "t", &next, MESSAGES, 2);
    actor_subscribe_begin(sub, "$history/all/t", 1);
    cut_when(has_got_some, sub);
    actor_expect_all(sub, next, WAIT_MS);
}

/* A message that is open in the new tunnel is still owed to the client's next connection. */
static void a_reader_keeps_what_is_unacknowledged(struct stage *s)
{
    history_define(s);
    struct actor *sub = remote_client(s), *pub = other_publisher(sub),
                 *witness = subscriber_at(s, sub->node, 1);
    uint32_t next = 0;
    actor_subscribe(sub, "$history/all/t", 1);
    sub->is_deaf = true;
    publish_all(pub, "t", &next, FEW, 2);
    stage_run(s, 500);
    cut_when(has_got_some, witness);
    sub->is_deaf = false;
    actor_connect(sub, sub->node, false);
    actor_expect_all(sub, next, WAIT_MS);
}

/* acl NULL: the node has none. */
static void acl_install(const struct world_node *n, struct acl *acl)
{
    for (uint32_t i = 0; i < n->shards; i++)
        gate_set(node_shard(n->node, i), acl);
    acl_unref(acl);
}

/* Only the client's node denies the filter, and the leader does not hear which messages that has withheld. */
static void a_reader_keeps_what_is_withheld(struct stage *s)
{
    history_define(s);
    struct actor *sub = remote_client(s), *pub = other_publisher(sub);
    struct acl_fault fault;
    uint32_t next = 0;
    actor_subscribe(sub, "$history/all/t", 1);
    struct acl *acl = acl_parse(bytes_str("deny all subscribe t\n"), ACL_ALLOW, &fault);
    if (!acl)
        stage_fail(s, "%s", fault.what);
    acl_install(&s->world->nodes[sub->node], acl);
    publish_some(pub, &next, FEW, 2);
    cut_when(has_withheld_some, sub);
    acl_install(&s->world->nodes[sub->node], NULL);
    actor_expect_all(sub, next, WAIT_MS);
}

static void retained_messages_get_a_new_tunnel(struct stage *s)
{
    struct actor *sub = remote_client(s), *pub = other_publisher(sub);
    pub->retains = true;
    for (uint32_t next = 0; next < MESSAGES;) {
        char topic[16];
        snprintf(topic, sizeof topic, "r/%02u", next);
        publish_all(pub, topic, &next, next + 1, 1);
    }
    stage_run(s, 2000);
    actor_subscribe_begin(sub, "r/#", 1);
    cut_when(has_got_some, sub);
    actor_expect_acked(sub, pub, 2, false, WAIT_MS);
}

static const struct scenario scenarios[] = {
    {"a_subscriber_gets_a_new_tunnel", a_subscriber_gets_a_new_tunnel, 3},
    {"a_live_reader_gets_a_new_tunnel", a_live_reader_gets_a_new_tunnel, 3},
    {"a_reader_of_the_past_gets_a_new_tunnel", a_reader_of_the_past_gets_a_new_tunnel, 3},
    {"a_reader_keeps_what_is_unacknowledged", a_reader_keeps_what_is_unacknowledged, 3},
    {"a_reader_keeps_what_is_withheld", a_reader_keeps_what_is_withheld, 3},
    {"retained_messages_get_a_new_tunnel", retained_messages_get_a_new_tunnel, 3},
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, sizeof scenarios / sizeof scenarios[0], argc, argv);
}
