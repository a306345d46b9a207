/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/mnesia.h"

enum { LOG_HEADER_N = 8, ITEM_MD5_FROM = 65528, ITEM_MD5_N = 16, ITEM_BYTES_MAX = 4 << 20, NESTING_MAX = 16 };

enum etf_tag {
    ETF_SMALL_INTEGER = 97,
    ETF_INTEGER = 98,
    ETF_ATOM = 100,
    ETF_SMALL_TUPLE = 104,
    ETF_NIL = 106,
    ETF_BYTE_LIST = 107,
    ETF_LIST = 108,
    ETF_BINARY = 109,
    ETF_SMALL_BIG = 110,
    ETF_SMALL_ATOM = 115,
    ETF_MAP = 116,
    ETF_ATOM_UTF8 = 118,
    ETF_SMALL_ATOM_UTF8 = 119,
    ETF_VERSION = 131,
};

static void backup_require(struct mnesia_backup *b, bool condition)
{
    if (!condition)
        import_fail(b->i, b->at, "is no whole backup of a table of EMQX 5; export it again");
}

static struct bytes etf_bytes(struct mnesia_backup *b, uint32_t n)
{
    backup_require(b, n <= b->rest.n);
    const struct bytes taken = bytes_of(b->rest.p, b->i->failure ? 0 : n);
    b->rest = bytes_of(b->rest.p + taken.n, b->rest.n - taken.n);
    return taken;
}

static uint32_t etf_number(struct mnesia_backup *b, uint32_t width)
{
    const struct bytes digits = etf_bytes(b, width);
    uint32_t number = 0;
    for (uint32_t k = 0; k < digits.n; k++)
        number = number << 8 | digits.p[k];
    return number;
}

/* A map becomes a list of its keys and values in turn. A big number has no text. */
static struct term *etf_term(struct mnesia_backup *b, uint32_t tag, unsigned depth)
{
    struct term t = {.kind = TERM_ATOM, .text = bytes_str(""), .at = b->at}, **last = &t.first;
    uint64_t members_n = 0;
    backup_require(b, depth < NESTING_MAX);
    if (tag == ETF_SMALL_INTEGER || tag == ETF_INTEGER) {
        t.text = bytes_str(import_text(b->i, "%d", (int)etf_number(b, tag == ETF_INTEGER ? 4 : 1)));
    } else if (tag == ETF_SMALL_BIG) {
        etf_bytes(b, etf_number(b, 1) + 1);
    } else if (tag == ETF_ATOM || tag == ETF_ATOM_UTF8) {
        t.text = etf_bytes(b, etf_number(b, 2));
    } else if (tag == ETF_SMALL_ATOM || tag == ETF_SMALL_ATOM_UTF8) {
        t.text = etf_bytes(b, etf_number(b, 1));
    } else if (tag == ETF_BINARY) {
        t.kind = TERM_STRING;
        t.text = etf_bytes(b, etf_number(b, 4));
    } else if (tag == ETF_SMALL_TUPLE) {
        t.kind = TERM_TUPLE;
        members_n = etf_number(b, 1);
    } else {
        backup_require(b, tag == ETF_NIL || tag == ETF_BYTE_LIST || tag == ETF_LIST || tag == ETF_MAP);
        t.kind = TERM_LIST;
        members_n = tag == ETF_NIL ? 0 : etf_number(b, tag == ETF_BYTE_LIST ? 2 : 4);
        members_n *= tag == ETF_MAP ? 2 : 1;
    }
    for (; members_n && !b->i->failure; members_n--, last = &(*last)->next)
        *last = etf_term(b, tag == ETF_BYTE_LIST ? ETF_SMALL_INTEGER : etf_number(b, 1), depth + 1);
    if (tag == ETF_LIST)
        backup_require(b, etf_number(b, 1) == ETF_NIL);
    return (struct term *)(void *)import_keep(b->i, &t, sizeof t);
}

/* An item of a disk_log is its size, a magic number, for a large one a checksum of the size, and the term. */
const struct term *mnesia_next(struct mnesia_backup *b)
{
    if (!b->rest.n)
        return NULL;
    struct mnesia_backup item = *b;
    const uint32_t size = etf_number(b, 4);
    backup_require(b, bytes_eq(etf_bytes(b, 4), bytes_str("bWLA")));
    if (size > ITEM_BYTES_MAX)
        import_fail(b->i, b->at, "has a record of more than 4 MB");
    etf_bytes(b, size >= ITEM_MD5_FROM ? ITEM_MD5_N : 0);
    item.rest = etf_bytes(b, size);
    backup_require(b, etf_number(&item, 1) == ETF_VERSION);
    const struct term *t = etf_term(&item, etf_number(&item, 1), 0);
    backup_require(b, !item.rest.n && term_member(t, 2));
    return b->i->failure ? NULL : t;
}

bool mnesia_is_backup(struct bytes file)
{
    return bytes_starts(file, bytes_str("\x01\x02\x03\x04"));
}

bool mnesia_open(struct mnesia_backup *out, struct import *i, const char *name, struct bytes file)
{
    *out = (struct mnesia_backup){.i = i, .at = {name, 0}, .rest = file};
    etf_bytes(out, LOG_HEADER_N);
    backup_require(out, term_is(term_member(mnesia_next(out), 1), "backup_log"));
    const struct term *schema = mnesia_next(out), *table = term_member(schema, 1);
    backup_require(out, term_is(term_member(schema, 0), "schema"));
    out->table = table ? import_keep(i, table->text.p, table->text.n) : "";
    return !i->failure;
}
