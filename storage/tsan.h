/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_TSAN_H
#define COVEY_STORAGE_TSAN_H

/* Lets ThreadSanitizer check the bytes of a loop as one range. A check of each word makes large commits so
 * slow that the disk counts as slow. A function with TSAN_BY_RANGE names all the memory that it uses. */

#include <stdint.h>

#ifdef __SANITIZE_THREAD__
#define TSAN_BY_RANGE     __attribute__((no_sanitize("thread")))
#define TSAN_READS(p, n)  __builtin___tsan_read_range((void *)(uintptr_t)(p), n)
#define TSAN_WRITES(p, n) __builtin___tsan_write_range(p, n)
#else
#define TSAN_BY_RANGE
#define TSAN_READS(p, n)  ((void)0)
#define TSAN_WRITES(p, n) ((void)0)
#endif

#endif
