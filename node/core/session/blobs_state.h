/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_SESSION_BLOBS_STATE_H
#define COVEY_CORE_SESSION_BLOBS_STATE_H

/* The state of the blobs of a partition or a shard, see blobs.h. */

#include <stdbool.h>
#include <stdint.h>

enum { BLOB_ID_N = 16 };

struct blobs {
    struct blob *v; /* of the batch that is being sealed */
    uint32_t n, cap;
    uint64_t sweep_ms;        /* when the next sweep is due */
    uint64_t chunks_written;  /* since the last sweep, which keeps pace with them */
    uint8_t swept[BLOB_ID_N]; /* the next sweep begins behind this id */
    bool are_absent;          /* the store has none of its own */
};

#endif
