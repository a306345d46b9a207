/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_COMMIT_PACE_H
#define COVEY_STORAGE_COMMIT_PACE_H

/* Spaces commits under steady load. A commit writes 4 KB or more and syncs, however little it
 * holds. No I/O and no clock: the caller passes the time.
 *
 * A commit is delayed only after a run of commits without a break. Delays end at multiples of the spacing, so
 * that all workers share one commit, and all nodes one round. A delay pays if changes still arrive in its
 * second half, or during its commit. If delays do not pay, clients are waiting for their acknowledgements
 * before they go on, and many commits follow at once.
 */

#include <stdint.h>

struct commit_pace {
    uint32_t spacing_us; /* 0: no delays */
    uint32_t run;        /* commits without a break */
    uint32_t run_min;    /* added to the length of the run that begins delays; grows when they do not pay */
    uint32_t credit;     /* earned by delays that paid */
    uint64_t last_us;    /* when the last commit began */
    uint64_t due_us;     /* end of the current delay; 0: there is none */
    uint64_t half_us;    /* its middle */
    uint32_t changes;    /* as last seen in its first half */
    bool was_delayed;    /* the commit that is under way */
};

/* Call in each turn while a commit is wanted. `changes` grows with each change that is to be stored. Returns
 * when the commit is to begin, the same time until commit_pace_on_commit(). */
uint64_t commit_pace_due_us(struct commit_pace *p, uint64_t now_us, uint32_t changes);
/* The batch is submitted, to be committed at `at_us`. */
void commit_pace_on_commit(struct commit_pace *p, uint64_t at_us);
/* The commit has ended. Call before its result causes further changes. */
void commit_pace_on_result(struct commit_pace *p, uint32_t changes);

#endif
