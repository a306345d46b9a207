/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lmdb_verify_i.h"

#include "proto/base/mem.h"
#include "storage/lmdb_format.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

/* Finds the damaged pages of a file before LMDB maps it. LMDB trusts the offsets and lengths in a page, and a
 * writer works on copies in the heap: with a damaged page it overwrites other memory of the process. So every
 * tree is walked once, by pread. Values are not read, they have checksums. */

/* A larger table is left to the scrub (lmdb_path_verify()), because a start must not take minutes: a
 * supervisor would end it. With pages of 4 KiB this is 1 GiB. */
enum { TABLE_READS_MAX = 1 << 18 };

enum { CACHE_LINE_BYTES = 64 };

static void subtree_verify(struct verifier *v, const struct subtree *t);

static void damage_add(struct verifier *v, size_t pgno)
{
    struct lmdb_damage *d = &v->store->damage;
    d->pages = mem_room(d->pages, d->pages_n, &d->pages_cap, sizeof *d->pages);
    d->pages[d->pages_n++] = pgno;
}

/* Marks n pages as referred to. False if one of them is outside the file, or was referred to before. */
static bool pages_claim(struct verifier *v, size_t pgno, size_t n)
{
    if (pgno < LMDB_METAS || pgno > v->last_pgno || n > v->last_pgno - pgno + 1)
        return false;
    for (size_t i = pgno; i < pgno + n; i++) {
        if (v->claimed[i / 8] >> i % 8 & 1)
            return false;
        v->claimed[i / 8] |= (uint8_t)(1u << i % 8);
    }
    return true;
}

/* Returns false in an outage of the disk, which the caller of lmdb_verify() learns from disk_outages(). */
static bool page_read(const struct verifier *v, size_t pgno, void *out, size_t n)
{
    return disk_read(v->fd, out, n, (off_t)(pgno * v->page_bytes)) == (ssize_t)n;
}

static size_t size_get(const uint8_t *p)
{
    size_t n;
    memcpy(&n, p, sizeof n);
    return n;
}

/* The bytes that an entry takes in its page; 0 if its flags are impossible. */
static uint64_t entry_bytes(const struct subtree *t, const struct entry *e)
{
    uint64_t n = sizeof e->node + e->key.n;
    if (t->depth == 1) {
        bool is_big = t->kind != TREE_MAIN && e->node.flags == LMDB_NODE_OVERFLOW;
        bool is_table = e->node.flags == LMDB_NODE_TABLE && e->node.data_bytes == sizeof(struct lmdb_db_head);
        if (t->kind == TREE_MAIN ? !is_table : !is_big && e->node.flags)
            return 0;
        n += is_big ? sizeof(size_t) : e->node.data_bytes;
    }
    return n + n % 2;
}

/* The keys of the free list are transaction numbers, in the byte order of the machine. */
static int key_cmp(enum tree_kind kind, struct bytes a, struct bytes b)
{
    if (kind != TREE_FREE)
        return bytes_cmp(a, b);
    return (size_get(a.p) > size_get(b.p)) - (size_get(a.p) < size_get(b.p));
}

static bool key_is_in_order(const struct subtree *t, struct bytes before, struct bytes key, bool is_last)
{
    if (t->kind == TREE_FREE ? key.n != sizeof(size_t) : key.n == 0 || key.n > STORE_KEY_MAX)
        return false;
    if (t->ignores_order)
        return true;
    if (is_last && t->high.n && key_cmp(t->kind, key, t->high) >= 0)
        return false;
    return before.n ? key_cmp(t->kind, before, key) < 0 : !t->low.n || key_cmp(t->kind, t->low, key) <= 0;
}

unsigned lmdb_page_verify(const struct verifier *v, const struct subtree *t, const uint8_t *page)
{
    struct lmdb_page_head head;
    memcpy(&head, page, sizeof head);
    if (head.pgno != t->pgno || head.flags != (t->depth == 1 ? LMDB_PAGE_LEAF : LMDB_PAGE_BRANCH) ||
        head.lower < sizeof head || head.lower % 2 || head.lower > head.upper || head.upper > v->page_bytes)
        return 0;
    const unsigned n = (unsigned)(head.lower - sizeof head) / 2;
    struct bytes before = bytes_of(NULL, 0);
    uint64_t used = 0;
    for (size_t at = head.upper; at < v->page_bytes;
         at += CACHE_LINE_BYTES) /* the entries lie in any order */
        __builtin_prefetch(page + at);
    for (unsigned i = 0; i < n; i++) {
        size_t offset = entry_offset(page, i);
        if (offset < head.upper || offset % 2 || offset + sizeof(struct lmdb_node) > v->page_bytes)
            return 0;
        struct lmdb_node node;
        memcpy(&node, page + offset, sizeof node);
        if (offset + sizeof node + node.key_bytes > v->page_bytes)
            return 0;
        const struct entry e = entry_at(page, i);
        uint64_t bytes = entry_bytes(t, &e);
        if (!bytes || offset + bytes > v->page_bytes)
            return 0;
        used += bytes;
        if (t->depth > 1 && i == 0) /* LMDB ignores the first key of a branch */
            continue;
        if (!key_is_in_order(t, before, e.key, i + 1 == n))
            return 0;
        before = e.key;
    }
    return used == v->page_bytes - head.upper ? n : 0;
}

