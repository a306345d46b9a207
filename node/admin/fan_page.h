/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_FAN_PAGE_H
#define COVEY_ADMIN_FAN_PAGE_H

/* The page of a list that a query asks for, and its form in the response. */

#include "node/admin/api_call.h"

static inline int64_t page_number(const struct api_call *head)
{
    return json_int(head->query, "page", 1);
}

static inline int64_t page_limit(const struct api_call *head)
{
    return json_int(head->query, "limit", 100);
}

static inline size_t page_first(const struct api_call *head)
{
    return (size_t)((page_number(head) - 1) * page_limit(head));
}

/* Rows from `from` on, as many as a page has; meta gets what is said of every page. */
json_t *fan_page_new(const struct api_call *head, const json_t *rows, size_t from, json_t *meta);
/* Adds the nodes that have not answered, and why, to the meta of a page. */
void fan_page_missing_put(json_t *meta, const json_t *missing_why);

#endif
