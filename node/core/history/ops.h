/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_HISTORY_OPS_H
#define COVEY_CORE_HISTORY_OPS_H

/* The I/O layer reads the pages of histories. Without it, as in the simulator, a shard reads them. */

#include "node/core/history/scan.h"

struct shard;

struct history_job {
    uint32_t shard;
    uint32_t partition; /* as in struct session */
    struct history_scan scan;
    struct history_scanned scanned;
    enum err result;
};

/* Called on a shard's thread. */
struct history_ops {
    void *ctx;
    /* Runs the scan on another thread, and mails the job to history_on_scanned(). */
    void (*scan)(void *ctx, struct history_job *job);
};

enum { HISTORY_JOBS_MAX = 16 }; /* of one shard at a time */

void history_on_scanned(struct shard *sh, void *job);
/* Frees a job that no shard will take. */
void history_job_drop(void *job);

#endif
