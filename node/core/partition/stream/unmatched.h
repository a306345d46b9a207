/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_STREAM_UNMATCHED_H
#define COVEY_CORE_PARTITION_STREAM_UNMATCHED_H

/* A message for a partition whose routes are not known reaches only its plain subscribers, because the source
 * has to address each shared subscription. So until a node knows all routes, each shard keeps its QoS 1 and 2
 * messages once more, with the groups that have had them.
 *
 * Whenever more partitions are known, a scan reads these rows, one slice for each commit. It puts a job for
 * each further group into the outbox, in the batch that adds the group to the row. The last scan deletes the
 * rows. During a scan, new jobs for the groups of known partitions wait in the rows too, so none overtakes.
 *
 *     the node's STORE_META  key    "outbox/" | u8 255 | u8 shard | be64 number
 *                            value  a message record | be64 the id of a delayed message, or 0 |
 *                                   be32 the publisher's key | u8 1 if a job waits for the scan |
 *                                   for each group that has had it: be16 length, filter | be16 length, group
 *
 * The outbox of any release skips keys of this length. */

#include "node/core/partition/state.h"

struct match;
struct publication;

/* These take a local source, and its `unmatched` is NULL once all is known and no row is left. */
void unmatched_init(struct source *s);
MUST_USE enum err unmatched_load(struct source *s, struct store_reader *reader);
void unmatched_fini(struct source *s);
/* Takes note of the partitions whose routes have come. */
void unmatched_update(struct source *s);
/* Delivers p to the shared subscriptions of the match, and keeps it for any others. */
void unmatched_publish(struct source *s, struct publication *p, const struct match *match);

#endif
