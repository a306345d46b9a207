/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_IMPORT_IN_H
#define COVEY_CORE_PARTITION_IMPORT_IN_H

/* The leader's side of imports (import_out.h). Where the partition has no session of the client id, the
 * import makes one, with the same packet ids. Otherwise it checks the owner, and adds subscriptions and
 * messages.
 *
 * A mark is stored with each piece, so that a repeated import changes nothing. A node's marks go when it says
 * that it has no session left.
 *
 *     STORE_PARCELS  key    be64 member | be64 number of the session on that node
 *                    value  be64 stamp | be64 number of the session here | be64 end of the last piece |
 *                           u8 1 if the import has made the session | u8 1 if the subscriptions are taken
 *
 * A new partition takes no CONNECT until each member has said so once, or has been dead for
 * PARTITIONS_RESTART_MS. STORE_META then has the key "imported". */

#include "node/core/partition/message.h"

MUST_USE enum err imports_load(struct partition *p, struct store_reader *reader);
void imports_on_piece(struct shard *sh, const struct shard_message *m);
/* Deletes the marks of a member. */
void imports_forget(struct partition *p, uint64_t member);
void imports_on_done(struct shard *sh, const struct shard_message *m);
/* Opens a new partition for clients when its imports are through. */
void imports_tick_first(struct partition *p);
void imports_on_break(struct partition *p);

#endif
