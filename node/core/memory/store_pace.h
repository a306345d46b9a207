/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_MEMORY_STORE_PACE_H
#define COVEY_CORE_MEMORY_STORE_PACE_H

/* Slows down publishers of retained and delayed messages while the shard's store is behind. With QoS 0 they
 * wait for no acknowledgement, so nothing else would. */

struct conn;
struct shard;

/* The connection publishes such a message. It is not read on if too much waits for a commit. */
void store_pace(struct conn *c);
/* A batch has ended: reads those connections again. */
void store_pace_resume(struct shard *sh);

#endif
