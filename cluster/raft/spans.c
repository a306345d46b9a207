/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/spans.h"

#include "cluster/raft/ops.h"
#include "proto/base/check.h"
#include "storage/walk.h"

static void position_add(struct buffer *out, struct bytes position)
{
    bytes_put(be16_put(buffer_add(out, 2 + (size_t)position.n), (uint16_t)position.n), position);
}

void span_add(struct buffer *list, struct bytes low, struct bytes high, struct bytes key)
{
    *buffer_add(list, 1) = 0;
    position_add(list, low);
    position_add(list, high);
    position_add(list, key);
}

void span_add_missing(struct buffer *list, struct bytes low, struct bytes high, struct bytes key)
{
    const size_t at = list->n;
    span_add(list, low, high, key);
    list->p[at] = SPAN_MISSING;
}

bool span_next(struct bytes list, size_t *at, struct span *out)
{
    if (*at >= list.n)
        return false;
    struct cursor c = {list.p + *at + 1, list.p + list.n};
    if (!cursor_lenbytes(&c, &out->low) || !cursor_lenbytes(&c, &out->high) ||
        !cursor_lenbytes(&c, &out->key))
        return false;
    out->at = *at;
    *at = (size_t)(c.p - list.p);
    return true;
}

bool spans_are_valid(struct bytes list)
{
    struct span span;
    size_t at = 0;
    while (span_next(list, &at, &span))
        continue;
    return at == list.n;
}

bool spans_have_key(struct bytes list, struct bytes key)
{
    struct span span;
    for (size_t at = 0; span_next(list, &at, &span);) {
        if (bytes_eq(span.key, key))
            return true;
    }
    return false;
}

bool spans_clear_missing(struct buffer *list, const struct store_op *op)
{
    struct span span;
    bool is_changed = false;
    for (size_t at = 0; span_next(buffer_bytes(list), &at, &span);) {
        if (!(list->p[span.at] & SPAN_MISSING) || !span.key.n || span.key.p[0] != op->table)
            continue;
        const struct bytes key = bytes_of(span.key.p + 1, span.key.n - 1);
        if (op->kind == STORE_DEL_PREFIX ? bytes_starts(key, op->key) : bytes_eq(key, op->key)) {
            list->p[span.at] &= (uint8_t)~SPAN_MISSING;
            is_changed = true;
        }
    }
    return is_changed;
}

static bool begins_before_end(const struct span *a, const struct span *b)
{
    return !b->high.n || bytes_cmp(a->low, b->high) < 0;
}

bool spans_overlap(struct bytes list, const struct span *span)
{
    struct span other;
    for (size_t at = 0; span_next(list, &at, &other);) {
        if (begins_before_end(span, &other) && begins_before_end(&other, span))
            return true;
    }
    return false;
}

struct bytes position_key(uint8_t out[STORE_KEY_MAX], uint32_t copy, struct bytes position)
{
    CHECK(position.n <= POSITION_MAX);
    bytes_put(be32_put(out, copy), position);
    return bytes_of(out, COPY_PREFIX_BYTES + position.n);
}

/* Adds a span for each damaged row since the cursor. `damaged` has their positions, and is emptied. */
static void spans_close(const struct span_scan *scan, struct buffer *damaged, struct bytes high)
{
    struct bytes key;
    if (!damaged->n)
        return;
    for (struct cursor c = cursor_of(buffer_bytes(damaged)); cursor_lenbytes(&c, &key);)
        span_add(scan->spans, buffer_bytes(scan->cursor), high, key);
    damaged->n = 0;
}

/* A damaged row under another number may be out of order, so only a good one ends the copy. */
static enum err rows_scan(const struct span_scan *scan, struct store_walk *w, struct buffer *damaged)
{
    struct bytes before = w->behind;
    for (size_t bytes = 0; store_walk_next(w); before = w->key) {
        const bool is_own = w->key.n > COPY_PREFIX_BYTES + 1 && be32_get(w->key.p) == scan->copy;
        if (bytes_cmp(w->key, before) <= 0)
            return ERR_CORRUPT;
        if (!is_own && w->result == OK)
            return ERR_NOTFOUND;
        if (!is_own)
            continue;
        const struct bytes position = bytes_of(w->key.p + COPY_PREFIX_BYTES, w->key.n - COPY_PREFIX_BYTES);
        if (w->result == ERR_CORRUPT) {
            position_add(damaged, position);
            continue;
        }
        if (w->result != OK)
            return w->result;
        spans_close(scan, damaged, position);
        scan->cursor->n = 0;
        buffer_put(scan->cursor, position);
        if (scan->ops)
            ops_put(scan->ops, &(struct store_op){STORE_PUT, (enum store_table)position.p[0],
                                                  bytes_of(position.p + 1, position.n - 1), w->value});
        bytes += (size_t)w->key.n + w->value.n;
        if (bytes >= scan->bytes_max)
            return OK;
    }
    return w->result;
}

enum err span_scan_step(const struct span_scan *scan, struct store_reader *reader)
{
    uint8_t behind[STORE_KEY_MAX];
    struct buffer damaged = {0};
    struct store_walk w = {.reader = reader,
                           .table = ROWS_TABLE,
                           .behind = position_key(behind, scan->copy, buffer_bytes(scan->cursor))};
    const enum err e = rows_scan(scan, &w, &damaged);
    if (e == ERR_NOTFOUND)
        spans_close(scan, &damaged, bytes_of(NULL, 0));
    buffer_fini(&damaged);
    return e;
}
