/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_MEMORY_GAUGE_H
#define COVEY_IO_MEMORY_GAUGE_H

/* How near the process is to node.memory_limit. Any thread may measure and read. */

#include <stdint.h>

enum memory_level {
    MEMORY_AMPLE,
    MEMORY_LOW,  /* from 75 %: each worker reads few large packets at a time */
    MEMORY_FULL, /* from 90 %, until below 85 %: no large packet begins, and new connections are closed */
};

struct memory_gauge {
    int statm_fd;                 /* -1: nothing is measured */
    _Atomic uint64_t limit_bytes; /* 0: none */
    _Atomic uint64_t used_bytes;  /* without the pages of files such as the store, which are only a cache */
    _Atomic int level;            /* enum memory_level */
};

void memory_gauge_init(struct memory_gauge *g, uint64_t limit_bytes);
void memory_gauge_fini(struct memory_gauge *g);
/* Lowers the limit by what RLIMIT_DATA counts although it is not resident, mostly the stacks of threads. Call
 * it when those run. */
void memory_gauge_calibrate(struct memory_gauge *g);
void memory_gauge_measure(struct memory_gauge *g);

#endif