/* Asks for all children at once: a cold disk answers that much faster than one read after the other. */
static void children_prefetch(const struct verifier *v, const uint8_t *page, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        const struct entry e = entry_at(page, i);
        (void)posix_fadvise(v->fd, (off_t)(entry_child(&e) * v->page_bytes), (off_t)v->page_bytes,
                            POSIX_FADV_WILLNEED);
    }
}

static bool branch_verify(struct verifier *v, const struct subtree *t, const uint8_t *page, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        const struct entry e = entry_at(page, i);
        if (!pages_claim(v, entry_child(&e), 1))
            return false;
    }
    children_prefetch(v, page, n);
    for (unsigned i = 0; i < n; i++) {
        const struct entry e = entry_at(page, i);
        subtree_verify(v, &(struct subtree){.kind = t->kind,
                                            .pgno = entry_child(&e),
                                            .depth = t->depth - 1,
                                            .low = i ? e.key : t->low,
                                            .high = i + 1 < n ? entry_at(page, i + 1).key : t->high});
    }
    return true;
}

/* Verifies the pages of a value that is too large for its leaf. False if the leaf itself is wrong. */
static bool overflow_verify(struct verifier *v, const struct entry *e)
{
    struct lmdb_page_head head;
    const size_t pgno = size_get(e->data);
    if (!pages_claim(v, pgno, 1))
        return false;
    if (!page_read(v, pgno, &head, sizeof head))
        return true;
    bool is_whole = overflow_head_fits(&head, pgno, e, v->page_bytes) &&
                    (head.pages == 1 || pages_claim(v, pgno + 1, head.pages - 1));
    if (!is_whole)
        damage_add(v, pgno);
    return true;
}

/* A record of the free list is a count and that many page numbers. The writer overwrites these pages, so no
 * tree may have one of them. */
static bool free_pages_claim(struct verifier *v, const uint8_t *list, size_t bytes)
{
    if (bytes < sizeof(size_t) || size_get(list) >= bytes / sizeof(size_t))
        return false;
    for (size_t i = size_get(list); i > 0; i--) {
        if (!pages_claim(v, size_get(list + i * sizeof(size_t)), 1))
            return false;
    }
    return true;
}

static bool free_record_verify(struct verifier *v, const struct entry *e)
{
    if (!e->node.flags)
        return free_pages_claim(v, e->data, e->node.data_bytes);
    const uint32_t damaged = v->store->damage.pages_n;
    const size_t head_bytes = sizeof(struct lmdb_page_head), bytes = head_bytes + e->node.data_bytes;
    if (bytes / v->page_bytes > v->last_pgno || !overflow_verify(v, e) || v->store->damage.pages_n > damaged)
        return false;
    uint8_t *run = mem_alloc(bytes);
    bool is_whole = !page_read(v, size_get(e->data), run, bytes) ||
                    free_pages_claim(v, run + head_bytes, e->node.data_bytes);
    free(run);
    return is_whole;
}

/* False if the head of the tree is impossible. */
static bool tree_verify(struct verifier *v, enum tree_kind kind, const struct lmdb_db_head *db)
{
    if (db->root == SIZE_MAX)
        return db->entries == 0;
    if (db->depth == 0 || db->depth > LMDB_DEPTH_MAX || !pages_claim(v, db->root, 1))
        return false;
    subtree_verify(v, &(struct subtree){.kind = kind, .pgno = db->root, .depth = db->depth});
    return true;
}

static bool is_too_large(const struct lmdb_db_head *db)
{
    const size_t large_values = db->overflow_pages < db->entries ? db->overflow_pages : db->entries;
    return db->branch_pages + db->leaf_pages + large_values > TABLE_READS_MAX;
}

