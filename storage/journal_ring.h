/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_JOURNAL_RING_H
#define COVEY_STORAGE_JOURNAL_RING_H

/* Records in the journal's file, which is a ring buffer: block n lies at n modulo its size. A record begins a
 * new block, so no write touches an acknowledged one, and it is synced before the next one is written. The
 * file grows ahead of need, by empty blocks, so that a sync has no metadata to write. */

#include "proto/base/buffer.h"
#include "storage/journal_file.h"

/* The blocks that count. They have one record at least. */
struct journal_range {
    uint64_t first;
    uint64_t end; /* 0: up to the last complete record */
};

/* Begins as zeros, but for `file`. */
struct journal_ring {
    struct journal_file *file;
    uint32_t blocks;     /* that this ring has written to the file; 0: it needs a new file */
    uint64_t last, next; /* the first blocks of the last record, and of the next one */
};

/* Gives up all records. Returns the number of the next block, which lies at the start of the file. */
uint64_t journal_ring_restart(struct journal_ring *r);
/* Writes and syncs a record, and keeps the blocks from `first` on. Returns false if the ring is full or the
 * disk fails; the ring then takes no record before a restart. */
MUST_USE bool journal_ring_append(struct journal_ring *r, uint64_t first, struct bytes record);
/* Whether the disk returns that block without any damage. */
bool journal_ring_verify(struct journal_ring *r, uint64_t number);

/* Begins as zeros, but for `file` and `range`. With a range of zeros, it reads all that the file has since
 * the last restart. The caller frees `record`. */
struct journal_walk {
    struct journal_file *file;
    struct journal_range range;
    uint64_t at, last; /* the next block; the first block of the last record of which the file has a trace */
    struct buffer record;
    enum err result; /* of that record; after ERR_CORRUPT and ERR_IO, any part of it may be wrong */
    bool is_partial; /* whole blocks of it are missing */
    bool has_damage; /* so far, also if it was corrected */
};
/* Returns false behind the last record, and then range.end is set. A torn write is no record. */
bool journal_walk_next(struct journal_walk *w);

#endif
