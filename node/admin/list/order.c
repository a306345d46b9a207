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

static int lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c;
}

/* Returns the number that begins at *at, without leading zeros, and moves *at behind it. */
static struct bytes digits_take(struct bytes text, uint32_t *at)
{
    while (*at < text.n && text.p[*at] == '0')
        ++*at;
    const uint32_t from = *at;
    while (*at < text.n && is_digit(text.p[*at]))
        ++*at;
    return bytes_of(text.p + from, *at - from);
}

static int text_compare(struct bytes a, struct bytes b)
{
    uint32_t i = 0;
    while (i + 8 <= a.n && i + 8 <= b.n && memcmp(a.p + i, b.p + i, 8) == 0)
        i += 8;
    while (i < a.n && i < b.n && a.p[i] == b.p[i])
        i++;
    while (i && is_digit(a.p[i - 1]))
        i--;
    uint32_t j = i;
    while (i < a.n && j < b.n) {
        int by;
        if (is_digit(a.p[i]) && is_digit(b.p[j])) {
            struct bytes x = digits_take(a, &i), y = digits_take(b, &j);
            by = x.n != y.n ? (x.n > y.n) - (x.n < y.n) : bytes_cmp(x, y);
        } else {
            by = lower(a.p[i++]) - lower(b.p[j++]);
        }
        if (by)
            return by;
    }
    return i < a.n || j < b.n ? (i < a.n) - (j < b.n) : bytes_cmp(a, b);
}

int order_compare(const struct sort_key *a, const struct sort_key *b, enum order_direction d)
{
    if (a->kind != b->kind)
        return a->kind > b->kind ? -1 : 1;
    int by = a->kind == SORT_TEXT ? text_compare(a->text, b->text)
                                  : (a->number > b->number) - (a->number < b->number);
    return d * ((by > 0) - (by < 0));
}

/* ---- JSON rows ------------------------------------------------------------------------------------ */

struct keyed_row {
    struct sort_key key;
    json_t *row;
    size_t index;
};

static struct sort_key key_of(const json_t *v)
{
    if (json_is_string(v))
        return sort_text(bytes_of(json_string_value(v), json_string_length(v)));
    if (json_is_boolean(v))
        return sort_number(json_is_true(v));
    return (struct sort_key){.kind = json_is_number(v) ? SORT_NUMBER : SORT_MISSING,
                             .number = json_number_value(v)};
}

static int keyed_compare(const void *x, const void *y, void *direction)
{
    const struct keyed_row *a = x, *b = y;
    int by = order_compare(&a->key, &b->key, *(const enum order_direction *)direction);
    return by ? by : (a->index > b->index) - (a->index < b->index);
}

void order_rows(json_t *rows, const char *field, enum order_direction d)
{
    const size_t n = json_array_size(rows);
    struct keyed_row *v = mem_alloc((n + 1) * sizeof *v);
    for (size_t i = 0; i < n; i++) {
        json_t *row = json_incref(json_array_get(rows, i));
        v[i] = (struct keyed_row){key_of(json_object_get(row, field)), row, i};
    }
    qsort_r(v, n, sizeof *v, keyed_compare, &d);
    for (size_t i = 0; i < n; i++)
        CHECK(json_array_set_new(rows, i, v[i].row) == 0);
    free(v);
}

/* ---- lists of keys -------------------------------------------------------------------------------- */

struct merge_cursor {
    const json_t *ids, *keys;
    size_t at;
};

/* The cursor with the first key; NULL: all are at their end. */
static struct merge_cursor *cursor_first(struct merge_cursor *v, size_t n, enum order_direction d)
{
    struct merge_cursor *first = NULL;
    struct sort_key first_key = {0};
    for (struct merge_cursor *c = v; c < v + n; c++) {
        const struct sort_key key = key_of(json_array_get(c->keys, c->at));
        if (c->at < json_array_size(c->ids) && (!first || order_compare(&key, &first_key, d) < 0)) {
            first = c;
            first_key = key;
        }
    }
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
    }
    for (size_t i = 0; i < rank + n && (first = cursor_first(v, lists_n, d)); i++, first->at++)
        if (i >= rank)
            json_push(merged, json_incref(json_array_get(first->ids, first->at)));
    free(v);
    return merged;
}
