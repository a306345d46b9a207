/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_IMPORT_PIECE_H
#define COVEY_CORE_PARTITION_IMPORT_PIECE_H

/* One piece of a local session that is being imported: the ImportPiece of tunnel.proto. Each piece has the
 * session's record and the next chunks of its stored queue. The subscriptions come with the end of the queue,
 * so that no new message overtakes an old one. */

#include "node/core/partition/state.h"

struct session;

enum import_result {
    IMPORT_STORED,
    IMPORT_AGAIN,   /* nothing was taken */
    IMPORT_REFUSED, /* the partition's session has another owner, or has ended since the last piece */
};

/* What a piece has taken along. */
struct import_progress {
    uint64_t end; /* as in the piece */
    bool has_subscriptions;
};

/* Encodes the piece that follows *at, and advances *at. The result is from malloc(); it is empty if the store
 * cannot be read now. */
struct bytes import_piece_new(const struct session *s, struct import_progress *at);

#endif
