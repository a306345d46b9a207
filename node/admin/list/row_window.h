/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_LIST_ROW_WINDOW_H
#define COVEY_ADMIN_LIST_ROW_WINDOW_H

/* Selects the rows of a call's window from the records that a listing offers. Unsorted, the window is full
 * after its last row. Sorted, every record is offered and copies of the first ones are kept, so JSON is
 * made only for the rows that are sent. A record begins with its size as a uint64_t, as in inspect.h. */

#include "node/admin/api_call.h"
#include "node/admin/list/order.h"
#include "node/admin/list/top_k.h"

/* The key must order records as order_rows() orders the field of this name in their rows. It may point into
 * `scratch`, which is empty. */
struct window_column {
    const char *name; /* NULL ends a table */
    struct sort_key (*key)(const void *record, struct text *scratch);
};

/* Defines the key function of a column. `has` and `key` are expressions of the record r. */
#define WINDOW_KEY(function, type, has, key)                                  \
    static struct sort_key function(const void *record, struct text *scratch) \
    {                                                                         \
        const type *r = record;                                               \
        (void)scratch;                                                        \
        return (has) ? (key) : (struct sort_key){0};                          \
    }

struct window_kind {
    /* The first two columns identify a record, and decide between equal keys. */
    const struct window_column *columns;
    json_t *(*row)(const struct api_call *c, const void *record);
};

struct row_window {
    struct api_call *call;
    const struct window_kind *kind;
    uint64_t matched; /* records that were offered */
    uint64_t skipped;
    json_t *rows;
    bool is_sorted;
    const struct window_column *column;
    enum order_direction direction;
    struct top_k first; /* copies of records, up to the window's last row */
    struct text scratch, keys, brief;
};

void row_window_init(struct row_window *w, struct api_call *c, const struct window_kind *kind);
void row_window_fini(struct row_window *w);
void row_window_offer(struct row_window *w, const void *record);
/* True if no further record can change the answer. */
bool row_window_is_full(const struct row_window *w);
/* Answers the call, for fan.c. Takes `count`, the number of all that match. With NULL it is the number of
 * offered records, or unknown if the window is full. */
void row_window_answer(struct row_window *w, json_t *count);

/* Removes the rows without the query's `search` from an array, and sorts it as the query asks. */
void row_window_arrange(const struct api_call *c, json_t *rows);

#endif
