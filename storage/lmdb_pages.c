/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lmdb_pages.h"

#include "storage/checksum.h"
#include "storage/lmdb_store.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

enum { SPARE_PAGES = 1 << 20 };

static bool range_read(int fd, void *out, size_t n, size_t at)
{
    return disk_read(fd, out, n, (off_t)at) == (ssize_t)n;
}

static struct lmdb_snapshot meta_read(int fd, unsigned slot, size_t page_bytes)
{
    struct lmdb_snapshot m;
    if (!range_read(fd, &m.page, sizeof m.page, slot * page_bytes))
        return (struct lmdb_snapshot){0};
    m.is_sound = lmdb_meta_is_sound(&m.page, slot) && m.page.meta.dbs[0].pad == page_bytes;
    return m;
}

/* The second meta page lies at the page size, so the magic number there tells that size best. */
static size_t page_bytes_find(int fd)
{
    for (size_t n = LMDB_PAGE_BYTES_MIN; n <= LMDB_PAGE_BYTES_MAX; n *= 2)
        if (meta_read(fd, 1, n).page.meta.magic == (uint32_t)LMDB_META_MAGIC)
            return n;
    for (size_t n = LMDB_PAGE_BYTES_MIN; n <= LMDB_PAGE_BYTES_MAX; n *= 2)
        if (meta_read(fd, 0, n).is_sound)
            return n;
    return (size_t)sysconf(_SC_PAGESIZE);
}

void lmdb_pages_init(struct lmdb_pages *f, int fd, struct lmdb_snapshot metas[LMDB_METAS])
{
    struct stat st;
    *f = (struct lmdb_pages){.fd = fd, .page_bytes = page_bytes_find(fd)};
    f->count = fstat(fd, &st) == 0 ? (size_t)st.st_size / f->page_bytes : 0;
    for (unsigned slot = 0; slot < LMDB_METAS; slot++)
        metas[slot] = meta_read(fd, slot, f->page_bytes);
    /* A write to a wrong page number may have made the file longer by a huge hole. The sum leaves a margin
     * for a damaged meta page. */
    const size_t most = metas[0].page.meta.last_pgno + metas[1].page.meta.last_pgno + SPARE_PAGES;
    if (metas[0].is_sound && metas[1].is_sound && most < f->count)
        f->count = most;
}

/* ---- pages ---- */

struct lmdb_page_head lmdb_page_head(const uint8_t *page)
{
    struct lmdb_page_head head;
    memcpy(&head, page, sizeof head);
    return head;
}

static bool differ_in_one_bit_at_most(uint64_t a, uint64_t b)
{
    return ((a ^ b) & ((a ^ b) - 1)) == 0;
}

bool lmdb_page_read(const struct lmdb_pages *f, size_t pgno, uint8_t *page)
{
    if (pgno < LMDB_METAS || pgno >= f->count ||
        !range_read(f->fd, page, f->page_bytes, pgno * f->page_bytes))
        return false;
    return differ_in_one_bit_at_most(lmdb_page_head(page).pgno, pgno);
}

unsigned lmdb_page_entries(const struct lmdb_pages *f, const uint8_t *page)
{
    const struct lmdb_page_head head = lmdb_page_head(page);
    const size_t end = head.lower < f->page_bytes ? head.lower : f->page_bytes;
    return end < sizeof head ? 0 : (unsigned)(end - sizeof head) / 2;
}

/* The gap below `upper` has what is left of deleted records. */
bool lmdb_entry_get(const struct lmdb_pages *f, const uint8_t *page, unsigned i, struct lmdb_entry *out)
{
    const struct lmdb_page_head head = lmdb_page_head(page);
    uint16_t offset;
    memcpy(&offset, page + sizeof head + i * sizeof offset, sizeof offset);
    if (offset < head.upper || offset + sizeof out->node > f->page_bytes)
        return false;
    memcpy(&out->node, page + offset, sizeof out->node);
    const size_t key_at = offset + sizeof out->node;
    const bool is_branch = head.flags == LMDB_PAGE_BRANCH;
    const bool is_large = !is_branch && out->node.flags & LMDB_NODE_OVERFLOW;
    const uint32_t data_n = is_branch ? 0 : is_large ? sizeof(size_t) : out->node.data_bytes;
    struct cursor c = cursor_of(bytes_of(page + key_at, f->page_bytes - key_at));
    if (!cursor_bytes(&c, out->node.key_bytes, &out->key) || !cursor_bytes(&c, data_n, &out->data))
        return false;
    out->pgno = is_large ? lmdb_size_at(out->data.p) : 0;
    if (is_branch)
        out->pgno = (size_t)((uint64_t)out->node.flags << 32 | out->node.data_bytes);
    return true;
}

