/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/route_ack.h"

#include "node/core/retain/retained_defer.h"
#include "node/core/retain/shard_turns.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"

#include <stdlib.h>

struct ack_wait {
    struct shard_turns turns;
    uint32_t partition;
    struct route_ack ack;
};

static void ack_put(struct shard *sh, uint32_t partition, const struct route_ack *ack)
{
    if (sh->partitions->links[ack->to.peer].generation == ack->generation)
        SEND(sh, &ack->to, routes_ack, .partition = partition, .announcement = ack->announcement);
}

static void on_turns(struct shard *sh, void *arg);

/* A partition has one wait at a time, so that its acknowledgements keep their order. */
static void next_send(struct shard *sh, uint32_t partition)
{
    struct route_acks *acks = &sh->partitions->route_acks[partition];
    const struct route_ack ack = acks->next;
    if (acks->is_waiting || !ack.to.id)
        return;
    acks->next = (struct route_ack){0};
    const uint64_t shards = ack.to.peer == LINK_SELF ? 0 : retained_shards_storing(sh);
    if (!shards) {
        ack_put(sh, partition, &ack);
        return;
    }
    struct ack_wait *wait = mem_alloc(sizeof *wait);
    *wait = (struct ack_wait){.turns = {.fn = on_turns, .left = shards}, .partition = partition, .ack = ack};
    acks->is_waiting = true;
    shard_turns_await(sh, &wait->turns);
}

static void on_turns(struct shard *sh, void *arg)
{
    struct ack_wait *wait = arg;
    ack_put(sh, wait->partition, &wait->ack);
    sh->partitions->route_acks[wait->partition].is_waiting = false;
    next_send(sh, wait->partition);
    free(wait);
}

void route_ack_send(struct shard *sh, const struct shard_message *m,
                    const struct message_routes *announcement)
{
    sh->partitions->route_acks[announcement->partition].next =
        (struct route_ack){.to = SENDER_OF(m),
                           .generation = sh->partitions->links[m->peer].generation,
                           .announcement = announcement->announcement};
    next_send(sh, announcement->partition);
}
