/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_SOURCES_ROW_CACHE_H
#define COVEY_IO_SOURCES_ROW_CACHE_H

/* The last answers of a database, by a keyed hash of their queries. An answer may displace another one, and
 * is not kept if the cache is full. Any thread.
 *
 * Each answer has a tag, which stands for its user and for its kind: the user's own row, or rights. A tag is
 * the same on all nodes, and for all spellings of a name that differ only in case and blanks. */

#include "node/auth/dialect/query.h"
#include "node/auth/dialect/rows.h"

#include <jansson.h>

enum { ROW_CACHE_BYTES_MAX = 64 << 20 };

struct row_cache;

struct row_cache *row_cache_new(void);
struct row_cache *row_cache_ref(struct row_cache *c); /* NULL is fine, as for the next one */
void row_cache_unref(struct row_cache *c);

/* Replaces the answer to a query that was sent at `asked_ms`. With `rows` NULL, forgets it. Also does what
 * row_cache_settle() does. */
void row_cache_set(struct row_cache *c, const struct login *login, const struct query *q,
                   const struct rows *rows, uint64_t asked_ms);
enum row_cache_use { ROW_CACHE_FRESH, ROW_CACHE_STALE /* during an outage */ };
/* Copies the answer if it is younger than `age_max_ms`. */
bool row_cache_find(struct row_cache *c, const struct query *q, enum row_cache_use use, uint64_t age_max_ms,
                    struct rows *out);

/* From now on, the present answers count only during an outage, and only until row_cache_settle(). */
void row_cache_expire(struct row_cache *c);
/* The database has worked at `at_ms`, so the answers that had expired by then count no more. */
void row_cache_settle(struct row_cache *c, uint64_t at_ms);

/* Drops all answers about a user. */
void row_cache_forget_user(struct row_cache *c, struct bytes username);
/* Drops the answers with these tags: an array of integers. */
void row_cache_forget(struct row_cache *c, const json_t *tags);
/* Appends the tags of the answers that have changed or gone since the last call. Drops the rows that the
 * cache has for those users under other values, such as another client id. */
void row_cache_changes_take(struct row_cache *c, json_t *tags);

#endif
