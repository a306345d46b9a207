/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_QUEUE_STATE_H
#define COVEY_CORE_QUEUE_STATE_H

/* The state record of a stored queue. queue_disk.h has the format. */

#include "proto/base/bytes.h"

enum { QUEUE_STATE_VERSION = 1 };

struct queue_state {
    uint64_t low;      /* all before this sequence number are finished */
    uint64_t reserved; /* no message has this sequence number, or a higher one */
    uint64_t queued, queued_bytes;
    struct bytes states; /* an enum slot_state for each slot from low on */
    struct bytes ids;    /* be16 packet ids */
    struct bytes tags;   /* be32 for each id (received_id.h); earlier releases wrote none */
};

/* False: the record is malformed. */
static inline bool queue_state_read(struct queue_state *out, struct bytes record)
{
    struct cursor c = cursor_of(record);
    uint32_t states_n, ids_n;
    uint8_t version;
    return cursor_u8(&c, &version) && version == QUEUE_STATE_VERSION && cursor_u64(&c, &out->low) &&
           cursor_u64(&c, &out->reserved) && cursor_u64(&c, &out->queued) &&
           cursor_u64(&c, &out->queued_bytes) && cursor_u32(&c, &states_n) && states_n <= UINT16_MAX &&
           cursor_bytes(&c, states_n, &out->states) && cursor_u32(&c, &ids_n) && ids_n <= UINT16_MAX &&
           cursor_bytes(&c, 2 * ids_n, &out->ids) &&
           cursor_bytes(&c, (uint32_t)cursor_left(&c), &out->tags) && out->low != 0 &&
           out->reserved >= out->low + states_n;
}

/* Writes the four numbers over those of a record that queue_state_read() has accepted. */
static inline void queue_state_update(uint8_t *record, const struct queue_state *s)
{
    be64_put(be64_put(be64_put(be64_put(record + 1, s->low), s->reserved), s->queued), s->queued_bytes);
}

struct session;
struct store_batch;

/* Puts the session's record into the batch. */
void queue_state_seal(struct session *s, struct store_batch *b, uint64_t reserved);

#endif
