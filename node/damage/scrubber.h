/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_DAMAGE_SCRUBBER_H
#define COVEY_DAMAGE_SCRUBBER_H

/* Runs the scrub (storage/scrub.h) of the node's own store at its configured pace. It only reads: the store
 * notes the damage (storage/damage.h). */

#include "node/admin/env.h"
#include "node/admin/kit/offload.h"
#include "storage/scrub.h"

/* The owner sets the first two, and the rest begins as zeros. The offload has to end first. */
struct scrubber {
    struct admin_env *env;
    struct offload *offload;
    uint64_t began_ms; /* monotonic: when the last pass began; 0: the next one is due */
    bool is_reading;
    /* While it is reading, these are the offload's. */
    struct scrub place;
    bool is_in_pass;
    int64_t credit;        /* the bytes that may still be read */
    uint64_t bytes;        /* that were read, and are not counted yet */
    uint64_t mapped_bytes; /* that were read since the last scrub_release() */
};

/* Once a second. */
void scrubber_tick(struct scrubber *s);

#endif
