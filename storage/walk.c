/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/walk.h"

#include "storage/store_ops.h"

static enum err first(struct store_walk *w)
{
    struct bytes from = w->behind.n ? w->behind : w->prefix;
    enum err e = store_seek(w->reader, w->table, from, &w->key, &w->value);
    return w->behind.n && bytes_eq(w->key, w->behind) ? store_next(w->reader, &w->key, &w->value) : e;
}

static bool is_at_record(struct store_walk *w)
{
    if (w->result == ERR_CORRUPT)
        w->value = bytes_of(NULL, 0);
    if (!w->key.n)
        return false;
    if (bytes_starts(w->key, w->prefix))
        return true;
    w->result = ERR_NOTFOUND;
    return false;
}

bool store_walk_skip(struct store_walk *w, uint8_t place[STORE_KEY_MAX], uint32_t *place_n)
{
    const struct store_ops *ops = w->reader->store->ops;
    if (!ops->page_end)
        return false;
    if (!*place_n)
        *place_n = (uint32_t)(bytes_put(place, w->prefix) - place);
    while (ops->page_end(w->reader, w->table, place, place_n)) {
        w->result = store_seek(w->reader, w->table, bytes_of(place, *place_n), &w->key, &w->value);
        if (w->key.n || w->result != ERR_CORRUPT)
            return is_at_record(w);
    }
    w->result = ERR_NOTFOUND;
    return false;
}

/* `last` is the key before the damaged page, or one that belongs into it. */
static bool pages_skip(struct store_walk *w, struct bytes last)
{
    uint8_t place[STORE_KEY_MAX];
    if (!w->skips_damaged_pages || w->result != ERR_CORRUPT)
        return false;
    uint32_t place_n = last.n < sizeof place ? last.n : sizeof place;
    bytes_put(place, bytes_of(last.p, place_n));
    w->skips++;
    return store_walk_skip(w, place, &place_n);
}

bool store_walk_next(struct store_walk *w)
{
    const struct bytes last = w->is_begun ? w->key : w->behind.n ? w->behind : w->prefix;
    w->result = w->is_begun ? store_next(w->reader, &w->key, &w->value) : first(w);
    w->is_begun = true;
    return is_at_record(w) || pages_skip(w, last);
}

bool store_walk_seek(struct store_walk *w, struct bytes from)
{
    w->result = store_seek(w->reader, w->table, from, &w->key, &w->value);
    w->is_begun = true;
    return is_at_record(w) || pages_skip(w, from);
}

enum err store_look_begin(struct store_reader **out, struct store *s)
{
    enum err e = store_reader_new(out, s);
    if (e != OK)
        return e;
    e = store_read_begin(*out);
    if (e != OK)
        store_reader_free(*out);
    return e;
}

void store_look_end(struct store_reader *r)
{
    store_read_end(r);
    store_reader_free(r);
}
