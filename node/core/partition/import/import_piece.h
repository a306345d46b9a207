/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_IMPORT_PIECE_H
#define COVEY_CORE_PARTITION_IMPORT_PIECE_H

/* One piece of a local session that is being imported: the ImportPiece of tunnel.proto. Each piece has the
 * session's record and the next chunks of its stored queue. The subscriptions come with the end of the queue,
 * so that no new message overtakes an old one. */

#include "node/core/partition/state.h"

struct sendq;
struct session;

enum import_result {
    IMPORT_STORED,
    IMPORT_STORED_FIRST, /* in a new partition, which takes no clients yet */
    IMPORT_AGAIN,        /* nothing was taken */
    IMPORT_REFUSED,      /* the partition's session has another owner, or has ended since the last piece */
};

/* The parts of a session that a piece holds. */
struct import_progress {
    uint64_t end; /* as in the piece */
    bool has_subscriptions;
};

/* The client may know the packet ids of the messages before this number. They keep them only if they all come
 * with the first piece, and so have to be committed before it. */
uint64_t import_sent_end(const struct sendq *q);

/* Encodes the piece that follows *at, and advances *at. The result is from malloc(); it is empty if the store
 * cannot be read now. */
struct bytes import_piece_new(const struct session *s, struct import_progress *at);

#endif
