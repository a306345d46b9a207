/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/overload.h"
#include "node/io/io_private.h"

/* How late this tick is says how long an event waits. */
void worker_note_load(struct worker *w)
{
    uint64_t gone_ms = w->now_ms - w->tick_ms;
    uint64_t lag_ms = gone_ms > WORKER_TICK_MS ? gone_ms - WORKER_TICK_MS : 0;
    struct overload load;

    w->tick_ms = w->now_ms;
    shard_note_load(w->shard, lag_ms, w->io->memory.use->used_bytes);
    shard_load(w->shard, &load);
    w->is_critical = load.level == LOAD_CRITICAL;
}
