/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_GRACE_PERIOD_H
#define COVEY_IO_GRACE_PERIOD_H

/* Tells ThreadSanitizer of the order that liburcu, which is not instrumented, guarantees: a worker's earlier
 * turns happen before a deferred free, and so before the reuse of that memory. Other builds have no code
 * here.
 */

#ifdef __SANITIZE_THREAD__
#include <sanitizer/tsan_interface.h>
extern char io_grace_period; /* only its address counts */
#define GRACE_PERIOD_TURN_ENDED() __tsan_release(&io_grace_period)
#define GRACE_PERIOD_PASSED()     __tsan_acquire(&io_grace_period)
#else
#define GRACE_PERIOD_TURN_ENDED() ((void)0)
#define GRACE_PERIOD_PASSED()     ((void)0)
#endif

#endif
