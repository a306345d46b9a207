/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_DATE_H
#define COVEY_CORE_DATE_H

/* Decides which clock a node believes, and so how long the node was down. The date is the machine's clock,
 * unless the other members outvote it. One thread decides: the mesh's, or shard 0 without a cluster. The
 * shards then apply the result (correction.h). docs/internals/time.md has the design. */

#include "node/core/clock/state.h"

struct node;

enum {
    DATE_SET_MS = 1000,            /* a smaller change is no set clock */
    DATE_TOLERANCE_MS = 60 * 1000, /* clocks that are closer agree */
    DATE_WAIT_MS = 5 * 60 * 1000,  /* a jump that nobody has corrected by then is believed */
    DATE_BOOT_MS = 60 * 60 * 1000, /* so long after a boot, a change of the date corrects the downtime */
};

static inline uint64_t date_distance(int64_t a_ms, int64_t b_ms)
{
    return a_ms > b_ms ? (uint64_t)a_ms - (uint64_t)b_ms : (uint64_t)b_ms - (uint64_t)a_ms;
}

static inline bool dates_agree(int64_t a_ms, int64_t b_ms)
{
    return date_distance(a_ms, b_ms) < DATE_TOLERANCE_MS;
}

/* A date, as how far it is ahead of the own time. */
struct date_vote {
    int64_t ahead_ms;
    bool has_majority;   /* of at least two clocks */
    bool awaits_members; /* the node has some, and has reached none yet */
    bool is_final;       /* a peer vouches for it that has not just booted, so it settles the downtime */
};

/* Chooses among n clocks, of which the first is this machine's. Without a majority, the one that is nearest
 * to the current date wins. */
struct date_vote date_elect(const int64_t *clocks_ms, uint32_t n, int64_t current_ms);
/* Call it in each tick. now_ms is monotonic. */
void date_decide(struct node *n, uint64_t now_ms, struct date_vote vote);
/* Takes a peer's date, before that peer learns the own time. The own time may go back. */
void date_on_greeting(struct node *n, uint64_t now_ms, struct date_vote peer);
/* Whether the node has nothing but its clock to go by, so that its stamps may be far off. */
bool date_is_unproven(const struct node *n);
/* Any thread. Returns the version of *out. */
uint32_t date_correction(const struct node *n, struct time_correction *out);

#endif
