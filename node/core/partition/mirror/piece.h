/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_MIRROR_PIECE_H
#define COVEY_CORE_MIRROR_PIECE_H

/* The formats of mirrors. docs/internals/mirrors.md has the design.
 *
 *     an entry of a piece  u8 enum piece_op | u8 table | u8 length, key | be32 length, value
 *
 * A partition keeps the copies in the tables of the originals:
 *
 *     key    be64 owner | the original's key
 *     value  be64 what turns the owner's time into the partition's | the original's value
 *
 * A delayed message that was taken over leaves a tombstone in STORE_META: "taken/" | the key of its copy.
 * Under "taken/" | be64 owner is the owner's run (roam/runs.h) as of the last change of its copies. */

#include "node/core/partition/state.h"
#include "proto/base/hash.h"
#include "storage/batch.h"

enum { MIRROR_KEY_MAX = 32, OWNER_N = 8, SHIFT_N = 8 };

enum piece_op {
    PIECE_PUT,
    PIECE_DELETE,
    /* A comparison lists the rows of a table in order, and so also says which rows are not there. */
    PIECE_FROM, /* the list begins behind this key, or with an empty key at the table's start */
    PIECE_NEXT,
    PIECE_END,  /* of the table */
    PIECE_RUNS, /* the first entry, for leaders from 0.5.0 on: its value is the owner's list of runs */
    PIECE_OPS,
};

enum piece_result_code {
    MIRRORED_DONE,
    MIRRORED_AGAIN,    /* the piece was not applied to its end */
    MIRRORED_NO_ROOM,  /* only its deletions were applied */
    MIRRORED_OUTDATED, /* nothing was applied; in place of tombstones comes the run that the owner lacks */
};

struct piece_entry {
    enum piece_op op;
    enum store_table table;
    struct bytes key, value;
};

void piece_entry_add(struct buffer *b, const struct piece_entry *e);
/* False: no sound entry follows. The cursor then stays where it is. */
bool piece_entry_take(struct cursor *c, struct piece_entry *out);

static inline bool is_mirrored(enum store_table table)
{
    return table == STORE_REQUESTS || table == STORE_DELAYED;
}

/* An owner is a member, or else a leadership: see interim.h. */
static inline uint64_t owner_of_member(uint64_t member)
{
    return member | 1ull << 63;
}
static inline uint64_t owner_of_leadership(const struct leadership *lead)
{
    return hash_u64(lead->epoch, lead->group_id) >> 1;
}
static inline bool owner_is_member(uint64_t owner)
{
    return owner >> 63;
}

/* Room for the key of a copy or of a tombstone. */
struct copy_key {
    uint8_t b[sizeof "taken/" + OWNER_N + MIRROR_KEY_MAX];
};
/* With an empty key, both give the prefix of all that the owner has. */
struct bytes copy_key(struct copy_key *out, uint64_t owner, struct bytes key);
struct bytes tombstone_key(struct copy_key *out, uint64_t owner, struct bytes key);
/* Puts a copy into the partition's next batch. */
void copy_put(struct partition *p, uint64_t owner, const struct piece_entry *e, uint64_t shift_ms);

#endif
