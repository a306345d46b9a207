/* SPDX-License-Identifier: Apache-2.0 */
/* The rate at which a drained node sends its clients away. */
#include "node/core/roam/drain.h"
#include "node/mesh/mesh_i.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <cmocka.h>

enum { HOMES = 16, RATE = 100, STEP_MS = 100, CLIENTS = 1000 };

/* Answers the steps as shards with so many clients do. Returns the number of clients that were sent away. */
static uint32_t steps_answer(struct mesh *m, uint32_t *clients)
{
    uint32_t moved = 0;
    for (uint32_t shard = 0; shard < m->shards_n; shard++) {
        struct mailbag *bag = mesh_outbox_take(m, shard);
        assert_int_equal(bag->n, 1);
        struct drain_step *d = bag->items[0].arg;
        const uint32_t n = d->clients < clients[shard] ? d->clients : clients[shard];
        moved += n;
        d->left = clients[shard] -= n;
        d->done(m, d);
        free(bag);
    }
    return moved;
}

static uint32_t step_run(struct mesh *m, uint32_t *clients)
{
    m->now_ms += STEP_MS;
    drain_tick(m);
    return steps_answer(m, clients);
}

/* In a cluster, only the first 16 shards are the home of a client id. */
static void shards_without_clients_take_no_share_of_the_rate(void **state)
{
    static struct mesh m;
    static struct peers view;
    static struct peer target = {.wire = (void *)&target};
    struct members_conf conf;
    uint32_t clients[NODE_SHARDS_MAX] = {0};
    (void)state;
    members_conf_default(&conf);
    m.members = members_new(&conf, &(struct member_self){0}, 1, 0, NULL); /* has the id of the target */
    m.view = &view;
    m.peers[0] = &target;
    m.shards_n = NODE_SHARDS_MAX;
    for (uint32_t shard = 0; shard < HOMES; shard++)
        clients[shard] = CLIENTS;
    m.drain_per_s = RATE;
    step_run(&m, clients); /* tells which shards have clients */
    for (uint32_t i = 0; i < 2 * NODE_SHARDS_MAX; i++)
        assert_int_equal(step_run(&m, clients), RATE * STEP_MS / 1000);

    clients[HOMES] = 1; /* one whose CONNECT was on its way */
    for (uint32_t i = 0; i <= NODE_SHARDS_MAX; i++)
        step_run(&m, clients);
    assert_int_equal(clients[HOMES], 0);
    members_free(m.members);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(shards_without_clients_take_no_share_of_the_rate)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
