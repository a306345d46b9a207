/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/store.h"

#include "proto/base/check.h"
#include "storage/damage.h"
#include "storage/journal.h"
#include "storage/pieces.h"
#include "storage/store_ops.h"

enum { SLICE_COST = 2 << 20 };

void store_close(struct store *s)
{
    if (!s)
        return;
    if (s->journal)
        journal_close(s->journal);
    CHECK(atomic_load(&s->readers) == 0);
    s->ops->close(s);
}

enum err store_commit(struct store *s, const struct store_batch *const *batches, unsigned n)
{
    return store_commit_by(s, batches, n, STORE_TO_TABLES);
}

enum err store_commit_by(struct store *s, const struct store_batch *const *batches, unsigned n,
                         enum store_way way)
{
    if (atomic_exchange(&s->is_journal_damaged, false))
        way = STORE_TO_TABLES;
    const enum err e =
        s->journal ? journal_commit(s->journal, batches, n, way) : s->ops->commit(s, batches, n);
    for (unsigned i = 0; e == OK && s->watcher && i < n; i++)
        s->watcher(s->watcher_ctx, batches[i]);
    return e;
}

enum err store_journal_open(struct store *s)
{
    journal_free(s->journal);
    s->journal = NULL;
    return journal_open(&s->journal, s);
}

void store_journal_set(struct store *s, uint64_t cost, uint32_t format_max)
{
    atomic_store(&s->is_journal_file_allowed, !format_max || format_max >= STORE_FORMAT_JOURNAL_FILE);
    atomic_store(&s->journal_limit, format_max == STORE_FORMAT ? 0 : cost);
}

bool store_journal_is_empty(struct store *s)
{
    return !s->journal || journal_is_empty(s->journal);
}

enum err store_journal_flush(struct store *s)
{
    return s->journal ? journal_flush(s->journal, SLICE_COST) : OK;
}

struct store_flushes store_journal_flushes(struct store *s)
{
    const uint64_t ended = atomic_load(&s->flush_cost_ended);
    return (struct store_flushes){atomic_load(&s->flush_cost_begun), ended};
}

void store_watch(struct store *s, void (*fn)(void *ctx, const struct store_batch *b), void *ctx)
{
    s->watcher = fn;
    s->watcher_ctx = ctx;
}

enum err store_sync_now(struct store *s)
{
    return s->ops->sync_now(s);
}

uint64_t store_position(struct store *s)
{
    return atomic_load(&s->position);
}

uint64_t store_count(struct store *s, enum store_table t)
{
    CHECK(t < STORE_TABLES);
    return s->journal ? journal_count(s->journal, t) : atomic_load(&s->counts[t]);
}

void store_usage(struct store *s, uint64_t *used, uint64_t *max)
{
    s->ops->usage(s, used, max);
}

uint64_t store_end_bytes(struct store *s)
{
    return atomic_load(&s->end_bytes);
}

uint64_t store_file_bytes(struct store *s)
{
    return s->ops->file_bytes ? s->ops->file_bytes(s) : 0;
}

enum err store_compact(struct store *s, struct store_compaction *c)
{
    return s->ops->compact ? s->ops->compact(s, c) : OK;
}

enum err store_reader_new(struct store_reader **out, struct store *s)
{
    enum err e = s->ops->reader_new(out, s);
    if (e != OK)
        return e;
    **out = (struct store_reader){.store = s, .overlay.tables = *out};
    atomic_fetch_add(&s->readers, 1);
    return OK;
}

void store_reader_free(struct store_reader *r)
{
    if (!r)
        return;
    struct store *s = r->store;
    if (r->is_open)
        store_read_end(r);
    free(r->joined);
    s->ops->reader_free(r);
    atomic_fetch_sub(&s->readers, 1);
}

enum err store_read_begin(struct store_reader *r)
{
    CHECK(!r->is_open);
    CHECK(!r->overlay.memtables[0] && !r->joined_n); /* nothing is left of the last snapshot */
    struct journal *journal = r->is_raw ? NULL : r->store->journal;
    enum err e = journal ? journal_read_begin(journal, &r->overlay) : r->store->ops->read_begin(r);
    if (e != OK)
        return e;
    r->is_open = true;
    r->has_failed = false;
    r->position = STORE_POSITION_NONE;
    return OK;
}

