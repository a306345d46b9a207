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

/* To be submitted in order, each when the one before is applied. Begins as zeros. */
struct entries {
    struct store_batch *v;
    uint32_t n, cap;
};

/* Takes what is in the batch, and leaves it empty. An entry is longer than bytes_max only for one operation.
 */
void entries_of_batch(struct entries *out, struct store_batch *batch, size_t bytes_max);
/* The entries that an earlier leader has left undone; most often none. */
MUST_USE enum err entries_of_rows(struct entries *out, struct store *rows, size_t bytes_max);
/* Whether the rows of this snapshot may have only a part of a staged batch. */
bool entries_are_unfinished(struct store_reader *rows);
void entries_fini(struct entries *e);

#endif
