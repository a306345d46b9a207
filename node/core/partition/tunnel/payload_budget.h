/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_PAYLOAD_BUDGET_H
#define COVEY_CORE_PARTITION_PAYLOAD_BUDGET_H

/* Decides whether a large message may leave its queue for a tunnel. While the transfers of a link
 * (transfer.h) have used up its budget, tunnels wait, and then take turns with one message each.
 *
 * - A payload that has a transfer already costs nothing.
 * - Each shard may have one transfer on each link, however large it is.
 * - A client that has read its last payload quickly needs no turn, and may use a reserve of a quarter.
 * - While tunnels wait, edges close the connections that hold a payload and read nothing. */

#include "node/core/partition/message.h"

struct sendq;

enum { PAYLOAD_RECLAIM_MS = 20000 };

/* c is a tunnel's. payload.p NULL: it is on disk. False: conn_on_writable() will follow. */
bool payload_budget_admits(struct conn *c, struct bytes payload);
/* Judges the next message of a queue, before that is moved or read into the queue's window. */
bool payload_budget_admits_next(struct conn *c, const struct sendq *q);

void payload_budget_on_written(struct shard *sh, const struct shard_message *m);
void payload_budget_tick(struct shard *sh);

#endif
