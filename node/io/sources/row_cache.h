/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_SOURCES_ROW_CACHE_H
#define COVEY_IO_SOURCES_ROW_CACHE_H

/* The last answers of a database, by a keyed hash of their queries. An answer may displace another one, and
 * is not kept if the cache is full. Any thread. */

#include "node/auth/dialect/query.h"
#include "node/auth/dialect/rows.h"

enum { ROW_CACHE_BYTES_MAX = 64 << 20 };

struct row_cache;

struct row_cache *row_cache_new(void);
void row_cache_free(struct row_cache *c); /* NULL is fine */
/* Replaces the answer to a query. With `rows` NULL, forgets it. */
void row_cache_set(struct row_cache *c, const struct query *q, const struct rows *rows, uint64_t now_ms);
/* Copies the answer if it was set after `since_ms`. */
bool row_cache_find(struct row_cache *c, const struct query *q, uint64_t since_ms, struct rows *out);

#endif
