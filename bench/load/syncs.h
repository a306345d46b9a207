/* SPDX-License-Identifier: Apache-2.0 */
/* Counts a broker's calls of fsync() and fdatasync() with the kernel's tracepoints. That needs root and a
 * mounted tracefs, and makes every system call a little slower. */
#ifndef BENCH_LOAD_SYNCS_H
#define BENCH_LOAD_SYNCS_H

#include <stdint.h>
#include <sys/types.h>

/* Begins to count in the threads that the process has now. */
void syncs_watch(pid_t pid);
/* The calls so far. False: no thread is watched, or one could not be. */
bool syncs_get(uint64_t *count);

#endif