void store_read_end(struct store_reader *r)
{
    CHECK(r->is_open);
    r->is_open = false;
    r->store->ops->read_end(r);
    for (int i = 0; i < OVERLAY_MEMTABLES; i++) {
        memtable_unref(r->overlay.memtables[i]);
        r->overlay.memtables[i] = NULL;
    }
    while (r->joined_n)
        free(r->joined[--r->joined_n]);
}

/* An empty record may stand for a value in pieces. */
static enum err value_join(struct store_reader *r, enum err e, enum store_table t, struct bytes key,
                           struct bytes *value)
{
    r->has_failed |= e != OK && e != ERR_NOTFOUND;
    if (e != OK || value->n || t >= STORE_PIECES || r->is_raw)
        return e;
    struct buffer whole = {0};
    e = pieces_join(&whole, r, t, key);
    if (whole.p) {
        r->joined = mem_room(r->joined, r->joined_n, &r->joined_cap, sizeof *r->joined);
        r->joined[r->joined_n++] = whole.p;
    }
    if (whole.p && e == OK)
        *value = buffer_bytes(&whole);
    return e;
}

enum err store_get(struct store_reader *r, enum store_table t, struct bytes key, struct bytes *value)
{
    CHECK(r->is_open && t < STORE_TABLES);
    *value = bytes_of(NULL, 0);
    if (key.n == 0 || key.n > STORE_KEY_MAX)
        return ERR_NOTFOUND;
    const enum err e = r->overlay.memtables[0] ? overlay_get(&r->overlay, t, key, value)
                                               : r->store->ops->get(r, t, key, value);
    if (e == ERR_CORRUPT && !r->is_page_damaged)
        store_damage_note(r->store, t, key);
    return value_join(r, e, t, key, value);
}

enum err store_peek(struct store_reader *r, enum store_table t, struct bytes key, struct bytes *value)
{
    r->is_peeking = true;
    const enum err e = store_get(r, t, key, value);
    r->is_peeking = false;
    return e;
}

static enum err step_end(struct store_reader *r, enum err e, struct bytes key, struct bytes *value)
{
    if (e != OK && key.n == 0)
        r->position = STORE_POSITION_END;
    if (e == ERR_CORRUPT && key.n)
        store_damage_note(r->store, r->table, key);
    return value_join(r, e, r->table, key, value);
}

enum err store_seek(struct store_reader *r, enum store_table t, struct bytes from, struct bytes *key,
                    struct bytes *value)
{
    CHECK(r->is_open && t < STORE_TABLES);
    *key = *value = bytes_of(NULL, 0);
    r->position = STORE_POSITION_END;
    uint8_t head[STORE_KEY_MAX];
    if (from.n > STORE_KEY_MAX) { /* no key is that long: on to what comes behind its head */
        if (!store_prefix_end(bytes_of(from.p, STORE_KEY_MAX), head, &from))
            return ERR_NOTFOUND;
    }
    r->position = STORE_POSITION_AT;
    r->table = t;
    enum err e = r->overlay.memtables[0] ? overlay_seek(&r->overlay, t, from, key, value)
                                         : r->store->ops->seek(r, t, from, key, value);
    return step_end(r, e, *key, value);
}

enum err store_next(struct store_reader *r, struct bytes *key, struct bytes *value)
{
    CHECK(r->is_open && r->position != STORE_POSITION_NONE);
    *key = *value = bytes_of(NULL, 0);
    if (r->position == STORE_POSITION_END)
        return ERR_NOTFOUND;
    enum err e =
        r->overlay.memtables[0] ? overlay_next(&r->overlay, key, value) : r->store->ops->next(r, key, value);
    return step_end(r, e, *key, value);
}

bool store_read_has_failed(const struct store_reader *r)
{
    return r->has_failed;
}

bool store_prefix_end(struct bytes prefix, uint8_t *out, struct bytes *end)
{
    CHECK(prefix.n <= STORE_KEY_MAX);
    uint32_t n = prefix.n;
    while (n > 0 && prefix.p[n - 1] == 0xff)
        n--;
    if (n == 0)
        return false;
    memcpy(out, prefix.p, n);
    out[n - 1]++;
    *end = bytes_of(out, n);
    return true;
}
