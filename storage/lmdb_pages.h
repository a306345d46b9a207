/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_LMDB_PAGES_H
#define COVEY_STORAGE_LMDB_PAGES_H

/* Reads the pages of an LMDB file that may be damaged, by pread() and without LMDB. No length or page number
 * of the file is trusted. Private to storage. */

#include "proto/base/buffer.h"
#include "storage/lmdb_format.h"

struct lmdb_pages {
    int fd;
    size_t page_bytes;
    size_t count; /* the whole pages that the file has */
};

/* A record of a leaf, or a child of a branch. */
struct lmdb_entry {
    struct lmdb_node node;
    struct bytes key;
    struct bytes data; /* of a leaf: the value, or the number of its overflow page */
    size_t pgno;       /* of the child, or of the overflow page */
};

/* A meta page, and the committed state that it names. */
struct lmdb_snapshot {
    struct lmdb_meta_page page;
    bool is_sound; /* LMDB would accept the page */
};

/* Finds the page size, and reads both meta pages. A page that cannot be read is all zeros. */
void lmdb_pages_init(struct lmdb_pages *f, int fd, struct lmdb_snapshot metas[LMDB_METAS]);
/* Returns false if the page cannot be read, or has the number of another one. One wrong bit is tolerated. */
bool lmdb_page_read(const struct lmdb_pages *f, size_t pgno, uint8_t *page);
struct lmdb_page_head lmdb_page_head(const uint8_t *page);
/* The number of entries that the page claims to have. */
unsigned lmdb_page_entries(const struct lmdb_pages *f, const uint8_t *page);
/* Returns false if the entry does not lie within the page. */
bool lmdb_entry_get(const struct lmdb_pages *f, const uint8_t *page, unsigned i, struct lmdb_entry *out);
/* The value of a leaf's entry. A large one is read into `room`. Returns false if it cannot be read. */
bool lmdb_entry_value(const struct lmdb_pages *f, const struct lmdb_entry *e, struct buffer *room,
                      struct bytes *value);

/* The page numbers in a record of the free list, as size_t. Returns false if the record is malformed. */
bool lmdb_free_record_read(struct bytes key, struct bytes value, size_t *txnid, struct bytes *pgnos);
/* If the transaction of `newer` has freed both root pages of `older`, returns its number, and else 0. That
 * proves the order of the two whatever their own numbers say: a later transaction cannot use those pages. */
size_t lmdb_meta_follows(const struct lmdb_pages *f, const struct lmdb_meta *newer,
                         const struct lmdb_meta *older);
/* Replaces a damaged meta page if the other one is proved to be the newer. Returns true if it has done so. */
bool lmdb_older_meta_repair(const char *path);

/* The room that an entry takes in its page, without its offset. */
static inline size_t lmdb_entry_bytes(const struct lmdb_entry *e)
{
    return (sizeof e->node + e->key.n + e->data.n + 1) & ~(size_t)1;
}

static inline size_t lmdb_size_at(const uint8_t *p)
{
    size_t n;
    memcpy(&n, p, sizeof n);
    return n;
}

#endif
