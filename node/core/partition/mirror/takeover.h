/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_MIRROR_TAKEOVER_H
#define COVEY_CORE_MIRROR_TAKEOVER_H

/* The leader of a partition takes over the copies of an owner that is lost: it puts them into its node's
 * store as its own, waits until its own mirror has them, and deletes them.
 *
 *     a member that is removed                    all copies, at once
 *     a member that is dead for takeover_ms       its requests, and its delayed messages as they fall due
 *     an earlier leadership of the partition      all copies that it has not released in time (interim.h) */

#include <stdint.h>

struct partition;

void takeover_tick(struct partition *p);
/* The member is removed, and will not ask for its tombstones. */
void takeover_forget(struct partition *p, uint64_t member);

#endif
