/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ROAM_OLD_DEBTS_H
#define COVEY_CORE_ROAM_OLD_DEBTS_H

/* Releases without partitions kept messages on disk for the sessions of other nodes: *debts*. Shard 0 sends
 * those that it finds in the store to their nodes, and deletes each when it is answered. Such a node finishes
 * its imports only after that (partition/import/flush.h). No new debts are made.
 *
 *     STORE_HANDOFF  key    8 bytes, in the order of publishing for each worker
 *                    value  be32 HANDOFF_TO_PEER | node id | be64 uid | a message record |
 *                           of a shared subscription: be16 length, group | be16 length, filter */

#include "proto/base/bytes.h"

struct node;
struct shard;

/* Counts a record when the node starts. False: it is damaged. */
bool old_debts_load(struct node *n, struct bytes key, struct bytes value);
/* Only for a shard that has `old_debts`. */
void old_debts_tick(struct shard *sh);
/* By MAIL_CALL to shard 0, with a struct node_id that is freed: that node will never come back. */
void old_debts_forget(struct shard *sh, void *id);

#endif
