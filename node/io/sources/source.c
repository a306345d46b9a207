/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/sources/source.h"

#include "node/auth/hook.h"
#include "node/io/sources/driver.h"
#include "node/io/sources/row_cache.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    IDLE_MAX = 64,
    FAILED_QUERY_MS = 60000, /* for so long, a failed query counts against the source */
    LOG_INTERVAL_MS = 10000,
};

struct source {
    const struct source_conf *conf;
    const struct driver *driver;
    struct connector_conf outbound;
    struct log_sink *log;
    struct row_cache *cache; /* NULL: nothing is kept */
    int is_stopping;         /* atomic */
    uint64_t expired_ms;     /* atomic; see source_cache_expire() */
    pthread_mutex_t lock;    /* for all below */
    struct breaker breaker;
    void *idle[IDLE_MAX];
    uint32_t idle_n;
    bool has_answered;          /* at the last attempt */
    uint64_t failing_until_ms;  /* UINT64_MAX while the server is away */
    const char *failed_purpose; /* of the query that the server has rejected, or NULL */
    uint64_t log_after_ms;
    char error[CONNECTOR_ERROR_MAX]; /* the last one */
};

struct source *source_new(const struct source_conf *conf, bool allows_link_local, struct log_sink *log)
{
    struct source *s = mem_zalloc(sizeof *s);
    s->conf = conf;
    s->driver = driver_find(conf->dialect.type);
    s->outbound = (struct connector_conf){
        .connector = conf->record, .is_stopping = &s->is_stopping, .allows_link_local = allows_link_local};
    s->log = log;
    s->cache = conf->cache_ms || conf->stale_ms ? row_cache_new() : NULL;
    pthread_mutex_init(&s->lock, NULL);
    return s;
}

void source_stop(struct source *s)
{
    __atomic_store_n(&s->is_stopping, 1, __ATOMIC_RELAXED);
}

/* ---- connections ---------------------------------------------------------------------------------- */

static void *idle_take(struct source *s)
{
    pthread_mutex_lock(&s->lock);
    void *connection = s->idle_n ? s->idle[--s->idle_n] : NULL;
    pthread_mutex_unlock(&s->lock);
    return connection;
}

static void idle_add(struct source *s, void *connection)
{
    pthread_mutex_lock(&s->lock);
    const bool has_room = s->idle_n < IDLE_MAX;
    if (has_room)
        s->idle[s->idle_n++] = connection;
    pthread_mutex_unlock(&s->lock);
    if (!has_room)
        s->driver->close(connection);
}

static void idle_close(struct source *s)
{
    for (void *connection; (connection = idle_take(s));)
        s->driver->close(connection);
}

void source_free(struct source *s)
{
    idle_close(s);
    row_cache_free(s->cache);
    pthread_mutex_destroy(&s->lock);
    free(s);
}

/* Takes the connection, which may be NULL. What has ended one connection has probably ended the idle ones
 * too. */
static enum driver_result connection_ask(struct source *s, void *connection, const struct query *q,
                                         struct rows *out, char error[CONNECTOR_ERROR_MAX])
{
    if (!connection)
        return DRIVER_LOST;
    const enum driver_result result = q ? s->driver->ask(connection, q, out, error) : DRIVER_OK;
    if (result != DRIVER_OK)
        rows_fini(out);
    if (result == DRIVER_LOST || result == DRIVER_TOO_LARGE)
        s->driver->close(connection);
    else
        idle_add(s, connection);
    if (result == DRIVER_LOST)
        idle_close(s);
    return result;
}

/* An idle connection may have died, as when the server has restarted. Then a new one repeats the query. */
static enum driver_result server_ask(struct source *s, const struct query *q, struct rows *out,
                                     char error[CONNECTOR_ERROR_MAX])
{
    const uint64_t until_ms = mono_ms() + option_request_ms(s->conf->record);
    const enum driver_result result = connection_ask(s, idle_take(s), q, out, error);
    if (result != DRIVER_LOST || connector_is_late(&s->outbound, until_ms))
        return result;
    return connection_ask(s, s->driver->open(&s->outbound, error), q, out, error);
}

/* ---- health --------------------------------------------------------------------------------------- */

