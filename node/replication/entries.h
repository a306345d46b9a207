/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_REPLICATION_ENTRIES_H
#define COVEY_REPLICATION_ENTRIES_H

/* A partition's batch as entries of Raft's log. A batch that is too large for one entry still takes effect as
 * a whole or not at all, by redo logging: first its operations are staged as rows, the last of them with a
 * commit record; then they are carried out. A new leader finishes or drops what is staged, before it loads
 * the rows.
 *
 *     STORE_META  "redo/" | be32 number   u8 kind | u8 table | be16 length, key | value
 *                 "redo"                  empty: the commit record */

#include "storage/store.h"

/* Makes the entries one at a time, each when the one before is applied: the thread that copies them also
 * sends the leader's heartbeats. Begins as zeros. */
struct entries {
    enum { ENTRIES_NONE, ENTRIES_WHOLE, ENTRIES_STAGE, ENTRIES_CARRY_OUT, ENTRIES_RECOVER } next;
    struct store_batch entry; /* the last one that was made */
    struct store_batch batch;
    size_t at;       /* in the batch */
    uint32_t number; /* of the operation there */
    struct store *rows;
};

/* Takes what is in the batch, and leaves it empty. Up to whole_max bytes, it becomes one entry. */
void entries_of_batch(struct entries *out, struct store_batch *batch, size_t whole_max);
/* The entries that an earlier leader has left undone; most often none. Borrows the rows. */
void entries_of_rows(struct entries *out, struct store *rows);
/* Makes e->entry. A part of a staged batch is longer than part_max only for one operation. ERR_NOTFOUND:
 * there are no more. Other errors are those of the rows. */
MUST_USE enum err entries_next(struct entries *e, size_t part_max);
/* Whether the rows of this snapshot may have only a part of a staged batch. */
bool entries_are_unfinished(struct store_reader *rows);
void entries_fini(struct entries *e);

#endif
