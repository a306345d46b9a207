/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_COST_STRANGERS_H
#define COVEY_ADMIN_COST_STRANGERS_H

/* Tries clients that nobody has on each listener, to find the guards that a change takes away. */

#include "node/admin/cost/state.h"

/* For shard_ask(); `trial` is a struct trial. */
void strangers_judge(struct shard *sh, void *trial);

#endif
