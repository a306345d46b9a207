/* SPDX-License-Identifier: Apache-2.0 */
#include "node/replication/entries.h"

#include <stdlib.h>

#include "proto/base/mem.h"
#include "storage/walk.h"

#define COMMIT_KEY    "redo"
#define STAGED_PREFIX COMMIT_KEY "/"

enum { KEY_BYTES = sizeof STAGED_PREFIX - 1 + 4, HEAD_BYTES = 4 };

/* The entry that gets an operation of so many bytes. */
static struct store_batch *entry_for(struct entries *e, size_t bytes, size_t bytes_max)
{
    if (!e->n || (e->v[e->n - 1].n && e->v[e->n - 1].n + bytes > bytes_max)) {
        e->v = mem_room(e->v, e->n, &e->cap, sizeof *e->v);
        store_batch_init(&e->v[e->n++]);
    }
    return &e->v[e->n - 1];
}

static struct bytes staged_key(uint8_t key[KEY_BYTES], uint32_t number)
{
    be32_put(bytes_put(key, bytes_str(STAGED_PREFIX)), number);
    return bytes_of(key, KEY_BYTES);
}

static void stage(struct entries *e, struct bytes key, const struct store_op *op, size_t bytes_max)
{
    const uint32_t n = HEAD_BYTES + op->key.n + op->value.n;
    uint8_t *at = store_batch_reserve(entry_for(e, n, bytes_max), STORE_META, key, n);
    *at++ = (uint8_t)op->kind;
    *at++ = (uint8_t)op->table;
    bytes_put(bytes_put(be16_put(at, (uint16_t)op->key.n), op->key), op->value);
}

static void carry_out(struct entries *e, struct bytes key, const struct store_op *op, size_t bytes_max)
{
    struct store_batch *b = entry_for(e, (size_t)op->key.n + op->value.n, bytes_max);
    store_batch_add(b, op);
    store_batch_del(b, STORE_META, key);
}

void entries_of_batch(struct entries *out, struct store_batch *batch, size_t bytes_max)
{
    uint8_t key[KEY_BYTES];
    struct store_op op;
    uint32_t number = 0;
    if (batch->n <= bytes_max) {
        *entry_for(out, 0, bytes_max) = *batch;
        store_batch_init(batch);
        return;
    }
    for (size_t at = 0; store_batch_next(batch, &at, &op);)
        stage(out, staged_key(key, number++), &op, bytes_max);
    store_batch_put(&out->v[out->n - 1], STORE_META, bytes_str(COMMIT_KEY), bytes_str(""));
    number = 0;
    for (size_t at = 0; store_batch_next(batch, &at, &op);)
        carry_out(out, staged_key(key, number++), &op, bytes_max);
    store_batch_del(&out->v[out->n - 1], STORE_META, bytes_str(COMMIT_KEY));
    store_batch_reset(batch);
}

static bool staged_read(struct store_op *op, struct bytes value)
{
    struct cursor c = cursor_of(value);
    uint8_t kind, table;
    if (!cursor_u8(&c, &kind) || !cursor_u8(&c, &table) || !cursor_lenbytes(&c, &op->key))
        return false;
    op->kind = (enum store_op_kind)kind;
    op->table = (enum store_table)table;
    op->value = bytes_of(c.p, cursor_left(&c));
    return kind <= STORE_DEL_PREFIX && table < STORE_JOURNAL && op->key.n;
}

/* The commit record sorts before the staged rows. */
static enum err rows_read(struct entries *out, struct store_walk *w, size_t bytes_max)
{
    struct store_op op;
    if (!store_walk_next(w))
        return w->result;
    if (!bytes_eq(w->key, w->prefix)) {
        store_batch_del_prefix(entry_for(out, 0, bytes_max), STORE_META, w->prefix);
        return OK;
    }
    while (store_walk_next(w)) {
        if (w->result != OK || !staged_read(&op, w->value))
            return ERR_CORRUPT;
        carry_out(out, w->key, &op, bytes_max);
    }
    store_batch_del(entry_for(out, 0, SIZE_MAX), STORE_META, w->prefix);
    return w->result;
}

enum err entries_of_rows(struct entries *out, struct store *rows, size_t bytes_max)
{
    struct store_walk w = {.table = STORE_META, .prefix = bytes_str(COMMIT_KEY)};
    enum err e = store_look_begin(&w.reader, rows);
    if (e != OK)
        return e;
    e = rows_read(out, &w, bytes_max);
    store_look_end(w.reader);
    return e == ERR_NOTFOUND ? OK : e;
}

bool entries_are_unfinished(struct store_reader *rows)
{
    struct bytes value;
    return store_get(rows, STORE_META, bytes_str(COMMIT_KEY), &value) == OK;
}

void entries_fini(struct entries *e)
{
    for (uint32_t i = 0; i < e->n; i++)
        store_batch_fini(&e->v[i]);
    free(e->v);
    *e = (struct entries){0};
}
