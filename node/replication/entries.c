/* SPDX-License-Identifier: Apache-2.0 */
#include "node/replication/entries.h"

#include "storage/walk.h"

#define COMMIT_KEY    "redo"
#define STAGED_PREFIX COMMIT_KEY "/"

enum { KEY_BYTES = sizeof STAGED_PREFIX - 1 + 4, HEAD_BYTES = 4 };

static bool entry_has_room(const struct store_batch *entry, const struct store_op *op, size_t part_max)
{
    return !entry->n || entry->n + op->key.n + op->value.n <= part_max;
}

static struct bytes staged_key(uint8_t key[KEY_BYTES], uint32_t number)
{
    be32_put(bytes_put(key, bytes_str(STAGED_PREFIX)), number);
    return bytes_of(key, KEY_BYTES);
}

static void stage(struct store_batch *entry, struct bytes key, const struct store_op *op)
{
    uint8_t *at = store_batch_reserve(entry, STORE_META, key, HEAD_BYTES + op->key.n + op->value.n);
    *at++ = (uint8_t)op->kind;
    *at++ = (uint8_t)op->table;
    bytes_put(bytes_put(be16_put(at, (uint16_t)op->key.n), op->key), op->value);
}

static void carry_out(struct store_batch *entry, struct bytes key, const struct store_op *op)
{
    store_batch_add(entry, op);
    store_batch_del(entry, STORE_META, key);
}

static void redo_end(struct entries *e)
{
    store_batch_del(&e->entry, STORE_META, bytes_str(COMMIT_KEY));
    e->next = ENTRIES_NONE;
}

static void batch_part_make(struct entries *e, size_t part_max)
{
    uint8_t key[KEY_BYTES];
    struct store_op op;
    for (size_t at = e->at; store_batch_next(&e->batch, &at, &op); e->at = at) {
        if (!entry_has_room(&e->entry, &op, part_max))
            return;
        (e->next == ENTRIES_STAGE ? stage : carry_out)(&e->entry, staged_key(key, e->number++), &op);
    }
    if (e->next == ENTRIES_CARRY_OUT) {
        redo_end(e);
        return;
    }
    store_batch_put(&e->entry, STORE_META, bytes_str(COMMIT_KEY), bytes_str(""));
    e->next = ENTRIES_CARRY_OUT;
    e->at = e->number = 0;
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

/* The commit record sorts before the staged rows. Earlier entries have deleted those that they carried out.
 */
static enum err rows_read(struct entries *e, struct store_walk *w, size_t part_max)
{
    struct store_op op;
    if (!store_walk_next(w))
        return w->result;
    if (!bytes_eq(w->key, w->prefix)) {
        store_batch_del_prefix(&e->entry, STORE_META, w->prefix);
        e->next = ENTRIES_NONE;
        return OK;
    }
    while (store_walk_next(w)) {
        if (w->result != OK || !staged_read(&op, w->value))
            return ERR_CORRUPT;
        if (!entry_has_room(&e->entry, &op, part_max))
            return OK;
        carry_out(&e->entry, w->key, &op);
    }
    redo_end(e);
    return w->result == ERR_NOTFOUND ? OK : w->result;
}

static enum err rows_part_make(struct entries *e, size_t part_max)
{
    struct store_walk w = {.table = STORE_META, .prefix = bytes_str(COMMIT_KEY)};
    enum err result = store_look_begin(&w.reader, e->rows);
    if (result != OK)
        return result;
    result = rows_read(e, &w, part_max);
    store_look_end(w.reader);
    return result;
}

void entries_of_batch(struct entries *out, struct store_batch *batch, size_t whole_max)
{
    *out = (struct entries){.next = batch->n <= whole_max ? ENTRIES_WHOLE : ENTRIES_STAGE, .batch = *batch};
    store_batch_init(batch);
}

void entries_of_rows(struct entries *out, struct store *rows)
{
    *out = (struct entries){.next = ENTRIES_RECOVER, .rows = rows};
}

enum err entries_next(struct entries *e, size_t part_max)
{
    store_batch_fini(&e->entry);
    switch (e->next) {
    case ENTRIES_WHOLE:
        e->entry = e->batch;
        store_batch_init(&e->batch);
        e->next = ENTRIES_NONE;
        return OK;
    case ENTRIES_STAGE:
    case ENTRIES_CARRY_OUT:
        batch_part_make(e, part_max);
        return OK;
    case ENTRIES_RECOVER:
        return rows_part_make(e, part_max);
    case ENTRIES_NONE:
        break;
    }
    return ERR_NOTFOUND;
}

bool entries_are_unfinished(struct store_reader *rows)
{
    struct bytes value;
    return store_get(rows, STORE_META, bytes_str(COMMIT_KEY), &value) == OK;
}

void entries_fini(struct entries *e)
{
    store_batch_fini(&e->entry);
    store_batch_fini(&e->batch);
    *e = (struct entries){0};
}
