/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_PARTITION_H
#define COVEY_CORE_PARTITION_PARTITION_H

/* A partition that this node leads. The functions run on the thread of shard `partition % shards`. */

#include "node/core/partition/conf.h"

struct partition;
struct shard;
struct store;

/* Loads the sessions in slices, and then serves them. Takes `rows`, a store with all that the partition has
 * committed. If the rows cannot be read whole, the shard resigns. Further messages wait once a batch has
 * batch_bytes. */
void partition_open(struct shard *sh, const struct leadership *lead, struct store *rows,
                    enum rows_state state, uint32_t batch_bytes);
/* Closes the rows at once, drops the partition's memory in slices, and tells no client. Harmless if the
 * leadership is over. */
void partition_close(struct shard *sh, const struct leadership *lead);
/* Another node is about to lead. The partition finishes its work, and resigns. */
void partition_hand_over(struct shard *sh, const struct leadership *lead);

/* The submitted batch is committed, and is in the rows. Without room the partition takes no new messages
 * and sessions. */
void partition_on_stored(struct shard *sh, const struct leadership *lead);
void partition_set_room(struct shard *sh, const struct leadership *lead, enum partition_room room);

/* Deletes what the partition has noted of a member that will never come back. */
void partition_forget(struct partition *p, uint64_t member);
/* Submits the partition's next batch, unless one is under way. Closes a partition that has failed. */
void partition_end_turn(struct partition *p);
/* Closes the partition if it has finished a handover. Nothing is dirty. */
void partition_end_handover(struct partition *p);

/* Runs the next slice of closing, loading, broken tunnels or broadcasts, if there is one; see slices.h. */
void partition_step(struct shard *sh, uint32_t number);
/* Frees at once all that the shard has of the partition. */
void partition_fini(struct shard *sh, uint32_t number);

#endif
