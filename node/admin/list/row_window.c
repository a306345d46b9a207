/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/list/row_window.h"

#include "node/admin/list/search.h"
#include "proto/base/mem.h"

#include <sodium.h>

static int column_compare(struct row_window *w, const struct window_column *m, const void *a, const void *b,
                          enum order_direction d)
{
    w->scratch[0].n = w->scratch[1].n = 0;
    const struct sort_key x = m->key(a, &w->scratch[0]), y = m->key(b, &w->scratch[1]);
    return order_compare(&x, &y, d);
}

static int record_compare(const void *a, const void *b, void *window)
{
    struct row_window *w = window;
    const struct window_column *columns = w->kind->columns;
    int by = w->column ? column_compare(w, w->column, a, b, w->direction) : 0;
    for (int i = 0; !by && i < 2 && columns[i].name; i++)
        by = column_compare(w, &columns[i], a, b, ORDER_ASCENDING);
    return by;
}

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
    if (w->is_sorted && c->window.skip > ORDER_DEPTH_MAX)
        c->window.skip = ORDER_DEPTH_MAX;
    if (w->is_sorted)
        top_k_init(&w->first, (uint32_t)c->window.skip + c->window.take, record_compare, w,
                   randombytes_random());
}

void row_window_fini(struct row_window *w)
{
    top_k_fini(&w->first);
    json_decref(w->rows);
    text_fini(&w->scratch[0]);
    text_fini(&w->scratch[1]);
}

void row_window_offer(struct row_window *w, const void *record)
{
    w->matched++;
    if (w->is_sorted) {
        if (top_k_admits(&w->first, record))
            top_k_add(&w->first, mem_dup(record, *(const uint64_t *)record));
    } else if (w->skipped < w->call->window.skip) {
        w->skipped++;
    } else if (!row_window_is_full(w)) {
        json_push(w->rows, w->kind->row(w->call, record));
    }
}

bool row_window_is_full(const struct row_window *w)
{
    return !w->is_sorted && json_array_size(w->rows) >= w->call->window.take;
}

static json_t *key_json(struct row_window *w, const struct window_column *m, const void *record)
{
    w->scratch[0].n = 0;
    const struct sort_key k = m->key(record, &w->scratch[0]);
    return k.kind == SORT_TEXT     ? json_of_bytes(k.text)
           : k.kind == SORT_NUMBER ? json_of_u64((uint64_t)k.number)
                                   : json_null();
}

static json_t *column_json(struct row_window *w, const struct window_column *m)
{
    json_t *keys = json_array();
    for (uint32_t i = 0; i < w->first.n; i++)
        json_push(keys, key_json(w, m, w->first.v[i]));
    return keys;
}

static void sorted_put(struct row_window *w, json_t *answer)
{
    const struct api_window *wanted = &w->call->window;
    top_k_sort(&w->first, (uint32_t)wanted->skip);
    if (wanted->is_brief) {
        json_put(answer, "ids", column_json(w, w->kind->columns));
        if (w->column && w->column != w->kind->columns)
            json_put(answer, "keys", column_json(w, w->column));
        return;
    }
    for (uint64_t i = wanted->skip; i < w->first.n; i++)
        json_push(w->rows, w->kind->row(w->call, w->first.v[i]));
}

void row_window_answer(struct row_window *w, json_t *count)
{
    json_t *o = json_object();
    if (w->is_sorted)
        sorted_put(w, o);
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
