/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_IMPORT_PAUSE_H
#define COVEY_CORE_PARTITION_IMPORT_PAUSE_H

/* During an import, a message would reach both the local session and its copy in the partition. So when a
 * node first reaches the partitions, its local publishers wait until no linked node has sessions to import.
 * Their earlier messages have gone to the local session alone, and their later ones go to the copy alone.
 * Replicated publishers need no pause, because a new partition takes no CONNECT before then (import_in.h).
 *
 * The pause has a time limit, and imports that begin later cause none. */

#include "node/core/partition/state.h"

struct pending;

/* Whether a new message with this QoS has to wait. all may be NULL. */
static inline bool import_pause_holds(const struct partitions *all, unsigned qos)
{
    return all && all->import_pause.qos_bits >> qos & 1;
}

/* Takes the pending, and releases it when the pause ends. A connection waits by conn_congest() instead. */
void import_pause_await(struct shard *sh, struct pending *pending);
/* Begins or ends the pause. Call it at each tick, and when a leader or the outage changes. */
void import_pause_update(struct shard *sh);
void import_pause_fini(struct shard *sh);

#endif
