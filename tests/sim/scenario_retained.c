/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/retain/retained_meta.h"
#include "storage/walk.h"
#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

#include <stdio.h>

/* A retained message that is acknowledged outlives any one disk. Its topic is "r", and its payload a number.
 */

enum { NODES = 3, HANG_MS = 900 };

static void retain(struct actor *a, uint32_t number, unsigned qos)
{
    char payload[16];
    snprintf(payload, sizeof payload, "%u", number);
    a->number_of[number + 1] = number;
    if (a->pipe)
        wire_publish(&a->pipe->up, 5, "r", payload, qos, true, false, (uint16_t)(number + 1));
}

static void answer_await(struct actor *a)
{
    const uint32_t before = a->acked_n + a->refused_n;
    const uint64_t end_ms = world_now_ms(a->stage->world) + 20000;
    while (a->acked_n + a->refused_n == before && world_now_ms(a->stage->world) < end_ms)
        stage_turn(a->stage);
}

static void acknowledgement_await(struct actor *a, uint32_t number)
{
    answer_await(a);
    if (!a->acked[number])
        stage_fail(a->stage, "%u is not acknowledged", number);
}

static void expect_stored(struct stage *s, uint32_t node, uint32_t number)
{
    struct store_reader *reader;
    struct message_in m;
    struct bytes record;
    uint64_t origin;
    char payload[16];
    snprintf(payload, sizeof payload, "%u", number);
    CHECK(store_look_begin(&reader, s->world->nodes[node].store) == OK);
    if (store_get(reader, STORE_RETAINED, bytes_str("r"), &record) != OK ||
        !msg_record_view(record, 0, &m, &origin) || !bytes_eq(m.payload, bytes_str(payload)))
        stage_fail(s, "node %u lacks the retained message %u", node, number);
    store_look_end(reader);
}

/* All nodes lose what they have not committed, and one loses its disk. */
static void outage(struct stage *s, struct actor *pub, uint32_t wiped)
{
    for (uint32_t i = 0; i < NODES; i++)
        world_down(s->world, i);
    actor_drop(pub);
    world_wipe(s->world, wiped);
    for (uint32_t i = 0; i < NODES; i++)
        world_up(s->world, i, WORLD_SAME_ADDRESS);
    stage_run(s, 8000);
}

/* Each node in turn has the only quick disk, and loses it right after the acknowledgement. */
static void the_quick_disk_is_lost(struct stage *s, struct actor *pub, unsigned qos)
{
    for (uint32_t quick = 0; quick < NODES; quick++) {
        actor_connect(pub, 0, pub->is_local);
        stage_run(s, 500);
        world_disk_hang(s->world, (quick + 1) % NODES, HANG_MS);
        world_disk_hang(s->world, (quick + 2) % NODES, HANG_MS);
        retain(pub, quick, qos);
        acknowledgement_await(pub, quick);
        outage(s, pub, quick);
        for (uint32_t i = 0; i < NODES; i++)
            expect_stored(s, i, quick);
    }
}

static void retained_by_a_clean_publisher(struct stage *s)
{
    the_quick_disk_is_lost(s, actor_new_local(s, "pub"), 1 + (unsigned)world_random(s->world, 2));
}

static void retained_by_a_persistent_publisher(struct stage *s)
{
    the_quick_disk_is_lost(s, actor_new(s, "pub"), 1);
}

/* The partition has the packet id and no node has the message, so the repeated PUBLISH is only acknowledged.
 */
static void retained_with_qos_2_and_repeated(struct stage *s)
{
    struct actor *pub = publisher_at(s, 0);
    for (uint32_t i = 0; i < NODES; i++)
        world_disk_hang(s->world, i, HANG_MS);
    retain(pub, 0, 2);
    stage_run(s, HANG_MS - 100);
    outage(s, pub, 0);
    actor_connect(pub, 1, false);
    retain(pub, 0, 2);
    acknowledgement_await(pub, 0);
    stage_run(s, 2000);
    for (uint32_t i = 0; i < NODES; i++)
        expect_stored(s, i, 0);
    const uint64_t rows = world_rows(s->world, STORE_META);
    retain(pub, 1, 2);
    stage_run(s, 3000);
    if (!pub->acked[1] || world_rows(s->world, STORE_META) != rows)
        stage_fail(s, "the partition keeps a row of the retained message");
}

static void retained_without_a_second_disk(struct stage *s)
{
    struct actor *pub = actor_new_local(s, "pub");
    actor_connect(pub, 0, true);
    world_disk_full(s->world, 1, true);
    retain(pub, 0, 1);
    acknowledgement_await(pub, 0);
    expect_stored(s, 2, 0);
    world_disk_full(s->world, 2, true);
    retain(pub, 1, 1);
    answer_await(pub);
    if (pub->refused_n != 1)
        stage_fail(s, "a message is not refused, though no other node can store it");
    retain(pub, 2, 1);
    world_down(s->world, 1);
    world_down(s->world, 2);
    acknowledgement_await(pub, 2);
}

static void retained_by_a_node_that_stays_away(struct stage *s)
{
    struct actor *pub = actor_new_local(s, "pub");
    actor_connect(pub, 0, true);
    stage_run(s, 3000);
    world_cut_link(s->world, 0, 2);
    retain(pub, 0, 1);
    acknowledgement_await(pub, 0);
    world_down(s->world, 0);
    stage_run(s, 40000);
    expect_stored(s, 2, 0);
}

/* Two edges give the same stamp within a millisecond, and one node may lead the sessions of both clients. */
static void retained_at_once_at_all_nodes(struct stage *s)
{
    enum { PUBLISHERS = 9, TOPICS = 100 };
    struct actor *pubs[PUBLISHERS];
    char text[16];
    for (uint32_t i = 0; i < PUBLISHERS; i++) {
        snprintf(text, sizeof text, "pub%u", i);
        actor_connect(pubs[i] = actor_new(s, text), i % NODES, true);
    }
    for (uint32_t topic = 0; topic < TOPICS; topic++) {
        snprintf(text, sizeof text, "r/%u", topic);
        for (uint32_t i = 0; i < NODES; i++) {
            struct actor *pub = pubs[i + NODES * world_random(s->world, PUBLISHERS / NODES)];
            actor_retain(pub, text, pub->id);
        }
        stage_run(s, 50);
    }
    stage_run(s, 5000);
    const char *differs = world_disagreement(s->world);
    if (differs)
        stage_fail(s, "%s", differs);
}

static const struct scenario scenarios[] = {
    {"retained_by_a_clean_publisher", retained_by_a_clean_publisher, NODES},
    {"retained_by_a_persistent_publisher", retained_by_a_persistent_publisher, NODES},
    {"retained_with_qos_2_and_repeated", retained_with_qos_2_and_repeated, NODES},
    {"retained_without_a_second_disk", retained_without_a_second_disk, NODES},
    {"retained_by_a_node_that_stays_away", retained_by_a_node_that_stays_away, NODES},
    {"retained_at_once_at_all_nodes", retained_at_once_at_all_nodes, NODES},
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, sizeof scenarios / sizeof scenarios[0], argc, argv);
}
