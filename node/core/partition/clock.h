/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_CLOCK_H
#define COVEY_CORE_PARTITION_CLOCK_H

/* The clocks of nodes differ, so the rows of a partition have times of the partition's own. Its leader says
 * the time with each announcement. Each node keeps the difference to its own time, also over a restart, and
 * goes on from that when it leads. The time that it hears is in the past, so a timer may be late, but is
 * never early. A node that has not heard it since its start may have started with a wrong clock, and goes by
 * the median of the nodes' clocks.
 *
 *     the node's STORE_META       "clock/" | u8 partition   be64 group id | be64 difference
 *     the partition's STORE_META  "time"                    be64 time of the last batch */

#include "node/core/partition/state.h"

struct store_batch;

/* Reads the differences when the node starts. */
void clocks_load(struct shard *sh, struct store_reader *reader);
void partition_clock_hear(struct shard *sh, const struct leadership *lead, uint64_t time_ms);

/* The link has come up, or gone down. */
void clocks_on_link(struct shard *sh, uint32_t peer);
void clocks_on_message(struct shard *sh, const struct shard_message *m);
uint64_t partition_time_ms(const struct partition *p);
/* Sets time_offset of a partition that opens. */
MUST_USE enum err partition_clock_open(struct partition *p, struct store_reader *reader);
void partition_clock_seal(const struct partition *p, struct store_batch *b);

#endif
