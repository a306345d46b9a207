/* SPDX-License-Identifier: Apache-2.0 */
/* The records that a salvage has found, and the keys and ranges that it may have lost. */
#include "storage/salvage/salvage_i.h"

#include "storage/checksum.h"
#include "storage/lmdb_store.h"

enum { INDEX_COMMIT = 1 }; /* the index keeps no versions */

/* ---- records ---- */

static void index_put(struct memtable *m, enum store_table t, struct bytes key, struct bytes value)
{
    memtable_set(m, memtable_insert(m, t, key), INDEX_COMMIT, &value);
}

void salvage_key_delete(struct memtable *m, enum store_table t, struct bytes key)
{
    struct memtable_node *node = memtable_seek(m, t, key);
    if (node && bytes_eq(memtable_key(node), key))
        memtable_set(m, node, INDEX_COMMIT, NULL);
}

void salvage_place_put(struct salvage *s, enum store_table t, struct bytes key, struct salvage_place place)
{
    index_put(s->records, t, key, bytes_of(&place, sizeof place));
}

struct salvage_place salvage_place_of(const struct memtable_node *node)
{
    struct salvage_place place;
    memcpy(&place, memtable_value(node, INDEX_COMMIT)->bytes, sizeof place);
    return place;
}

bool salvage_place_read(struct salvage *s, struct salvage_place place)
{
    s->value.n = 0;
    return disk_read(s->fd, buffer_add(&s->value, place.n), place.n, (off_t)place.offset) == (ssize_t)place.n;
}

bool salvage_has(const struct salvage *s, enum store_table t, struct bytes key)
{
    const struct memtable_value *v = memtable_get(s->records, t, key, INDEX_COMMIT);
    return v && !v->is_deleted;
}

/* A failing disk may answer with other bytes the second time. */
bool salvage_get(struct salvage *s, enum store_table t, struct bytes key, struct bytes *value)
{
    struct salvage_place place;
    const struct memtable_value *v = memtable_get(s->records, t, key, INDEX_COMMIT);
    if (!v || v->is_deleted)
        return false;
    memcpy(&place, v->bytes, sizeof place);
    if (!place.offset) {
        *value = bytes_of(v->bytes + sizeof place, place.n);
        return true;
    }
    const bool is_read =
        salvage_place_read(s, place) && checksum(t, key, buffer_bytes(&s->value)) == place.sum;
    s->has_read_failed |= !is_read;
    *value = buffer_bytes(&s->value);
    return is_read;
}

uint32_t salvage_format(struct salvage *s)
{
    struct bytes value;
    return salvage_get(s, STORE_META, bytes_str(STORE_FORMAT_KEY), &value) && value.n == 4 ? be32_get(value.p)
                                                                                           : 0;
}

bool salvage_next(struct salvage_walk *w)
{
    const struct memtable *m = w->is_of_suspects ? w->salvage->suspects : w->salvage->records;
    const struct memtable_node *node =
        w->node ? memtable_next(w->node) : memtable_seek(m, w->table, w->prefix);
    for (; node && bytes_starts(memtable_key(node), w->prefix); node = memtable_next(node)) {
        if (!memtable_value(node, INDEX_COMMIT)->is_deleted) {
            w->node = node;
            w->key = memtable_key(node);
            return true;
        }
    }
    return false;
}

void salvage_value_put(struct salvage *s, enum store_table t, struct bytes key, struct bytes value)
{
    struct buffer put = {0};
    buffer_put(&put, bytes_of(&(struct salvage_place){.n = value.n}, sizeof(struct salvage_place)));
    buffer_put(&put, value);
    index_put(s->records, t, key, buffer_bytes(&put));
    buffer_fini(&put);
}

void salvage_apply(struct salvage *s, const struct store_batch *batch)
{
    struct store_op op;
    for (size_t at = 0; store_batch_next(batch, &at, &op);) {
        if (op.kind == STORE_PUT) {
            salvage_value_put(s, op.table, op.key, op.value);
        } else if (op.kind == STORE_DEL) {
            salvage_key_delete(s->records, op.table, op.key);
        } else {
            for (struct salvage_walk w = {.salvage = s, .table = op.table, .prefix = op.key};
                 salvage_next(&w);)
                salvage_key_delete(s->records, op.table, w.key);
        }
    }
}

/* ---- losses ---- */

const struct salvage_losses *salvage_losses(const struct salvage *s)
{
    return &s->losses;
}

void salvage_suspect_add(struct salvage *s, enum store_table t, struct bytes key)
{
    index_put(s->suspects, t, key, bytes_of(NULL, 0));
}

bool salvage_has_suspect(struct salvage *s, enum store_table t, struct bytes prefix)
{
    return salvage_next(
        &(struct salvage_walk){.salvage = s, .table = t, .prefix = prefix, .is_of_suspects = true});
}

const struct salvage_gap *salvage_gap_find(const struct salvage *s, enum store_table t, struct bytes key)
{
    const struct salvage_table *table = &s->losses.tables[t];
    uint32_t low = 0, high = table->gaps_n;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        const struct bytes before = table->gaps[middle].before;
        if (before.n && bytes_cmp(before, key) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low < table->gaps_n ? &table->gaps[low] : NULL;
}

bool salvage_has_gap(const struct salvage *s, enum store_table t, struct bytes prefix)
{
    const struct salvage_gap *gap = salvage_gap_find(s, t, prefix);
    return gap && (bytes_cmp(gap->after, prefix) < 0 || bytes_starts(gap->after, prefix));
}

bool salvage_may_lack(struct salvage *s, enum store_table t, struct bytes prefix)
{
    return s->losses.has_unknown_commits || salvage_has_gap(s, t, prefix) ||
           salvage_has_suspect(s, t, prefix);
}

bool salvage_is_whole(struct salvage *s)
{
    for (enum store_table t = 0; t < STORE_TABLES; t++)
        if (salvage_may_lack(s, t, bytes_of(NULL, 0)))
            return false;
    return !s->losses.commits && !s->has_read_failed;
}
