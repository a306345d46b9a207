/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/mirror/scan.h"

#include "storage/walk.h"

enum { PART_BYTES = 256 << 10, PART_STEPS = 4096 };

void mirror_scan_fini(struct mirror_scan *s)
{
    buffer_fini(&s->changes.entries);
    buffer_fini(&s->taken);
}

void mirror_scan_restart(struct mirror_scan *s)
{
    s->lost = s->taken_end;
    s->is_comparing = true;
    s->table = STORE_DELAYED;
    s->key_n = 0;
}

static bool is_copyable(const struct mirror_scan *s, struct bytes key, struct bytes value)
{
    return key.n <= MIRROR_KEY_MAX && value.n <= s->bytes_max;
}

static void changes_read(struct mirror_scan *s, struct store_reader *reader, struct buffer *out)
{
    struct cursor c = cursor_of(buffer_bytes(&s->taken));
    struct piece_entry e;
    if (s->taken_at)
        c.p += s->taken_at;
    for (uint32_t steps = 0; steps < PART_STEPS && out->n < PART_BYTES && piece_entry_take(&c, &e); steps++)
        if (e.op == PIECE_DELETE ||
            (store_get(reader, e.table, e.key, &e.value) == OK && is_copyable(s, e.key, e.value)))
            piece_entry_add(out, &e);
    s->taken_at = s->taken.n - cursor_left(&c);
    if (s->taken_at == s->taken.n)
        s->position = s->taken_end;
}

/* Returns true at the end of the table. The copies of rows that cannot be read any more are left alone. */
static bool table_compare(struct mirror_scan *s, struct store_reader *reader, struct buffer *out)
{
    struct store_walk w = {.reader = reader, .table = s->table, .behind = bytes_of(s->key, s->key_n)};
    piece_entry_add(out, &(struct piece_entry){.op = PIECE_FROM, .table = w.table, .key = w.behind});
    for (uint32_t steps = 0; steps < PART_STEPS && (!steps || out->n < PART_BYTES); steps++) {
        if (!store_walk_next(&w)) {
            if (w.result == ERR_NOTFOUND)
                piece_entry_add(out, &(struct piece_entry){.op = PIECE_END, .table = w.table});
            return true;
        }
        if (w.result == OK && is_copyable(s, w.key, w.value))
            piece_entry_add(out, &(struct piece_entry){PIECE_NEXT, w.table, w.key, w.value});
        s->key_n = w.key.n < MIRROR_KEY_MAX ? (uint8_t)w.key.n : MIRROR_KEY_MAX;
        memcpy(s->key, w.key.p, s->key_n);
    }
    return false;
}

void mirror_scan_piece(struct mirror_scan *s, struct store_reader *reader, struct buffer *out)
{
    if (s->taken_at == s->taken.n) {
        s->taken_at = 0;
        if (!changes_take(&s->changes, &s->taken, &s->taken_end))
            mirror_scan_restart(s);
    }
    if (!mirror_scan_has_more(s) || store_read_begin(reader) != OK)
        return;
    changes_read(s, reader, out);
    /* Two large rows would not fit into one frame. */
    while (s->is_comparing && out->n < 2 * (size_t)PART_BYTES && table_compare(s, reader, out)) {
        s->is_comparing = s->table == STORE_DELAYED;
        s->table = STORE_REQUESTS;
        s->key_n = 0;
    }
    store_read_end(reader);
}
