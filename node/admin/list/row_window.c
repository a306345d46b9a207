/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/list/row_window.h"

#include "node/admin/list/search.h"
#include "proto/base/mem.h"

#include <stdlib.h>

void row_window_init(struct row_window *w, struct api_call *c, const struct window_kind *kind)
{
    const char *sort = json_str(c->query, "sort");
    *w = (struct row_window){.call = c,
                             .kind = kind,
                             .rows = json_array(),
                             .is_sorted = sort && c->window.take,
                             .direction = order_direction_of(c->query)};
    for (const struct window_column *m = kind->columns; sort && m->name; m++)
        w->column = strcmp(m->name, sort) == 0 ? m : w->column;
    if (c->window.take > ORDER_DEPTH_MAX + 1) /* another node has asked */
        c->window.take = ORDER_DEPTH_MAX + 1;
    if (w->is_sorted)
        w->heap = mem_alloc(c->window.take * sizeof *w->heap);
}

void row_window_fini(struct row_window *w)
{
    for (uint32_t i = 0; i < w->heap_n; i++)
        free(w->heap[i]);
    free(w->heap);
    json_decref(w->rows);
    text_fini(&w->scratch[0]);
    text_fini(&w->scratch[1]);
}

static int column_compare(struct row_window *w, const struct window_column *m, const void *a, const void *b,
                          enum order_direction d)
{
    w->scratch[0].n = w->scratch[1].n = 0;
    const struct sort_key x = m->key(a, &w->scratch[0]), y = m->key(b, &w->scratch[1]);
    return order_compare(&x, &y, d);
}

static int record_compare(struct row_window *w, const void *a, const void *b)
{
    const struct window_column *columns = w->kind->columns;
    int by = w->column ? column_compare(w, w->column, a, b, w->direction) : 0;
    for (int i = 0; !by && i < 2 && columns[i].name; i++)
        by = column_compare(w, &columns[i], a, b, ORDER_ASCENDING);
    return by;
}

static void heap_push(struct row_window *w, void *record)
{
    uint32_t at = w->heap_n++;
    for (; at && record_compare(w, w->heap[(at - 1) / 2], record) < 0; at = (at - 1) / 2)
        w->heap[at] = w->heap[(at - 1) / 2];
    w->heap[at] = record;
}

/* Puts `record` in the place of the root, which the caller has taken. */
static void heap_replace_root(struct row_window *w, void *record)
{
    uint32_t at = 0;
    for (uint32_t child; (child = 2 * at + 1) < w->heap_n; at = child) {
        child += child + 1 < w->heap_n && record_compare(w, w->heap[child], w->heap[child + 1]) < 0;
        if (record_compare(w, record, w->heap[child]) >= 0)
            break;
        w->heap[at] = w->heap[child];
    }
    w->heap[at] = record;
}

static void *record_copy(const void *record)
{
    return mem_dup(record, *(const uint64_t *)record);
}

void row_window_offer(struct row_window *w, const void *record)
{
    const struct api_window *wanted = &w->call->window;
    w->matched++;
    if (!w->is_sorted && w->skipped < wanted->skip) {
        w->skipped++;
    } else if (!w->is_sorted) {
        if (!row_window_is_full(w))
            json_push(w->rows, w->kind->row(w->call, record));
    } else if (w->heap_n < wanted->take) {
        heap_push(w, record_copy(record));
    } else if (record_compare(w, record, w->heap[0]) < 0) {
        free(w->heap[0]);
        heap_replace_root(w, record_copy(record));
    }
}

bool row_window_is_full(const struct row_window *w)
{
    return !w->is_sorted && json_array_size(w->rows) >= w->call->window.take;
}

static int pointed_compare(const void *a, const void *b, void *window)
{
    return record_compare(window, *(void *const *)a, *(void *const *)b);
}

static json_t *key_json(struct row_window *w, const struct window_column *m, const void *record)
{
    w->scratch[0].n = 0;
    const struct sort_key k = m->key(record, &w->scratch[0]);
    return k.kind == SORT_TEXT     ? json_of_bytes(k.text)
           : k.kind == SORT_NUMBER ? json_of_u64((uint64_t)k.number)
                                   : json_null();
}

/* The fields hold the keys, whose order is that of the fields in whole rows. */
static json_t *brief_row(struct row_window *w, const void *record)
{
    json_t *o = json_object();
    json_put(o, w->kind->columns->name, key_json(w, w->kind->columns, record));
    if (w->column && w->column != w->kind->columns)
        json_put(o, w->column->name, key_json(w, w->column, record));
    return o;
}

void row_window_answer(struct row_window *w, json_t *count)
{
    json_t *o = json_object();
    if (w->heap_n)
        qsort_r(w->heap, w->heap_n, sizeof *w->heap, pointed_compare, w);
    for (uint32_t i = 0; i < w->heap_n; i++)
        json_push(w->rows,
                  w->call->window.is_brief ? brief_row(w, w->heap[i]) : w->kind->row(w->call, w->heap[i]));
    json_put(o, "rows", json_incref(w->rows));
    json_put(o, "skipped", json_of_u64(w->skipped));
    json_put(o, "count", count ? count : row_window_is_full(w) ? json_null() : json_of_u64(w->matched));
    if (json_str(w->call->query, "node"))
        json_put(o, "node", json_incref(json_object_get(w->call->query, "node")));
    api_reply(w->call, 200, o);
}

/* ---- rows that are already JSON ------------------------------------------------------------------- */

void row_window_arrange(const struct api_call *c, json_t *rows)
{
    const struct bytes part = json_bytes(c->query, "search");
    const char *sort = json_str(c->query, "sort");
    if (part.n) {
        json_t *all = json_copy(rows), *row;
        size_t i;
        json_array_clear(rows);
        json_array_foreach (all, i, row)
            if (search_finds_in_row(part, row, c->route->shape))
                json_push(rows, json_incref(row));
        json_decref(all);
    }
    if (sort)
        order_rows(rows, sort, order_direction_of(c->query));
}