/* A record of the main tree is the head of a table. A table of a later version is never opened here. */
static bool table_verify(struct verifier *v, const struct entry *e)
{
    struct lmdb_store *s = v->store;
    struct lmdb_db_head db;
    char path[LOG_ESCAPED_MAX];
    unsigned t = 0;
    while (t < STORE_TABLES && !bytes_eq(e->key, bytes_str(lmdb_table_names[t])))
        t++;
    if (t == STORE_TABLES) {
        v->has_unknown = true;
        return true;
    }
    v->found |= 1u << t;
    memcpy(&db, e->data, sizeof db);
    if (!db.flags && is_too_large(&db)) {
        LOG(s->log, LOG_NOTICE, "storage not_verified table=%s reason=\"too large\"", lmdb_table_names[t]);
        return true;
    }
    const uint32_t before = s->damage.pages_n;
    if (db.flags || !tree_verify(v, TREE_TABLE, &db))
        return false;
    if (s->damage.pages_n > before) {
        s->damage.tables |= 1u << t;
        store_damage_note(&s->base, (enum store_table)t, bytes_of(NULL, 0));
        LOG(s->log, LOG_ERROR, "storage damaged path=\"%s\" table=%s pages=%u",
            log_escape(path, bytes_str(s->path)), lmdb_table_names[t], s->damage.pages_n - before);
    }
    return true;
}

static bool leaf_verify(struct verifier *v, const struct subtree *t, const uint8_t *page, unsigned n)
{
    bool is_whole = true;
    for (unsigned i = 0; is_whole && i < n; i++) {
        const struct entry e = entry_at(page, i);
        if (t->kind == TREE_MAIN)
            is_whole = table_verify(v, &e);
        else if (t->kind == TREE_FREE)
            is_whole = free_record_verify(v, &e);
        else if (e.node.flags)
            is_whole = overflow_verify(v, &e);
    }
    return is_whole;
}

static void subtree_verify(struct verifier *v, const struct subtree *t)
{
    uint8_t *page = mem_alloc(v->page_bytes);
    if (page_read(v, t->pgno, page, v->page_bytes)) {
        unsigned n = lmdb_page_verify(v, t, page);
        if (!n || !(t->depth > 1 ? branch_verify(v, t, page, n) : leaf_verify(v, t, page, n))) {
            damage_add(v, t->pgno);
            v->is_main_damaged |= t->kind == TREE_MAIN;
        }
    }
    free(page);
}

/* Why the file cannot be used at all, or NULL. */
static const char *trees_verify(struct verifier *v, const struct lmdb_meta *m)
{
    struct lmdb_store *s = v->store;
    char path[LOG_ESCAPED_MAX];
    if (m->dbs[1].flags || !tree_verify(v, TREE_MAIN, &m->dbs[1]) || v->is_main_damaged)
        return "the list of tables is damaged";
    /* An older version lacks tables and a newer one has more. Both at once is a damaged name, and LMDB would
     * create the missing table empty. */
    if (v->has_unknown && v->found != (1u << STORE_TABLES) - 1)
        return "the name of a table is damaged";
    if (s->damage.tables & 1u << STORE_META)
        return "the table of users, keys and rules is damaged";
    const uint32_t before = s->damage.pages_n;
    if (!tree_verify(v, TREE_FREE, &m->dbs[0]))
        return "the list of free pages is damaged";
    if (s->damage.pages_n > before) {
        store_damage_note(&s->base, STORE_FREE_LIST, bytes_of(NULL, 0));
        LOG(s->log, LOG_ERROR, "storage damaged path=\"%s\" free_list_pages=%u",
            log_escape(path, bytes_str(s->path)), s->damage.pages_n - before);
    }
    return NULL;
}

enum err lmdb_verify(struct lmdb_store *s, const struct lmdb_file_info *info, const char **why)
{
    struct lmdb_meta_page meta;
    struct verifier v = {
        .store = s, .fd = open(s->path, O_RDONLY | O_CLOEXEC), .page_bytes = info->page_bytes};
    if (v.fd < 0) {
        *why = strerror(errno);
        return ERR_IO;
    }
    *why = "cannot be read";
    enum err e = lmdb_file_meta_get(v.fd, info->page_bytes, info->txnid, &meta);
    if (e == OK) {
        v.last_pgno = meta.meta.last_pgno;
        v.claimed = mem_zalloc(v.last_pgno / 8 + 1);
        *why = trees_verify(&v, &meta.meta);
        e = *why ? ERR_CORRUPT : OK;
        free(v.claimed);
    }
    close(v.fd);
    return e;
}
