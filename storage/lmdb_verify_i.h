/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_LMDB_VERIFY_I_H
#define COVEY_STORAGE_LMDB_VERIFY_I_H

/* The check of one page, which lmdb_verify.c, lmdb_path.c and lmdb_sums.c share. */

#include "storage/lmdb_format.h"
#include "storage/lmdb_store.h"

struct verifier {
    struct lmdb_store *store;
    int fd;
    size_t page_bytes;
    size_t last_pgno;
    uint8_t *claimed; /* a bit for each page that a tree or the free list refers to */
    unsigned found;   /* bit t: the main tree has table t */
    bool has_unknown; /* the main tree has a table of another name */
    bool is_main_damaged;
};

enum tree_kind { TREE_TABLE, TREE_MAIN, TREE_FREE };

/* A page to be verified, and what its parent says about it. */
struct subtree {
    enum tree_kind kind;
    size_t pgno;
    unsigned depth;         /* 1: a leaf */
    struct bytes low, high; /* low <= each key < high; empty: no bound */
    bool ignores_order;
};

/* A node of a page: a record of a leaf, or a child of a branch. */
struct entry {
    struct lmdb_node node;
    struct bytes key;
    const uint8_t *data;
};

static inline size_t entry_offset(const uint8_t *page, unsigned i)
{
    uint16_t offset;
    memcpy(&offset, page + sizeof(struct lmdb_page_head) + i * sizeof offset, sizeof offset);
    return offset;
}

static inline struct entry entry_at(const uint8_t *page, unsigned i)
{
    struct entry e;
    const uint8_t *p = page + entry_offset(page, i);
    memcpy(&e.node, p, sizeof e.node);
    e.key = bytes_of(p + sizeof e.node, e.node.key_bytes);
    e.data = e.key.p + e.key.n;
    return e;
}

static inline size_t entry_child(const struct entry *e)
{
    return (size_t)((uint64_t)e->node.flags << 32 | e->node.data_bytes);
}

/* Whether this head, of the page `pgno`, may be that of the entry's large value. */
static inline bool overflow_head_fits(const struct lmdb_page_head *head, size_t pgno, const struct entry *e,
                                      size_t page_bytes)
{
    return head->pgno == pgno && head->flags == LMDB_PAGE_OVERFLOW &&
           (uint64_t)head->pages * page_bytes >= sizeof *head + e->node.data_bytes;
}

/* The meta page of the last commit. Only the writer may ask. */
static inline struct lmdb_meta lmdb_mapped_meta(const struct lmdb_store *s)
{
    struct lmdb_meta_page page;
    memcpy(&page, s->map + s->txnid % LMDB_METAS * s->page_bytes, sizeof page);
    return page.meta;
}

static inline bool lmdb_pages_exist(const struct lmdb_store *s, size_t pgno, size_t n)
{
    const size_t last = lmdb_mapped_meta(s).last_pgno;
    return last < s->map_bytes / s->page_bytes && pgno >= LMDB_METAS && pgno <= last && n <= last - pgno + 1;
}

/* The number of entries; 0 if the page is not the expected one, or its entries do not fill it exactly from
 * `upper` on, or their keys are out of order. */
unsigned lmdb_page_verify(const struct verifier *v, const struct subtree *t, const uint8_t *page);

#endif
