/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/overlay.h"

#include "storage/store_ops.h"

static enum err value_give(const struct memtable_value *v, struct bytes *value)
{
    if (v->is_deleted)
        return ERR_NOTFOUND;
    *value = bytes_of(v->bytes, v->n);
    return OK;
}

enum err overlay_get(const struct overlay *o, enum store_table t, struct bytes key, struct bytes *value)
{
    for (int i = 0; i < OVERLAY_MEMTABLES; i++) {
        const struct memtable_value *v = memtable_get(o->memtables[i], t, key, o->commit);
        if (v)
            return value_give(v, value);
    }
    return o->tables->store->ops->get(o->tables, t, key, value);
}

/* Moves each position that is at o->key. */
static void key_pass(struct overlay *o)
{
    for (int i = 0; i < OVERLAY_MEMTABLES; i++)
        if (o->nodes[i] && bytes_eq(memtable_key(o->nodes[i]), o->key))
            o->nodes[i] = memtable_next(o->nodes[i]);
    if (!bytes_eq(o->stored.key, o->key))
        return;
    o->stored.key = o->stored.value = bytes_of(NULL, 0);
    o->stored.result = o->tables->store->ops->next(o->tables, &o->stored.key, &o->stored.value);
}

/* Sets o->key to the lowest key of all positions, and returns its newest change; NULL: it has none. */
static const struct memtable_value *lowest_find(struct overlay *o)
{
    const struct memtable_value *change = NULL;
    o->key = o->stored.key;
    for (int i = OVERLAY_MEMTABLES - 1; i >= 0; i--) {
        if (!o->nodes[i])
            continue;
        const int order = o->key.n ? bytes_cmp(memtable_key(o->nodes[i]), o->key) : -1;
        const struct memtable_value *v = order <= 0 ? memtable_value(o->nodes[i], o->commit) : NULL;
        if (order < 0)
            o->key = memtable_key(o->nodes[i]);
        if (order < 0 || v)
            change = v;
    }
    return change;
}

/* Goes on to the first record at or behind the positions. */
static enum err record_find(struct overlay *o, struct bytes *key, struct bytes *value)
{
    for (;; key_pass(o)) {
        if (!o->stored.key.n && o->stored.result != ERR_NOTFOUND) /* the rest of the table cannot be read */
            return o->stored.result;
        const struct memtable_value *change = lowest_find(o);
        if (!o->key.n || !bytes_starts(o->key, o->prefix))
            return ERR_NOTFOUND;
        if (change ? change->is_deleted : !bytes_eq(o->key, o->stored.key))
            continue;
        *key = o->key;
        *value = o->stored.value;
        return change ? value_give(change, value) : o->stored.result;
    }
}

enum err overlay_seek(struct overlay *o, enum store_table t, struct bytes from, struct bytes *key,
                      struct bytes *value)
{
    for (int i = 0; i < OVERLAY_MEMTABLES; i++)
        o->nodes[i] = memtable_seek(o->memtables[i], t, from);
    o->stored.key = o->stored.value = bytes_of(NULL, 0);
    o->stored.result = o->tables->store->ops->seek(o->tables, t, from, &o->stored.key, &o->stored.value);
    return record_find(o, key, value);
}

enum err overlay_next(struct overlay *o, struct bytes *key, struct bytes *value)
{
    key_pass(o);
    return record_find(o, key, value);
}
