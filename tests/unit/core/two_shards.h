/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TEST_CORE_TWO_SHARDS_H
#define COVEY_TEST_CORE_TWO_SHARDS_H

/* A test broker with two shards, whose mail travels when a test says so. */

#include "tests/unit/core/broker.h"

static inline struct broker *broker_with_two_shards(void)
{
    struct broker *b = broker_new();
    b->conf.shards = 2;
    node_free(b->node);
    broker_boot(b);
    return b;
}

/* Delivers the mail that shard 0 has sent, and then that of shard 1. */
static inline void carry(struct broker *b)
{
    for (uint32_t from = 0; from < 2; from++) {
        for (uint32_t to = 0; to < 2; to++) {
            struct mailbag *bag = shard_outbox_take(node_shard(b->node, from), to);
            if (bag)
                shard_on_mail(node_shard(b->node, to), bag);
        }
    }
}

/* Whoever connects next lives there. */
static inline void at_shard(struct broker *b, uint32_t number)
{
    b->sh = node_shard(b->node, number);
    broker_clock_set(b);
}

#endif
