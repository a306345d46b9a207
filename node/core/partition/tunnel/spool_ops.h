/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_SPOOL_OPS_H
#define COVEY_CORE_PARTITION_SPOOL_OPS_H

/* An edge's interface to the spool (node/io/memory/spool.h), which keeps slow clients' output in files. */

#include "node/kit/outbuf.h"

struct spool_item {
    struct msg *source;   /* a reference */
    struct outfile *file; /* the result: a reference to a copy of the payload, or NULL after a failure */
};

struct spool_job {
    struct spool_item *items;
    uint32_t n;
    bool is_running; /* atomic; the spool clears it last, and has the job to itself until then */
};

struct spool_ops {
    /* Does not block. Each job, also an empty one, frees the copies that are no longer in use. */
    void (*submit)(struct spool_ops *ops, struct spool_job *job);
    uint64_t bytes; /* on disk; atomic */
    int error;      /* errno of the last job that had something to write, until the alarm takes it; atomic */
};

#endif
