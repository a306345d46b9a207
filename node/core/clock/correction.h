/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_CORRECTION_H
#define COVEY_CORE_CORRECTION_H

/* Applies a correction of the downtime (date.h) to a shard's time and records. */

#include "node/core/shard_i.h"

void correction_apply(struct shard *sh);

/* Call it in each tick, and before mail is read, whose sender may have the corrected time already. */
static inline void correction_poll(struct shard *sh)
{
    if (unlikely(sh->correction_version != __atomic_load_n(&sh->node->clock.version, __ATOMIC_RELAXED)))
        correction_apply(sh);
}

#endif
