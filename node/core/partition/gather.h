/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_GATHER_H
#define COVEY_CORE_PARTITION_GATHER_H

/* When a partition's next batch is due. A commit costs three disks their work, and a message that its
 * subscriber has acknowledged needs none. So QoS 1 messages for connected clients wait for that, from one
 * look to the next. The looks are partition_conf.gather_ms apart, and up to 64 ms more when many sessions
 * have such messages. Acknowledgements of stored messages, for which nobody waits, gather for about 100 ms.
 * All else is committed at once. */

#include "node/core/partition/state.h"

/* Asked at the end of each turn, while no batch is under way. Leaves the time of the next look in
 * partition.next_check_ms. */
bool partition_batch_is_due(struct partition *p);

/* False: all that changes is committed at once. */
bool partition_gathers(const struct partition *p);

#endif
