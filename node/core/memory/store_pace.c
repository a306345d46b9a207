/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/memory/store_pace.h"

#include "node/core/conn_i.h"
#include "node/core/roam/forward.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "node/kit/memory_budget.h"

enum { UNCOMMITTED_BYTES_MAX = 32 << 20 };

void store_pace(struct conn *c)
{
    struct persist *p = &c->shard->persist;
    if (p->ops.n + p->deferred_bytes <= memory_budget_of_worker(UNCOMMITTED_BYTES_MAX))
        return;
    p->has_paused = 1;
    persist_hurry(c->shard);
    conn_congest(c);
}

void store_pace_resume(struct shard *sh)
{
    if (!sh->persist.has_paused)
        return;
    sh->persist.has_paused = 0;
    forward_resume(sh);
}
