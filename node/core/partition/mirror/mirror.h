/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_MIRROR_H
#define COVEY_CORE_MIRROR_H

/* A node of a cluster keeps a copy of its delayed messages and of the requests of its rules in one partition:
 * its mirror. Shard 0 sends the changes there, one piece at a time. docs/internals/mirrors.md has the design.
 * The functions may be called on any shard. */

#include "proto/base/bytes.h"
#include "storage/batch.h"

struct partition;
struct pending;
struct publication;
struct shard;
struct shard_message;

/* Puts a row of a mirrored table into the shard's next batch; but see interim.h. p's publisher waits until
 * the row is stored and, in a cluster, copied. */
void mirror_put(struct shard *sh, struct publication *p, enum store_table table, struct bytes key,
                struct bytes value);
/* Takes a reference that waits for the shard's next batch, and then for the mirror, however long that takes.
 * It fails only with that batch. */
void mirror_await(struct shard *sh, struct pending *pending);

/* Whether another node may have taken over delayed messages that are still here. Shard 0 only. */
bool mirror_is_in_doubt(const struct shard *sh);
/* Whether there may be rows that only this node's disk has. */
bool mirror_is_behind(const struct shard *sh);

void mirror_init(struct shard *sh);
void mirror_fini(struct shard *sh);
void mirror_tick(struct shard *sh);
void mirror_end_turn(struct shard *sh);
void mirror_on_leader(struct shard *sh, uint32_t partition);
void mirror_on_break(struct shard *sh, uint32_t peer);
void mirror_on_answer(struct shard *sh, const struct shard_message *m);

#endif
