/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_DAMAGE_H
#define COVEY_STORAGE_DAMAGE_H

/* An LMDB store notes each damaged record and page that it meets, whoever reads. So a reader only has to skip
 * what is damaged, and the store's owner decides in one place what follows from it. A record is noted only
 * when a read returns it: until the flush, the tables still have those that the journal has replaced. */

#include "storage/store.h"

/* Stands for LMDB's list of free pages, in place of a table. */
#define STORE_FREE_LIST STORE_TABLES

/* An empty key stands for one or more pages of the table. The key of a record may itself be damaged. */
typedef void store_damage_fn(void *ctx, enum store_table table, struct bytes key);

/* Calls fn, which may read the store, for the notes since the last call. The store keeps a limited number of
 * them, and each only once. Any thread. */
void store_damage_take(struct store *s, store_damage_fn *fn, void *ctx);
/* Returns true if a table has a page that cannot be used. Commits fail when they need it. */
bool store_has_damaged_pages(struct store *s);
/* The name of a table in the file, or "free_list". */
const char *store_table_name(enum store_table t);

/* Returns false unless the key has a record with a wrong checksum. *stored then is its value and that
 * checksum, and has to be read as untrusted input. */
bool store_damaged_get(struct store_reader *r, enum store_table t, struct bytes key, struct bytes *stored);

/* The two checksums of a damaged record, by which a whole copy of it can be recognized. */
struct damage_sums {
    uint32_t stored, computed; /* the first is right unless the damage is in it, and then the second is */
};
/* `stored` is from store_damaged_get(). Cuts the checksum off it. */
struct damage_sums damage_sums_take(enum store_table t, struct bytes key, struct bytes *stored);
bool damage_sums_match(struct damage_sums sums, enum store_table t, struct bytes key, struct bytes value);

/* Appends a condition, as in batch.h: the next operation, which has to put or delete this key, is skipped if
 * the key has a whole value of at least STORE_RANK_N bytes. */
void store_batch_unless_whole(struct store_batch *b, enum store_table t, struct bytes key);

/* ---- for the kinds of stores ---- */

struct damage_notes *damage_notes_new(void);
void damage_notes_free(struct damage_notes *notes);
/* Any thread. */
void store_damage_note(struct store *s, enum store_table t, struct bytes key);

#endif
