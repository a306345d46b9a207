/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_BOOT_H
#define COVEY_APP_BOOT_H

/* A node's identity and the record of its starts, as the store keeps them. */

#include "node/core/clock/state.h"
#include "node/core/roam/runs.h"
#include "proto/base/log.h"
#include "proto/rpc/node_id.h"
#include "storage/store.h"

struct boot {
    struct node_id id;
    uint8_t home_key[16];
    uint64_t epoch; /* grows at each start */
    struct own_time_start time;
    uint64_t position; /* of the store when it was opened; 0: the node lists no runs, having no cluster */
    struct node_runs runs;
    uint32_t workers_before; /* 0: this is the first start */
    bool had_even_homes;     /* false: release 0.3.0 or an earlier one has used the store last, or none */
};

/* Fills *boot, and records this start. *boot is zeroed but for the position, and an epoch that the new one
 * has to exceed. */
MUST_USE enum err boot_load(struct boot *boot, struct store *store, struct log_sink *log);
/* Records how client ids are spread over workers. Call it when the sessions are loaded, which needs the old
 * record. */
void boot_workers_store(const struct boot *boot, uint32_t count, struct store *store, struct log_sink *log);

#endif
