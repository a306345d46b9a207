/* SPDX-License-Identifier: Apache-2.0 */
/* Corrects one wrong bit in the structure of a leaf page: its bounds, or the offset, head or key of an entry.
 * The bit is found by trying. The page has to be consistent with it, and the entry has to pass its checksum
 * or name a table, so a correction is as sure as any other read. The same search serves a branch page. */
#include "storage/salvage/salvage_i.h"

#include "storage/checksum.h"
#include "storage/journal_ecc.h"
#include "storage/lmdb_pages.h"
#include "storage/lmdb_store.h"

struct leaf {
    const struct lmdb_pages *file;
    enum store_table table;
    uint8_t *page;
    unsigned suspect;    /* the first entry that cannot be read; the number of entries if there is none */
    bool was_consistent; /* so most tries pass that test, and are too many to correct a value in each */
    struct buffer room, corrected;
};

bool salvage_record_is_intact(enum store_table t, struct bytes key, struct bytes stored)
{
    if (!key.n || key.n > STORE_KEY_MAX || stored.n < CHECKSUM_BYTES)
        return false;
    const uint32_t n = stored.n - CHECKSUM_BYTES;
    return checksum(t, key, bytes_of(stored.p, n)) == be32_get(stored.p + n);
}

/* Each try weakens the checksum: at this size, one in a million records with more damage passes it. */
enum { CORRECTED_BYTES_MAX = 512 };

bool salvage_record_correct(struct buffer *room, enum store_table t, struct bytes *key, struct bytes *stored)
{
    if ((t != STORE_META && t != STORE_BANS) || !key->n || !stored->n ||
        (uint64_t)key->n + stored->n > CORRECTED_BYTES_MAX)
        return false;
    buffer_reset(room);
    buffer_put(room, *key);
    buffer_put(room, *stored);
    const struct bytes new_key = bytes_of(room->p, key->n),
                       new_stored = bytes_of(room->p + key->n, stored->n);
    for (size_t bit = 0; bit < 8 * (size_t)room->n; bit++) {
        room->p[bit / 8] ^= (uint8_t)(1u << bit % 8);
        if (salvage_record_is_intact(t, new_key, new_stored)) {
            *key = new_key;
            *stored = new_stored;
            return true;
        }
        room->p[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    return false;
}

/* Whether the entries fill the page exactly, in the order of their keys. */
static bool leaf_is_consistent(const struct leaf *l)
{
    size_t filled = lmdb_page_head(l->page).upper;
    struct lmdb_entry e, before = {0};
    for (unsigned i = 0, n = lmdb_page_entries(l->file, l->page); i < n; i++, before = e) {
        if (!lmdb_entry_get(l->file, l->page, i, &e) || bytes_cmp(before.key, e.key) >= 0)
            return false;
        filled += lmdb_entry_bytes(&e);
    }
    return filled == l->file->page_bytes;
}

static bool entry_is_readable(struct leaf *l, unsigned i, bool may_correct_value)
{
    struct lmdb_entry e;
    struct bytes stored;
    if (!lmdb_entry_get(l->file, l->page, i, &e))
        return false;
    if (l->table == STORE_TABLES)
        return salvage_table_of_head(e.key, e.data) != STORE_TABLES;
    return lmdb_entry_value(l->file, &e, &l->room, &stored) &&
           (salvage_record_is_intact(l->table, e.key, stored) ||
            (may_correct_value && journal_ecc_correct(&l->corrected, e.key, stored)));
}

/* Returns true, and leaves the bit flipped, if one of the n bytes at `at` had the wrong bit. */
static bool bits_try(struct leaf *l, size_t at, size_t n)
{
    for (size_t bit = 8 * at; bit < 8 * (at + n) && bit < 8 * l->file->page_bytes; bit++) {
        l->page[bit / 8] ^= (uint8_t)(1u << bit % 8);
        if (leaf_is_consistent(l) &&
            (l->suspect >= lmdb_page_entries(l->file, l->page) ||
             entry_is_readable(l, l->suspect, !l->was_consistent && l->table == STORE_JOURNAL)))
            return true;
        l->page[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    return false;
}

/* Behind the key may be the number of an overflow page. */
static bool suspect_correct(struct leaf *l)
{
    struct lmdb_entry e;
    uint16_t offset;
    const size_t slot = sizeof(struct lmdb_page_head) + l->suspect * sizeof offset;
    memcpy(&offset, l->page + slot, sizeof offset);
    const size_t rest = lmdb_entry_get(l->file, l->page, l->suspect, &e) && e.key.n <= STORE_KEY_MAX
                            ? e.key.n + (e.node.flags & LMDB_NODE_OVERFLOW ? e.data.n : 0)
                            : 0;
    return bits_try(l, offset, sizeof e.node + rest);
}

/* Whether the entries lie one behind the other from `upper` to the end of the page, each with one offset. */
static bool entries_tile_page(const struct lmdb_pages *f, const uint8_t *page)
{
    const struct lmdb_page_head head = lmdb_page_head(page);
    size_t ends = head.upper,
           filled = head.upper; /* each end is the start of another entry, or the page's end */
    struct lmdb_entry e;
    for (unsigned i = 0, n = lmdb_page_entries(f, page); i < n; i++) {
        if (!lmdb_entry_get(f, page, i, &e))
            return false;
        const size_t start = (size_t)(e.key.p - page) - sizeof e.node;
        ends ^= start ^ (start + lmdb_entry_bytes(&e));
        filled += lmdb_entry_bytes(&e);
    }
    return (head.flags == LMDB_PAGE_BRANCH || head.flags == LMDB_PAGE_LEAF) && filled == f->page_bytes &&
           ends == filled;
}

/* No checksum confirms a corrected branch, but a wrong result would only be another wrong pointer. */
bool salvage_branch_correct(const struct lmdb_pages *f, uint8_t *page)
{
    const struct lmdb_page_head head = lmdb_page_head(page);
    const size_t end =
        head.flags == LMDB_PAGE_BRANCH ? f->page_bytes : offsetof(struct lmdb_page_head, lower);
    if (entries_tile_page(f, page))
        return false;
    for (size_t bit = 8 * offsetof(struct lmdb_page_head, flags); bit < 8 * end; bit++) {
        page[bit / 8] ^= (uint8_t)(1u << bit % 8);
        if (entries_tile_page(f, page))
            return true;
        page[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    return false;
}

/* A peer can give back a row, but not a node's votes, its commits or the heads of its tables. */
static bool is_irreplaceable(enum store_table t)
{
    return t == STORE_TABLES || t == STORE_JOURNAL || t == STORE_META;
}

bool salvage_leaf_correct(const struct lmdb_pages *f, enum store_table t, uint8_t *page)
{
    struct leaf l = {.file = f, .table = t};
    l.page = page;
    l.was_consistent = leaf_is_consistent(&l);
    if (l.was_consistent && !is_irreplaceable(t))
        return false;
    const unsigned n = lmdb_page_entries(f, page);
    while (l.suspect < n && entry_is_readable(&l, l.suspect, t == STORE_JOURNAL))
        l.suspect++;
    const size_t bounds = offsetof(struct lmdb_page_head, lower); /* the offsets follow them */
    const bool is_corrected = (l.suspect < n && suspect_correct(&l)) ||
                              (!leaf_is_consistent(&l) && bits_try(&l, bounds, (2 + n) * sizeof(uint16_t)));
    buffer_fini(&l.room);
    buffer_fini(&l.corrected);
    return is_corrected;
}
