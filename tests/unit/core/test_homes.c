/* SPDX-License-Identifier: Apache-2.0 */

/* How a node of a cluster spreads client ids over its shards. */

#include "tests/unit/core/broker.h"

#include "node/core/shard_i.h"

#include <stdio.h>

enum { PARTITIONS = 16, IDS_PER_SHARD = 1000, ID_BYTES = 32 };

/* Homes follow from the configuration alone. */
static struct node *node_of(uint32_t shards)
{
    static struct node n;
    assert_true(sodium_init() >= 0);
    n.conf = (struct node_conf){.shards = shards,
                                .partitions = {.count = PARTITIONS, .key = partition_key_of_name("test")}};
    return &n;
}

static struct bytes id_of(char out[ID_BYTES], uint32_t number)
{
    snprintf(out, ID_BYTES, "device-%u", number);
    return bytes_str(out);
}

static void each_shard_gets_an_equal_share(void **state)
{
    char text[ID_BYTES];
    (void)state;
    for (uint32_t shards = 1; shards <= NODE_SHARDS_MAX; shards += shards < 20 ? 1 : 22) {
        const struct node *n = node_of(shards);
        uint32_t counts[NODE_SHARDS_MAX] = {0};
        for (uint32_t i = 0; i < shards * IDS_PER_SHARD; i++) {
            const struct bytes id = id_of(text, i);
            counts[node_home(n, id)]++;
            assert_true(node_has_homes_at(n, node_partition(n, id), node_home(n, id)));
        }
        for (uint32_t i = 0; i < shards; i++)
            assert_in_range(counts[i], IDS_PER_SHARD * 88 / 100, IDS_PER_SHARD * 112 / 100);
    }
}

static void ids_stay_with_their_partition_if_the_shards_divide_the_partitions(void **state)
{
    char text[ID_BYTES];
    (void)state;
    for (uint32_t shards = 1; shards <= PARTITIONS; shards *= 2) {
        const struct node *n = node_of(shards);
        for (uint32_t i = 0; i < IDS_PER_SHARD; i++) {
            const struct bytes id = id_of(text, i);
            assert_int_equal(node_home(n, id), node_partition_shard(n, id));
        }
    }
}

/* A stored QoS 2 message names the shard that it was on its way to. */
static void the_homes_of_the_last_run_are_known(void **state)
{
    char text[ID_BYTES];
    (void)state;
    for (uint32_t i = 0; i < IDS_PER_SHARD; i++) {
        const struct bytes id = id_of(text, i);
        const uint32_t before = node_home(node_of(12), id);
        struct node *n = node_of(5);
        n->conf.shards_before = 12;
        assert_int_equal(node_home_before(n, id), before);
        n->conf.had_homes_by_partition = true;
        assert_int_equal(node_home_before(n, id), node_partition(n, id) % 12);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_shard_gets_an_equal_share),
        cmocka_unit_test(ids_stay_with_their_partition_if_the_shards_divide_the_partitions),
        cmocka_unit_test(the_homes_of_the_last_run_are_known),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
