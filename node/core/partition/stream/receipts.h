/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_RECEIPTS_H
#define COVEY_CORE_PARTITION_RECEIPTS_H

/* A delayed message may be published again after a fault: by its node after a restart, or by the node that
 * takes it over. With QoS 2 it has an id. A partition stores a receipt for that id in the batch that has the
 * message, and drops a message whose receipt it has.
 *
 *     STORE_META  "receipt/" | be64 the id, mixed with the shared subscription   be64 the partition's time
 *
 * A node that is away may still have the message. So receipts are deleted only when all members have been
 * linked for RECEIPT_KEEP_MS. */

#include "node/core/partition/stream/outbox.h"

enum { RECEIPT_KEEP_MS = 3600 * 1000 };

/* Puts the receipt into the next batch. Returns false if the partition has it already, or cannot read its
 * rows. */
bool receipt_add(struct partition *p, uint64_t delayed_id, const struct pick *pick);
void receipts_tick(struct partition *p);

#endif
