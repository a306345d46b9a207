/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_MEMORY_GAUGE_H
#define COVEY_IO_MEMORY_GAUGE_H

/* Measures how much memory the process uses. Any thread may do so. */

#include "node/core/memory/state.h"

struct memory_gauge {
    int statm_fd; /* -1: nothing is measured */
    struct memory_use *use;
    _Atomic uint64_t due_ms; /* of the next measurement; monotonic */
};

void memory_gauge_init(struct memory_gauge *g, struct memory_use *use, uint64_t limit_bytes);
void memory_gauge_fini(struct memory_gauge *g);
/* Lowers the limit by what RLIMIT_DATA counts although it is not resident, mostly the stacks of threads. Call
 * it when those run. */
void memory_gauge_calibrate(struct memory_gauge *g);
void memory_gauge_measure(struct memory_gauge *g);
/* Measures, unless the last call has done so a moment ago. */
void memory_gauge_poll(struct memory_gauge *g, uint64_t now_ms);

#endif
