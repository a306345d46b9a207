/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_QUEUE_CHUNK_H
#define COVEY_CORE_QUEUE_CHUNK_H

/* The messages in a chunk of a stored queue. queue_disk.h has the format. */

#include "node/kit/sendq.h"

enum { CHUNK_VERSION = 1 };

struct chunk_entry {
    uint64_t seq;
    struct msg *msg;  /* the caller's reference */
    struct bytes ids; /* be32 Subscription Identifiers */
    uint8_t qos;
    bool retain;
};

/* ahead_ms: how far the clock of the chunk is ahead of the node's own time. */
size_t chunk_entry_size(const struct slot *slot);
uint8_t *chunk_entry_put(uint8_t *p, uint64_t seq, const struct slot *slot, uint64_t ahead_ms);
/* The part of an entry before its message record. */
size_t chunk_head_size(const struct slot *slot);
uint8_t *chunk_head_put(uint8_t *p, uint64_t seq, const struct slot *slot);

/* Puts c at the first entry. False from either function: the chunk is malformed. */
bool chunk_open(struct cursor *c, struct bytes chunk);
bool chunk_entry_take(struct cursor *c, uint64_t ahead_ms, struct chunk_entry *out);
/* Takes an entry as views of the chunk, see msg_record_take_view(). */
bool chunk_entry_view(struct cursor *c, uint64_t now_ms, struct bytes *ids, struct message_in *m,
                      uint64_t *created_ms, uint64_t *origin);
/* The slot takes a reference of its own. */
void chunk_entry_fill(struct slot *slot, const struct chunk_entry *e);

#endif
