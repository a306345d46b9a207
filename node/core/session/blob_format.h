/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_SESSION_BLOB_FORMAT_H
#define COVEY_CORE_SESSION_BLOB_FORMAT_H

/* What the source of an upload has to know of a blob's rows (blobs.h). */

#include "proto/base/bytes.h"
#include "proto/base/hash.h"

enum { BLOB_PIECE_BYTES = 32000 }; /* eight pages of LMDB */

/* What the id of a blob with this payload begins with. For a partition, `shard` is 0. */
static inline uint64_t blob_hash(struct bytes payload, uint8_t shard)
{
    return hash_bytes(payload.p, payload.n, shard);
}

#endif