/* The head of the overflow page has to confirm the length, so that a wrong one costs no time. It may have one
 * wrong bit. */
bool lmdb_entry_value(const struct lmdb_pages *f, const struct lmdb_entry *e, struct buffer *room,
                      struct bytes *value)
{
    struct lmdb_page_head head;
    const uint64_t n = e->node.data_bytes;
    *value = e->data;
    if (!(e->node.flags & LMDB_NODE_OVERFLOW))
        return true;
    if (e->pgno >= f->count || n > STORE_VALUE_MAX + CHECKSUM_BYTES ||
        sizeof head + n > (uint64_t)(f->count - e->pgno) * f->page_bytes ||
        !range_read(f->fd, &head, sizeof head, e->pgno * f->page_bytes))
        return false;
    const uint64_t pages = (sizeof head + n + f->page_bytes - 1) / f->page_bytes;
    if (pages <= head.pages ? !differ_in_one_bit_at_most(head.pgno, e->pgno)
                            : head.pgno != e->pgno || !differ_in_one_bit_at_most(head.pages, pages))
        return false;
    room->n = 0;
    uint8_t *p = buffer_add(room, n);
    *value = bytes_of(p, n);
    return range_read(f->fd, p, n, e->pgno * f->page_bytes + sizeof head);
}

/* ---- the order of the meta pages ---- */

bool lmdb_free_record_read(struct bytes key, struct bytes value, size_t *txnid, struct bytes *pgnos)
{
    if (key.n != sizeof(size_t) || value.n < sizeof(size_t) ||
        lmdb_size_at(value.p) >= value.n / sizeof(size_t))
        return false;
    *txnid = lmdb_size_at(key.p);
    *pgnos = bytes_of(value.p + sizeof(size_t), lmdb_size_at(value.p) * sizeof(size_t));
    return true;
}

static bool last_entry_find(const struct lmdb_pages *f, size_t pgno, uint8_t *page, struct lmdb_entry *out)
{
    for (unsigned depth = 0; depth < LMDB_DEPTH_MAX && lmdb_page_read(f, pgno, page); depth++) {
        const unsigned n = lmdb_page_entries(f, page);
        if (!n || !lmdb_entry_get(f, page, n - 1, out))
            return false;
        if (lmdb_page_head(page).flags != LMDB_PAGE_BRANCH)
            return true;
        pgno = out->pgno;
    }
    return false;
}

static bool pgnos_have(struct bytes pgnos, size_t pgno)
{
    for (uint32_t at = 0; at < pgnos.n; at += sizeof pgno)
        if (lmdb_size_at(pgnos.p + at) == pgno)
            return true;
    return false;
}

/* The last record of the free list has the pages that the transaction itself has freed. */
size_t lmdb_meta_follows(const struct lmdb_pages *f, const struct lmdb_meta *newer,
                         const struct lmdb_meta *older)
{
    struct lmdb_entry e;
    struct buffer room = {0};
    struct bytes value, freed;
    size_t txnid = 0;
    uint8_t *page = mem_alloc(f->page_bytes);
    const bool follows = last_entry_find(f, newer->dbs[0].root, page, &e) &&
                         lmdb_entry_value(f, &e, &room, &value) &&
                         lmdb_free_record_read(e.key, value, &txnid, &freed) &&
                         pgnos_have(freed, older->dbs[0].root) && pgnos_have(freed, older->dbs[1].root);
    buffer_fini(&room);
    free(page);
    return follows ? txnid : 0;
}

/* A wrong bit in its number may also make the older page look like the newer one. */
bool lmdb_older_meta_repair(const char *path)
{
    struct lmdb_pages f;
    struct lmdb_snapshot metas[LMDB_METAS];
    bool is_repaired = false;
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return false;
    lmdb_pages_init(&f, fd, metas);
    for (unsigned slot = 0; slot < LMDB_METAS && !is_repaired; slot++) {
        const struct lmdb_snapshot *newer = &metas[slot], *older = &metas[!slot];
        const size_t txnid = newer->page.meta.txnid;
        if (!newer->is_sound || !txnid || (older->is_sound && older->page.meta.txnid == txnid - 1))
            continue;
        is_repaired = lmdb_meta_follows(&f, &newer->page.meta, &older->page.meta) == txnid &&
                      lmdb_file_meta_set(fd, &newer->page) == OK;
    }
    close(fd);
    return is_repaired;
}
