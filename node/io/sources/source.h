/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_SOURCES_SOURCE_H
#define COVEY_IO_SOURCES_SOURCE_H

/* One user source: its idle connections, its circuit breaker and its cache. A thread takes a connection for
 * one query, so there are never more connections than threads that ask. Any thread, unless it says otherwise.
 */

#include "node/io/sources/source_conf.h"
#include "node/outbound/outbound.h"
#include "proto/base/log.h"

struct source;

enum source_cache {
    SOURCE_CACHE_READ,  /* a login: recent rows count, and older ones during an outage */
    SOURCE_CACHE_WRITE, /* only the database counts */
};

/* `conf` outlives the source. Does not connect. */
struct source *source_new(const struct source_conf *conf, bool allows_link_local, struct log_sink *log);
void source_stop(struct source *s); /* gives up the queries under way, and fails all later ones */
void source_free(struct source *s); /* nobody uses it any more */

/* Runs a query as lookup.fetch does (node/auth/dialect/dialect.h). Blocks. */
enum lookup_result source_fetch(struct source *s, const struct query *q, enum source_cache cache,
                                struct rows *out, char why[LOOKUP_WHY_N]);
/* Connects if the source has no connection, so that its state is known without logins. Blocks. */
void source_probe(struct source *s);
/* From now on, what the cache has counts only during an outage. */
void source_cache_expire(struct source *s);
/* Returns true, and the reason, if the server is away or the last query has failed. */
bool source_is_failing(struct source *s, char error[CONNECTOR_ERROR_MAX]);

#endif
