/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_STREAM_BLOB_SIZE_H
#define COVEY_CORE_PARTITION_STREAM_BLOB_SIZE_H

/* Decides which payloads are large enough to go in parts (blob_sender.h). */

#include "node/core/shard_i.h"
#include "proto/base/check.h"

enum { BLOB_SHARES_MIN = 4 };

/* Parts cost round trips. They are worth that if the copies for these partitions, a bit each, exceed the
 * window. */
static inline bool blob_is_large(const struct shard *sh, uint32_t payload_n, uint64_t partitions)
{
    const uint32_t window = sh->node->conf.partitions.blob_window_bytes;
    return unlikely(payload_n > window / BLOB_SHARES_MIN) && window &&
           payload_n * (uint64_t)__builtin_popcountll(partitions) > window;
}

#endif
