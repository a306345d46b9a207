/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_EDGE_SPOOL_H
#define COVEY_CORE_PARTITION_EDGE_SPOOL_H

/* Moves the output of an edge's slow clients from the heap into the spool (spool_ops.h), so that it leaves
 * the budget (payload_budget.h). The connections write it from there, and need no leader for that. */

#include "node/core/partition/message.h"

/* Spools the output of the tunnel that m names. If m is a MESSAGE_SPOOL, success is answered. */
void edge_spool_add(struct shard *sh, const struct shard_message *m);
void edge_spool_tick(struct shard *sh);
/* The spool's thread has ended. */
void edge_spool_fini(struct shard *sh);

#endif
