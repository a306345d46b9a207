/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_SALVAGE_I_H
#define COVEY_STORAGE_SALVAGE_I_H

/* The state of a salvage, private to storage/salvage. */

#include "proto/base/buffer.h"
#include "storage/memtable.h"
#include "storage/salvage/salvage.h"

#include <limits.h>

/* Where the file has a value. With offset 0, the value follows this struct in memory. */
struct salvage_place {
    uint64_t offset;
    uint32_t n, sum;
};

struct salvage {
    char *dir;
    char aside[PATH_MAX];
    int lock_fd, fd;
    /* The values are places. A damaged record of the journal is there too, under a key of another length that
     * follows the key of the record before it. */
    struct memtable *records;
    struct memtable *suspects;
    struct salvage_losses losses;
    bool is_exact;           /* see salvage_open_exact() */
    bool is_journal_counted; /* `unread` of the journal is exact */
    bool has_read_failed;    /* of a value that was intact, or of the journal's file */
    struct buffer value;
    const char *why;
};

/* salvage_index.c */
void salvage_place_put(struct salvage *s, enum store_table t, struct bytes key, struct salvage_place place);
/* Keeps the value in memory. */
void salvage_value_put(struct salvage *s, enum store_table t, struct bytes key, struct bytes value);
struct salvage_place salvage_place_of(const struct memtable_node *node);
/* Reads the bytes into s->value, without a look at their checksum. */
bool salvage_place_read(struct salvage *s, struct salvage_place place);
/* The format of the old store; 0 if that record is lost. */
uint32_t salvage_format(struct salvage *s);
void salvage_suspect_add(struct salvage *s, enum store_table t, struct bytes key);
void salvage_key_delete(struct memtable *m, enum store_table t, struct bytes key);

/* salvage_pages.c: fills the index from the file. `checkpoint` may be NULL. */
struct lmdb_meta;
void salvage_pages_read(struct salvage *s, const struct lmdb_meta *checkpoint);

/* salvage_leaf.c. `stored` ends with its checksum. */
bool salvage_record_is_intact(enum store_table t, struct bytes key, struct bytes stored);
/* Corrects one wrong bit in a small record whose loss would close the node or cost its votes. On success,
 * *key and *stored point into `room`. */
bool salvage_record_correct(struct buffer *room, enum store_table t, struct bytes *key, struct bytes *stored);
struct lmdb_pages;
/* Returns true if it has corrected a wrong bit in this copy of a leaf page. STORE_TABLES: the main tree. */
bool salvage_leaf_correct(const struct lmdb_pages *f, enum store_table t, uint8_t *page);
/* The same for the layout of a branch page, and for the flags that say what a page is. */
bool salvage_branch_correct(const struct lmdb_pages *f, uint8_t *page);

/* salvage_heads.c. The table whose head is this record of LMDB's main tree, or STORE_TABLES. */
enum store_table salvage_table_of_head(struct bytes key, struct bytes value);
struct lmdb_db_head;
void salvage_head_read(struct lmdb_db_head *out, const uint8_t *stored);
/* Looks for a head by its name, in a leaf of the main tree whose offsets or entries are damaged. */
bool salvage_head_search(const struct lmdb_pages *f, const uint8_t *page, enum store_table t,
                         struct lmdb_db_head *out);

/* salvage_journal.c: applies the journal's records to the other tables of the index. */
void salvage_journal_apply(struct salvage *s);

#endif
