/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/mirror/changes.h"

#include "node/core/partition/mirror/piece.h"

enum { ENTRIES_BYTES_MAX = 8 << 20 };

static void change_add(struct changes *c, const struct store_op *op)
{
    const bool is_put = op->kind == STORE_PUT;
    spin_lock(&c->lock);
    if (c->entries.n > ENTRIES_BYTES_MAX) {
        c->has_overflowed = true;
        c->entries.n = 0;
    }
    c->puts += is_put;
    piece_entry_add(
        &c->entries,
        &(struct piece_entry){.op = is_put ? PIECE_PUT : PIECE_DELETE, .table = op->table, .key = op->key});
    spin_unlock(&c->lock);
}

void changes_add(void *changes, const struct store_batch *b)
{
    struct store_op op;
    for (size_t at = 0; store_batch_next(b, &at, &op);)
        if (is_mirrored(op.table) && op.key.n <= MIRROR_KEY_MAX)
            change_add(changes, &op);
}

uint64_t changes_puts(struct changes *c)
{
    spin_lock(&c->lock);
    const uint64_t puts = c->puts;
    spin_unlock(&c->lock);
    return puts;
}

bool changes_take(struct changes *c, struct buffer *out, uint64_t *puts)
{
    buffer_fini(out);
    spin_lock(&c->lock);
    const bool is_whole = !c->has_overflowed;
    *out = c->entries;
    *puts = c->puts;
    c->entries = (struct buffer){0};
    c->has_overflowed = false;
    spin_unlock(&c->lock);
    return is_whole;
}
