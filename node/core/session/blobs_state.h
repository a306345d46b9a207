/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_SESSION_BLOBS_STATE_H
#define COVEY_CORE_SESSION_BLOBS_STATE_H

/* The state of the blobs of a partition or a shard (blobs.h), and of a shard's shared payloads (payloads.h).
 */

#include "node/kit/ptrtab.h"
#include "proto/base/buffer.h"
#include "proto/base/list.h"

enum { BLOB_ID_N = 16, CACHED_BLOBS_MAX = 64 };

struct blobs {
    struct blob *v; /* of the batch that is being sealed */
    uint32_t n, cap;
    struct buffer extended;      /* the ids of the stored blobs to which the last batch adds chunks */
    struct buffer deleted;       /* the ids of the blobs that the next batch deletes */
    struct blob_writer *writers; /* the sweep spares their blobs */
    uint64_t sweep_ms;           /* when the next sweep is due */
    uint64_t chunks_written;     /* since the last sweep, which keeps pace with them */
    uint8_t swept[BLOB_ID_N];    /* the next sweep begins behind this id */
    bool are_absent;             /* the store has none of its own */
    uint32_t written_kib;        /* of pieces since the last sweep, which keeps pace with them too */
};

struct payloads {
    struct ptrtab by_content;
    struct list all;        /* in the order in which they are checked for being unused */
    uint64_t last_job_uid;  /* of the last job that has come to a backlog */
    struct list assemblies; /* see payload_assembly.h */
    struct cached_blob {
        uint8_t id[BLOB_ID_N];
        struct msg *owner;      /* one of by_content; NULL: the entry is free */
    } cached[CACHED_BLOBS_MAX]; /* the blobs that were last read or written */
    uint32_t cached_next;
};

#endif
