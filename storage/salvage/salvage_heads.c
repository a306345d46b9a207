/* SPDX-License-Identifier: Apache-2.0 */
/* The heads of the tables, which are the records of LMDB's main tree. They have no checksums, and without
 * that of the journal a salvage cannot tell what is lost. But most of their bits are known beforehand. */
#include "storage/salvage/salvage_i.h"

#include "storage/lmdb_pages.h"
#include "storage/lmdb_store.h"

enum { HEAD_WRONG_BITS_MAX = 2 };

static unsigned bits_differing(const void *a, const void *b, size_t n)
{
    unsigned bits = 0;
    for (size_t i = 0; i < n; i++)
        bits += (unsigned)__builtin_popcount(((const uint8_t *)a)[i] ^ ((const uint8_t *)b)[i]);
    return bits;
}

enum store_table salvage_table_of_head(struct bytes key, struct bytes value)
{
    for (enum store_table t = 0; t < STORE_TABLES && value.n == sizeof(struct lmdb_db_head); t++)
        if (bytes_eq(key, bytes_str(lmdb_table_names[t])))
            return t;
    return STORE_TABLES;
}

/* The root of an empty table has all bits set, and that of another one only a few. But a lost sector may read
 * as ones, and three counts hardly leave 0 by chance. */
void salvage_head_read(struct lmdb_db_head *out, const uint8_t *stored)
{
    static const struct lmdb_db_head empty = {.root = SIZE_MAX};
    memcpy(out, stored, sizeof *out);
    const bool counts_records = out->depth && out->leaf_pages && out->entries;
    if (!counts_records && bits_differing(out, &empty, sizeof empty) <= 4 * HEAD_WRONG_BITS_MAX)
        *out = empty;
}

bool salvage_head_search(const struct lmdb_pages *f, const uint8_t *page, enum store_table t,
                         struct lmdb_db_head *out)
{
    const struct bytes name = bytes_str(lmdb_table_names[t]);
    uint8_t node[sizeof(struct lmdb_node)];
    memcpy(node, &(struct lmdb_node){sizeof *out, LMDB_NODE_TABLE, (uint16_t)name.n}, sizeof node);
    const size_t n = sizeof node + name.n + sizeof *out;
    for (size_t end = f->page_bytes - n % 2;
         end >= n + sizeof(struct lmdb_page_head) && end - n >= lmdb_page_head(page).upper; end -= 2) {
        const uint8_t *at = page + end - n;
        if (bits_differing(at, node, sizeof node) + bits_differing(at + sizeof node, name.p, name.n) <=
            HEAD_WRONG_BITS_MAX) {
            salvage_head_read(out, at + sizeof node + name.n);
            return true;
        }
    }
    return false;
}
