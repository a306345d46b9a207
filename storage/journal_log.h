/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_JOURNAL_LOG_H
#define COVEY_STORAGE_JOURNAL_LOG_H

/* Where the records of a journal are stored. They form one sequence in a table of the store:
 *
 *     STORE_JOURNAL  key    be64 number, without gaps
 *                    value  changes: u8 table | u8 1 put, 0 delete | be16 length, key | be32 length, value
 *                           The last one has the sums of journal_ecc.h.
 *
 * One of them may be the *anchor*, which stands for a range of records in the journal's file
 * (journal_ring.h). In place of changes it has: u8 255 | be64 first | be64 end. While the range has no end, a
 * commit writes only to that file. The table takes the records when the file is not allowed, is full, has
 * failed or was left by a crash. Such a range gets its end, and a new one begins when it is flushed. Private
 * to storage. */

#include "storage/journal_ring.h"
#include "storage/store.h"

/* Begins as zeros, but for `store` and ring.file. */
struct journal_log {
    struct store *store;
    uint64_t first, next;  /* the numbers of the records in the table */
    uint64_t flushed;      /* the tables have all that the records below this have */
    uint64_t frozen_end;   /* the same when the frozen memtable is flushed */
    uint64_t frozen_block; /* where the range may begin then; 0: where it does now */

    struct journal_ring ring;
    uint64_t anchor;            /* its number */
    struct journal_range range; /* as the anchor has it; zeros: there is no anchor */
    bool is_appending;          /* the next record goes to the file */
    uint64_t retry_number;      /* after a failure, no range begins before this record */
    uint64_t scrub_block;       /* the next one to verify; 0: none is due */
};

/* Returns false if the record is no anchor. */
bool journal_anchor_read(struct bytes record, struct journal_range *out);

/* Calls fn for each record, oldest first, within the snapshot of a raw reader. ERR_CORRUPT: one is missing,
 * or damaged beyond correction. */
typedef enum err journal_record_fn(void *ctx, struct bytes record);
MUST_USE enum err journal_log_load(struct journal_log *l, struct store_reader *r, journal_record_fn *fn,
                                   void *ctx);

/* Makes the record durable in the file. Returns false if it has to go to the table. */
MUST_USE bool journal_log_append(struct journal_log *l, struct bytes changes);
/* Whether the file needs a flush, to take more records. */
bool journal_log_needs_flush(const struct journal_log *l);
/* The records so far are those of the frozen memtable. */
void journal_log_freeze(struct journal_log *l);

struct journal_log_step {
    struct bytes changes; /* for a new record of the table; may be empty */
    bool is_flushed;      /* the batch has the rest of the frozen memtable */
    bool is_last;         /* and the active one is empty, so all records go */
    bool is_idle;         /* no commit waits */
};
/* One transaction: the batch, the new record, and the end of old records. */
MUST_USE enum err journal_log_commit(struct journal_log *l, struct store_batch *batch,
                                     const struct journal_log_step *step);
/* Gives the file's room back to the disk. The log is empty. */
void journal_log_remove_file(struct journal_log *l);

#endif
