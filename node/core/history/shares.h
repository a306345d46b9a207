/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_HISTORY_SHARES_H
#define COVEY_CORE_HISTORY_SHARES_H

/* Shares space among histories, or among the tenants of one: the largest gives way first. The functions are
 * pure, so shards that know the same sizes come to the same result. */

#include <stdint.h>

/* Returns the size to which the largest have to shrink so that all fit into `bytes`. If they fit already,
 * that is the largest size. */
uint64_t shares_level(const uint64_t *sizes, uint32_t n, uint64_t bytes);

struct history_store {
    const uint64_t *sizes; /* of all its histories */
    uint32_t n;            /* at least 1 */
    uint64_t used_bytes, usable_bytes;
    bool is_replicated;
    bool is_full; /* half or more of the replicas are */
};

/* Returns what a history of the store, which has `bytes` now, may have during the next second. */
uint64_t history_share(const struct history_store *store, uint64_t bytes);

#endif
