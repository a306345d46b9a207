/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_SOURCES_PROVEN_HASHES_H
#define COVEY_IO_SOURCES_PROVEN_HASHES_H

/* A sample of the stored hashes that have admitted a client, each with a digest of its salt and algorithm. If
 * the same hash is later read with another salt or algorithm, the right password cannot match it. Nothing
 * else tells that fault from a wrong password. Any thread. */

#include "node/auth/dialect/dialect.h"

enum { PROVEN_HASHES_N = 4096 };

/* Begins as zeros. */
struct proven_hashes {
    uint64_t slots[PROVEN_HASHES_N]; /* atomic */
};

/* `origin` identifies the source, as in a credential. A user without a hash is ignored by both functions. */
void proven_hashes_add(struct proven_hashes *p, uint32_t origin, const struct source_user *u);
/* Returns true if the user's stored hash has admitted a client with another salt or algorithm. */
bool proven_hashes_contradict(const struct proven_hashes *p, uint32_t origin, const struct source_user *u);

#endif
