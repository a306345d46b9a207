/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_SCRUBBER_H
#define COVEY_CLUSTER_RAFT_SCRUBBER_H

/* Reads the whole store slowly (storage/scrub.h), and starts the repair of each damaged record. */

#include "cluster/raft/state.h"

/* Reports the damage that the store has found in its journal, and takes the next step if it is due. */
void scrubber_flush(struct multiraft *m);
/* When the next step of a pass is due; UINT64_MAX between passes, which begin at a tick. */
uint64_t scrubber_deadline_ms(const struct multiraft *m);
/* Starts the repair of a record that a walk has found damaged. An empty key stands for a damaged page. */
void scrubber_on_damage(struct multiraft *m, enum store_table table, struct bytes key);

#endif
