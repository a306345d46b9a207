/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_RETAIN_SHARD_TURNS_H
#define COVEY_CORE_RETAIN_SHARD_TURNS_H

/* A wait until other shards have ended their turns. A shard posts its mail at the end of a turn, so it may
 * count a retained change, and even have it stored, before the mail about that change is posted. */

#include <stdint.h>

struct shard;

/* The first member of a struct from malloc(), which is freed if the node ends during the wait. */
struct shard_turns {
    void (*fn)(struct shard *sh, void *turns);
    uint64_t left; /* shards, a bit each */
    uint32_t home;
};

/* Calls turns->fn on this shard when the shards in turns->left have posted all mail that they have now. */
void shard_turns_await(struct shard *sh, struct shard_turns *turns);

#endif
