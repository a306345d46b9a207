/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/retain/shard_turns.h"

#include "node/core/shard_i.h"

#include <stdlib.h>

static void visit_next(struct shard *sh, void *arg);

static void on_visit(struct shard *sh, void *turns)
{
    shard_call_after_input(sh, visit_next, turns);
}

/* The shards are visited one after the other, and the last one calls back. */
static void visit_next(struct shard *sh, void *arg)
{
    struct shard_turns *turns = arg;
    const uint64_t left = turns->left;
    turns->left &= left - 1;
    mail_push(
        sh, left ? (uint32_t)__builtin_ctzll(left) : turns->home,
        &(struct mail){.kind = MAIL_CALL, .u.fn = left ? on_visit : turns->fn, .drop = free, .arg = turns});
}

void shard_turns_await(struct shard *sh, struct shard_turns *turns)
{
    turns->home = sh->number;
    visit_next(sh, turns);
}
