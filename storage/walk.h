/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_WALK_H
#define COVEY_STORAGE_WALK_H

/* Reading a table: its records in the order of their keys, damaged ones too.
 *
 *     struct store_walk w = {.reader = r, .table = STORE_META, .prefix = bytes_str("peer/")};
 *     while (store_walk_next(&w))
 *         take(w.key, w.value); */

#include "storage/store.h"

struct store_walk {
    struct store_reader *reader; /* with a snapshot; nobody else moves it meanwhile */
    enum store_table table;
    struct bytes prefix; /* only keys that begin so; empty: all */
    struct bytes behind; /* a key, after which it begins, there or not; empty: at the first one */
    /* A damaged page does not end the walk: it goes on with the first record behind that page, in a newer
     * snapshot. Views from before are not valid then. */
    bool skips_damaged_pages;
    uint32_t skips; /* how often it has done so */
    bool is_begun;
    /* Of the record: OK, or ERR_CORRUPT, and then value is empty. Behind the last one: ERR_NOTFOUND, or why
     * the rest of the table cannot be read. */
    enum err result;
    struct bytes key, value; /* views until store_read_end() */
};

/* False: there are no more. */
bool store_walk_next(struct store_walk *w);
/* As store_walk_next(), but goes to the first record whose key is not below `from`. */
bool store_walk_seek(struct store_walk *w, struct bytes from);
/* As store_walk_next(), for a walk that a damaged or unreadable page has ended: goes on with the first record
 * behind that page. `place` is the last key that the walk has returned, or empty, and is moved behind the
 * page. */
bool store_walk_skip(struct store_walk *w, uint8_t place[STORE_KEY_MAX], uint32_t *place_n);

/* A reader with a snapshot, for one look at the store. */
MUST_USE enum err store_look_begin(struct store_reader **out, struct store *s);
void store_look_end(struct store_reader *r);

#endif
