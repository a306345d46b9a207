/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_JOURNAL_H
#define COVEY_STORAGE_JOURNAL_H

/* A store's write-ahead log. A commit that changes many scattered records would copy a page for each. So
 * under load it appends one record (journal_log.h) instead, and its changes stay in a memtable, where
 * readers find them. A full memtable is frozen, and flushed to the tables in the order of its keys, a slice
 * with each later commit. A record that was deleted meanwhile never reaches them.
 *
 * Conditions and prefixes are resolved before a change is recorded. So the records may be applied to tables
 * that have some of them already, which is what opening a store after a crash does. A commit goes straight to
 * the tables only when the journal is empty. Private to storage/store.c. */

#include "storage/overlay.h"

struct journal;

/* Reads the records into a memtable. ERR_CORRUPT: one is missing, or damaged beyond
 * correction. */
MUST_USE enum err journal_open(struct journal **out, struct store *s);
/* Flushes all that it can, and frees the journal. */
void journal_close(struct journal *j);
/* Frees the memory and writes nothing. NULL is fine. */
void journal_free(struct journal *j);

/* As the functions of store.h. */
MUST_USE enum err journal_commit(struct journal *j, const struct store_batch *const *batches, unsigned n,
                                 enum store_way way);
MUST_USE enum err journal_flush(struct journal *j, uint64_t cost_max);
bool journal_is_empty(struct journal *j);
uint64_t journal_count(struct journal *j, enum store_table t);

/* Opens the snapshot of o->tables, and sets the memtables and the commit that go with it. */
MUST_USE enum err journal_read_begin(struct journal *j, struct overlay *o);

#endif
