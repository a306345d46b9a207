/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_SESSION_BLOB_FORMAT_H
#define COVEY_CORE_SESSION_BLOB_FORMAT_H

/* The parts of a blob's format (blobs.h) that the source of a stream needs. */

#include "proto/base/bytes.h"
#include "proto/base/hash.h"

enum { BLOB_PIECE_BYTES = 32000 }; /* eight pages of LMDB */

/* The id of a blob begins with this hash of its payload. For a partition, `shard` is 0. */
static inline uint64_t blob_hash(struct bytes payload, uint8_t shard)
{
    return hash_bytes(payload.p, payload.n, shard);
}

static inline struct bytes blob_piece_of(struct bytes payload, size_t at)
{
    return bytes_of(payload.p + at, payload.n - at < BLOB_PIECE_BYTES ? payload.n - at : BLOB_PIECE_BYTES);
}

#endif
