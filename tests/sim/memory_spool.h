/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TESTS_SIM_MEMORY_SPOOL_H
#define COVEY_TESTS_SIM_MEMORY_SPOOL_H

/* A spool for simulators and unit tests, whose files are on the heap. It fails while `error` is set. */

#include "node/core/partition/tunnel/spool_ops.h"
#include "proto/base/mem.h"

static inline void memory_spool_submit(struct spool_ops *ops, struct spool_job *job)
{
    for (uint32_t i = 0; i < job->n && !ops->error; i++) {
        const struct bytes payload = msg_payload(job->items[i].source);
        struct outfile *f = job->items[i].file = mem_alloc(sizeof *f + payload.n);
        uint8_t *at = (uint8_t *)(f + 1);
        *f = (struct outfile){1, bytes_keep(&at, payload)};
    }
    job->is_running = false;
}

#endif
