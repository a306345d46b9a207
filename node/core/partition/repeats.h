/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_REPEATS_H
#define COVEY_CORE_PARTITION_REPEATS_H

/* The clean sessions of a node miss what is published while that node counts as dead. If the publisher of
 * such a QoS 1 message connects again and repeats it, it would reach them behind newer ones. So a leader
 * remembers the QoS 1 messages that it takes while a member has no link, and does not send their repeats to
 * the clean sessions of such a member. Other nodes get them: a new message may look like a repeat. */

#include "node/core/partition/state.h"

struct publication;

enum { REPEATS_KEEP_MS = 60000 }; /* after the last of these messages */

/* p is a QoS 1 message of a client of the partition. One that was refused is not added. */
void repeats_add(struct partition *home, const struct publication *p);
/* The peers that may have missed the original of p, a bit each; 0: p is no repeat. */
uint64_t repeats_missed_by(const struct partition *home, const struct publication *p);
void repeats_tick(struct partition *home);

#endif
