/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_SOURCES_SOURCE_H
#define COVEY_IO_SOURCES_SOURCE_H

/* One user source: its connections, its health with the circuit breaker, and its cache. Any thread, unless it
 * says otherwise. */

#include "node/io/sources/source_conf.h"
#include "node/outbound/outbound.h"
#include "proto/base/log.h"

struct row_cache;
struct source;

enum source_cache {
    SOURCE_CACHE_READ,  /* a login: recent rows count, and older ones during an outage */
    SOURCE_CACHE_WRITE, /* only the database counts */
    SOURCE_CACHE_RENEW, /* the same, for values that have passed at a login: any error is an outage */
};

/* `conf` outlives the source. Does not connect. */
struct source *source_new(const struct source_conf *conf, bool allows_link_local, struct log_sink *log);
void source_stop(struct source *s); /* gives up the queries under way, and fails all later ones */
void source_free(struct source *s); /* nobody uses it any more */

/* Runs a query as l->fetch does (node/auth/dialect/dialect.h). Blocks. */
enum lookup_result source_fetch(struct source *s, struct lookup *l, const struct query *q,
                                enum source_cache cache, struct rows *out);
/* Keeps the source's state current without logins: replaces old connections, pings a server that has not
 * answered lately, and repeats the queries that have failed. One thread calls it about once a second. Blocks.
 */
void source_probe(struct source *s);

struct source_health {
    bool is_failing;                 /* the server is away, or a query has failed and has not worked since */
    bool is_reachable;               /* the server has answered the last attempt */
    uint64_t silent_ms;              /* since its last answer; UINT64_MAX: there was none */
    char error[CONNECTOR_ERROR_MAX]; /* why it is failing */
    char renewal_error[CONNECTOR_ERROR_MAX]; /* why old connections get no successor, or "" */
};
void source_health_get(struct source *s, struct source_health *out);

/* Whether a ping has got no answer, and nothing has got one since. */
bool source_is_down(struct source *s);

/* Returns the cache, or NULL if the source keeps no rows. */
struct row_cache *source_cache_find(struct source *s);
/* Replaces the cached answer to a query that was sent at `asked_ms`. With `rows` NULL, forgets it. */
void source_cache_set(struct source *s, const struct login *login, const struct query *q,
                      const struct rows *rows, uint64_t asked_ms);
/* Has `s` use the cache of a source with the same record. Only before `s` is asked for the first time. */
void source_cache_share(struct source *s, const struct source *same);
/* Drops the rows that row_cache_expire() has left for an outage, unless there is one. Blocks. */
void source_cache_settle(struct source *s);

#endif
