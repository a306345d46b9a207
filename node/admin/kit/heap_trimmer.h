/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_HEAP_TRIMMER_H
#define COVEY_ADMIN_HEAP_TRIMMER_H

/* Returns freed memory to the system at intervals, so that the resident memory follows what the node holds
 * and not the sum of its threads' peaks (decision 6). */

#include "node/core/memory/state.h"

struct event_base;
struct heap_trimmer;

struct heap_trimmer *heap_trimmer_new(struct event_base *base, const struct memory_use *memory);
/* NULL is fine. */
void heap_trimmer_free(struct heap_trimmer *t);

#endif
