/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_RETAIN_STATE_H
#define COVEY_CORE_RETAIN_STATE_H

/* What a shard keeps of this folder: its replays (replay_i.h), and the delayed messages that are due
 * (delayed.h). */

#include "node/kit/ptrtab.h"
#include "proto/base/list.h"

#include <stdint.h>

struct replays {
    uint32_t connected_n;
    struct list connected;    /* those whose session has a connection */
    struct ptrtab by_session; /* the struct replay_items of all */
    struct list fenced;       /* those that wait for retained messages to be stored */
    struct list tired;        /* those that go on in the next turn */
    bool is_called;           /* that turn is asked for */
    uint64_t behind_bytes;    /* of the live messages that wait behind them */
    uint32_t flush_steps;     /* what is left for replay_flush() until flush_renew_ms (monotonic) */
    uint64_t flush_bytes;
    uint64_t flush_renew_ms;
};

enum { DELAYED_KEY_N = 16, DELAYED_RUNS_MIN = 16 /* at a time, with a subscriber that can hardly follow */ };

/* Of shard 0. */
struct delayed {
    struct delayed_dates *dates; /* see delayed_dates.h; NULL: no correction is possible */
    struct ptrtab due;           /* each struct delayed_run, by its key */
    struct ptrtab flows_by_tenant;
    struct list flows; /* the one whose turn is next comes first */
    struct list runs;  /* the due messages that have begun; the others wait in their flows */
    uint32_t runs_n;
    uint32_t told_tenant; /* whose subscriber this shard last found unable to follow, and when */
    uint64_t told_ms;
    uint64_t steps;         /* records looked at, ever; a large one counts as several */
    uint64_t scan_began_ms; /* wall clock */
    uint64_t full_scan_ms;  /* monotonic: until then, scans leave out what has long been due */
    bool is_scanning;       /* more may be due behind `last` */
    bool is_scan_full;
    bool is_called;
    uint8_t last[DELAYED_KEY_N]; /* where the scan goes on */
};

/* What the shards share about presence records (node/presence). Each field is atomic. */
struct presence_shared {
    uint64_t records_max;      /* the store has no more records than this, unless is_uncounted */
    uint64_t added;            /* records that the store did not have, once their commits have ended */
    uint64_t offline, evicted; /* as of the last sweep */
    uint64_t deletions;        /* calls of retained_delete() */
    uint64_t live_peers;       /* with is_coordinator: all other peers count as gone */
    bool is_coordinator;
    bool is_uncounted;
};

#endif
