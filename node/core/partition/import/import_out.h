/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_IMPORT_OUT_H
#define COVEY_CORE_PARTITION_IMPORT_OUT_H

/* The importer moves local persistent sessions into their partitions: those that a release without partitions
 * has stored, and those that were made while there was no majority. For each session it
 *
 *     1. closes the connection,
 *     2. sends the stored queue piece by piece, and the subscriptions with its end (import_piece.h),
 *     3. waits until all nodes send to the partition too (flush.h),
 *     4. sends what the session has got meanwhile, and deletes it.
 *
 * A message that is published meanwhile may arrive twice, unless its publisher waits (pause.h). The importer
 * stores nothing of its own: after a restart it begins again, and the leader passes over what it has
 * (import_in.h). */

#include "node/core/partition/message.h"

void importer_init(struct shard *sh);
void importer_fini(struct shard *sh);

/* Whether a CONNECT has to wait, because its local session is not in the partition yet. That one goes next.
 */
bool importer_holds_back(struct shard *sh, struct bytes client_id);

void importer_on_leader(struct shard *sh, uint32_t partition);
void importer_on_break(struct shard *sh, uint32_t peer);
void importer_on_answer(struct shard *sh, const struct shard_message *m);
void importer_on_flushed(struct shard *sh, const struct shard_message *m);
void importer_tick(struct shard *sh);

#endif