/* Only a server that is away opens the breaker: a client may be able to make a query fail. */
static void outcome_note(struct source *s, const char *purpose, enum driver_result result, bool is_probe,
                         const char *error)
{
    const uint64_t now_ms = mono_ms();
    const bool has_failed = result == DRIVER_LOST || result == DRIVER_FAILED;
    char escaped[LOG_ESCAPED_MAX];
    pthread_mutex_lock(&s->lock);
    const bool is_back = result != DRIVER_LOST && s->failing_until_ms == UINT64_MAX;
    const bool is_logged = has_failed && now_ms >= s->log_after_ms;
    breaker_note(&s->breaker, result != DRIVER_LOST, is_probe, now_ms);
    s->has_answered = result != DRIVER_LOST;
    if (has_failed) {
        s->failing_until_ms = s->has_answered ? now_ms + FAILED_QUERY_MS : UINT64_MAX;
        s->failed_purpose = purpose;
        snprintf(s->error, sizeof s->error, "%s", error);
    } else if (is_back || (s->failed_purpose && strcmp(s->failed_purpose, purpose) == 0)) {
        s->failing_until_ms = 0;
    }
    s->log_after_ms = is_logged ? now_ms + LOG_INTERVAL_MS : s->log_after_ms;
    pthread_mutex_unlock(&s->lock);
    if (is_logged)
        LOG(s->log, LOG_ERROR, "auth source fails source=%s error=\"%s\"", s->conf->name,
            log_escape(escaped, bytes_str(error)));
    else if (is_back)
        LOG(s->log, LOG_NOTICE, "auth source answers again source=%s", s->conf->name);
}

/* With `q` NULL, only connects. */
static enum driver_result guarded_ask(struct source *s, const struct query *q, struct rows *out,
                                      char error[CONNECTOR_ERROR_MAX])
{
    bool is_probe;
    pthread_mutex_lock(&s->lock);
    const bool is_let = breaker_lets(&s->breaker, mono_ms(), &is_probe);
    memcpy(error, s->error, sizeof s->error);
    pthread_mutex_unlock(&s->lock);
    if (!is_let)
        return DRIVER_LOST;
    const enum driver_result result = server_ask(s, q, out, error);
    if (!connector_is_late(&s->outbound, UINT64_MAX))
        outcome_note(s, q ? q->purpose : "", result, is_probe, error);
    return result;
}

void source_probe(struct source *s)
{
    char error[CONNECTOR_ERROR_MAX];
    struct rows none = {0};
    pthread_mutex_lock(&s->lock);
    const bool is_well = s->has_answered && !breaker_is_open(&s->breaker);
    pthread_mutex_unlock(&s->lock);
    if (!is_well)
        guarded_ask(s, NULL, &none, error);
}

bool source_is_failing(struct source *s, char error[CONNECTOR_ERROR_MAX])
{
    pthread_mutex_lock(&s->lock);
    const bool is_failing = mono_ms() < s->failing_until_ms || breaker_is_open(&s->breaker);
    memcpy(error, s->error, sizeof s->error);
    pthread_mutex_unlock(&s->lock);
    return is_failing;
}

/* ---- queries -------------------------------------------------------------------------------------- */

void source_cache_expire(struct source *s)
{
    __atomic_store_n(&s->expired_ms, mono_ms(), __ATOMIC_RELAXED);
}

static bool cache_find(struct source *s, const struct query *q, uint64_t age_max_ms, uint64_t since_ms,
                       struct rows *out)
{
    const uint64_t now_ms = mono_ms(), oldest_ms = now_ms > age_max_ms ? now_ms - age_max_ms : 0;
    return age_max_ms && row_cache_find(s->cache, q, oldest_ms > since_ms ? oldest_ms : since_ms, out);
}

/* A bind is never cached. Nor is the absence of a user, who may be added in a moment. */
enum lookup_result source_fetch(struct source *s, const struct query *q, enum source_cache cache,
                                struct rows *out, char why[LOOKUP_WHY_N])
{
    const bool is_cached = s->cache && strcmp(q->purpose, "bind") != 0;
    const bool reads_cache = is_cached && cache == SOURCE_CACHE_READ;
    const uint64_t asked_ms = mono_ms();
    char error[CONNECTOR_ERROR_MAX];
    if (reads_cache &&
        cache_find(s, q, s->conf->cache_ms, __atomic_load_n(&s->expired_ms, __ATOMIC_RELAXED), out))
        return LOOKUP_OK;
    const enum driver_result result = guarded_ask(s, q, out, error);
    const bool is_outage = result == DRIVER_LOST || result == DRIVER_FAILED;
    if (is_outage && reads_cache && cache_find(s, q, s->conf->stale_ms, 0, out))
        return LOOKUP_OK;
    const bool is_kept = result == DRIVER_OK && (strcmp(q->purpose, "user") != 0 || !rows_are_null(out));
    if (is_cached && !is_outage)
        row_cache_set(s->cache, q, is_kept ? out : NULL, asked_ms);
    if (result == DRIVER_OK)
        return LOOKUP_OK;
    snprintf(why, LOOKUP_WHY_N, "%s",
             result == DRIVER_TOO_LARGE ? "the answer has more than 10,000 rows or 32 columns, or is too long"
                                        : error);
    return is_outage ? LOOKUP_UNAVAILABLE : result == DRIVER_BAD_VALUE ? LOOKUP_BAD_VALUE : LOOKUP_BAD_ROW;
}
