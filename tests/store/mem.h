/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TESTS_MEM_H
#define COVEY_TESTS_MEM_H

/* A store in memory that keeps the contract of storage/store.h, with faults on demand. */

#include "storage/store.h"

struct store *store_new_mem(void);

/* The next n commits answer e and leave nothing behind. */
void store_mem_fail_next(struct store *s, enum err e, unsigned n);
/* The power fails during this commit, which is lost. The bits say which sectors of its write arrive. */
void store_mem_tear(struct store *s, const struct store_batch *batch, uint64_t sectors);
/* A copy of what a machine that loses power now would find: the last committed state. The caller closes it.
 */
struct store *store_mem_clone(const struct store *s);

#endif
