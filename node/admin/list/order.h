/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_LIST_ORDER_H
#define COVEY_ADMIN_LIST_ORDER_H

/* The order of a sorted list, as the query's `sort` and `order` ask for it. Each node sorts its records, and
 * the node that was asked merges their JSON rows, so both use this one comparison. */

#include "node/admin/kit/json.h"
#include "node/admin/kit/text.h"

/* A sorted list of all nodes is served up to this row: each node sends all rows before it. */
enum { ORDER_DEPTH_MAX = 10000 };

/* The value of one cell. A zeroed struct is a missing value, which comes last in both directions. */
struct sort_key {
    enum { SORT_MISSING, SORT_NUMBER, SORT_TEXT } kind;
    double number;
    struct bytes text;
};
static inline struct sort_key sort_number(uint64_t n)
{
    return (struct sort_key){.kind = SORT_NUMBER, .number = (double)n};
}
static inline struct sort_key sort_text(struct bytes text)
{
    return (struct sort_key){.kind = SORT_TEXT, .text = text};
}

enum order_direction { ORDER_ASCENDING = 1, ORDER_DESCENDING = -1 };
enum order_direction order_direction_of(const json_t *query);

/* Appends the key in its normalized form, which bytes_cmp() orders. No form begins with another one, so a
 * second key that is appended decides between equal first ones. Texts are in natural order: "Sensor-2" comes
 * before "sensor-10". Only equal texts have the same form. */
void order_key_add(struct text *out, const struct sort_key *key, enum order_direction d);
/* Sorts an array of objects by a field. Rows with equal values keep their order. */
void order_rows(json_t *rows, const char *field, enum order_direction d);
/* Merges sorted lists, each {"ids": [...], "keys": [...]}; without keys the ids are sorted. Returns at most n
 * ids, from this rank on. Of equal keys, those of the earlier list come first. */
json_t *order_merge(const json_t *lists, size_t rank, size_t n, enum order_direction d);

/* The query parameters of a list that can be sorted by `columns`, as "a|b|c", and searched in `texts`. */
#define ORDER_FIELDS(columns, texts)                                                                     \
    {"sort", API_STRING, 0, 0, 0, columns, NULL, "Sort by this field"},                                  \
        {"order", API_STRING, 0, 0, 0, "asc|desc", NULL, "Direction of sort; asc by default"},           \
    {                                                                                                    \
        "search", API_STRING, 0, 0, 1024, NULL, NULL, "Only rows with this text, in any case, in " texts \
    }

#endif
