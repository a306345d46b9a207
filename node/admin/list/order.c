/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/list/order.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum order_direction order_direction_of(const json_t *query)
{
    return bytes_eq(json_bytes(query, "order"), bytes_str("desc")) ? ORDER_DESCENDING : ORDER_ASCENDING;
}

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static uint8_t lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c + ('a' - 'A')) : c;
}

/* Writes the number that begins at *at, and moves *at behind it. It ranks among other characters as a digit
 * does, and among numbers by its count of digits without leading zeros. */
static uint8_t *digits_put(uint8_t *out, struct bytes text, uint32_t *at)
{
    uint32_t from = *at, end;
    while (from < text.n && text.p[from] == '0')
        from++;
    for (end = from; end < text.n && is_digit(text.p[end]);)
        end++;
    *out++ = '0';
    *out++ = end - from < UINT8_MAX ? (uint8_t)(end - from) : UINT8_MAX;
    if (end - from >= UINT8_MAX)
        out = be32_put(out, end - from);
    while (from < end)
        *out++ = text.p[from++];
    *at = end;
    return out;
}

/* The text in lower case, and then as it is. A zero ends each, so the bytes 0 and 1 are escaped in the first.
 * Writes at most 4n + 2 bytes. */
static uint8_t *text_put(uint8_t *out, struct bytes text)
{
    for (uint32_t at = 0; at < text.n;) {
        if (is_digit(text.p[at])) {
            out = digits_put(out, text, &at);
            continue;
        }
        if (text.p[at] <= 1)
            *out++ = 1;
        *out++ = lower(text.p[at++]);
    }
    *out++ = 0;
    out = bytes_put(out, text);
    *out++ = 0;
    return out;
}

static uint8_t *number_put(uint8_t *out, double number)
{
    uint64_t bits;
    memcpy(&bits, &number, sizeof bits);
    return be64_put(out, number < 0 ? ~bits : bits | 1ull << 63);
}

void order_key_add(struct text *out, const struct sort_key *key, enum order_direction d)
{
    uint8_t *begin = (uint8_t *)text_room(out, 1 + sizeof key->number + 4 * (size_t)key->text.n),
            *end = begin;
    *end++ = (uint8_t)(SORT_TEXT - key->kind);
    if (key->kind != SORT_MISSING)
        end = key->kind == SORT_TEXT ? text_put(end, key->text) : number_put(end, key->number);
    for (uint8_t *p = begin + 1; d == ORDER_DESCENDING && p < end; p++)
        *p = (uint8_t) ~*p;
    out->n += (size_t)(end - begin);
}

/* ---- JSON rows ------------------------------------------------------------------------------------ */

struct keyed_row {
    struct text key;
    json_t *row;
    size_t index;
};

static int keys_compare(const struct text *a, const struct text *b)
{
    return bytes_cmp(bytes_of(a->p, a->n), bytes_of(b->p, b->n));
}

static struct sort_key key_of(const json_t *v)
{
    if (json_is_string(v))
        return sort_text(bytes_of(json_string_value(v), json_string_length(v)));
    if (json_is_boolean(v))
        return sort_number(json_is_true(v));
    return (struct sort_key){.kind = json_is_number(v) ? SORT_NUMBER : SORT_MISSING,
                             .number = json_number_value(v)};
}

static void value_key_add(struct text *out, const json_t *v, enum order_direction d)
{
    const struct sort_key key = key_of(v);
    order_key_add(out, &key, d);
}

static int keyed_compare(const void *x, const void *y)
{
    const struct keyed_row *a = x, *b = y;
    int by = keys_compare(&a->key, &b->key);
    return by ? by : (a->index > b->index) - (a->index < b->index);
}

void order_rows(json_t *rows, const char *field, enum order_direction d)
{
    const size_t n = json_array_size(rows);
    struct keyed_row *v = mem_alloc((n + 1) * sizeof *v);
    for (size_t i = 0; i < n; i++) {
        json_t *row = json_incref(json_array_get(rows, i));
        v[i] = (struct keyed_row){.row = row, .index = i};
        value_key_add(&v[i].key, json_object_get(row, field), d);
    }
    qsort(v, n, sizeof *v, keyed_compare);
    for (size_t i = 0; i < n; i++) {
        CHECK(json_array_set_new(rows, i, v[i].row) == 0);
        text_fini(&v[i].key);
    }
    free(v);
}

/* ---- lists of keys -------------------------------------------------------------------------------- */

struct merge_cursor {
    const json_t *ids, *keys;
    size_t at;
    struct text key; /* of the id at `at` */
};

static void cursor_move(struct merge_cursor *c, size_t to, enum order_direction d)
{
    c->at = to;
    c->key.n = 0;
    value_key_add(&c->key, json_array_get(c->keys, to), d);
}

/* The cursor with the first key; NULL: all are at their end. */
static struct merge_cursor *cursor_first(struct merge_cursor *v, size_t n)
{
    struct merge_cursor *first = NULL;
    for (struct merge_cursor *c = v; c < v + n; c++)
        if (c->at < json_array_size(c->ids) && (!first || keys_compare(&c->key, &first->key) < 0))
            first = c;
    return first;
}

json_t *order_merge(const json_t *lists, size_t rank, size_t n, enum order_direction d)
{
    const size_t lists_n = json_array_size(lists);
    struct merge_cursor *v = mem_alloc((lists_n + 1) * sizeof *v), *first;
    json_t *merged = json_array();
    for (size_t i = 0; i < lists_n; i++) {
        const json_t *list = json_array_get(lists, i);
        const json_t *ids = json_object_get(list, "ids"), *keys = json_object_get(list, "keys");
        v[i] = (struct merge_cursor){.ids = ids, .keys = keys ? keys : ids};
        cursor_move(&v[i], 0, d);
    }
    for (size_t i = 0; i < rank + n && (first = cursor_first(v, lists_n)); i++) {
        if (i >= rank)
            json_push(merged, json_incref(json_array_get(first->ids, first->at)));
        cursor_move(first, first->at + 1, d);
    }
    for (size_t i = 0; i < lists_n; i++)
        text_fini(&v[i].key);
    free(v);
    return merged;
}
