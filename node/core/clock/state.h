/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_CLOCK_STATE_H
#define COVEY_CORE_CLOCK_STATE_H

/* What a node and its shards keep about time. docs/internals/time.md has the design. */

#include <stdint.h>

/* What a start of the node has concluded from its store and its machine. "Ahead" is of the own time. */
struct own_time_start {
    uint64_t own_ms;
    int64_t machine_ahead_ms;
    int64_t date_ahead_ms; /* as the stored times mean it */
    int64_t behind_ms;     /* the date was so much earlier than the store proves it to be */
    int64_t downtime_ms;   /* counted in own_ms on the word of the machine's clock alone */
    bool is_after_boot;    /* the machine has started since the node last ran */
    bool is_upgrade;       /* 0.4.0 or an earlier release ran last: only members wait, for a peer */
    bool is_first;         /* the store has no time */
};

/* The corrections of the downtime since the node's start. Old records are those from before that start. */
struct time_correction {
    int64_t back_ms;  /* the own time has gone back by so much */
    int64_t aged_ms;  /* old bans and delayed messages end so much sooner; less than 0: later */
    int64_t doubt_ms; /* so much of the age of old records is unconfirmed, and ends none of them */
    bool is_open;     /* more corrections may follow */
};

struct node_clock {
    struct own_time_start start;

    /* Any thread reads these; atomic. */
    int64_t machine_ahead_ms; /* of the own time without back_ms; shard 0 writes it */
    int64_t date_ahead_ms;
    int64_t behind_ms;
    struct time_correction correction;
    uint32_t version; /* of the correction; odd while it changes */

    /* Only the thread that calls date_decide() uses these fields. Moments are monotonic. */
    uint64_t started_ms, wait_until_ms, stepped_ms;
    int64_t confirmed_ms; /* of the downtime */
    int64_t lead_ms;      /* of the stamps, once the downtime is confirmed */
    bool is_waiting;      /* for the confirmation of a jump */
    bool has_greeted;     /* a peer knows the own time, which therefore cannot go back */

    /* The values that the store has. Only shard 0 uses them. */
    struct {
        uint64_t at_ms;
        int64_t date_ahead_ms, lead_ms, back_ms, doubt_ms, behind_ms;
    } stored;
};

#endif
