/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/access/jwks.h"

#include "node/file/file_replace.h"
#include "node/file/filetext.h"
#include "node/io/access/http_fetch.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <curl/curl.h>
#include <errno.h>
#include <pthread.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The file is a line with the hash of the URL in hex, then the set as the server sent it. A URL may contain a
 * secret. */
enum { URL_HASH_N = 16, HEAD_N = 2 * URL_HASH_N + 1, RETRY_MS = 1000, RETRY_DOUBLINGS_MAX = 5 };

struct source {
    char *url, *cafile, *proxy, *file;
};

struct jwks {
    jwks_resume_fn *resume;
    void *ctx;
    struct log_sink *log;
    pthread_t thread;
    bool is_started, has_thread;
    bool is_stopping; /* atomic */
    pthread_rwlock_t keys_lock;
    struct jwt_keys *keys; /* under keys_lock; replaced under both locks */
    pthread_mutex_t lock;  /* guards the fields below */
    pthread_cond_t wake;
    struct source source;
    uint64_t generation; /* counts the changes of the URL */
    uint64_t refresh_ms;
    uint64_t due_ms, demand_ms; /* monotonic: the next request; the earliest one for an unknown key */
    uint32_t failures;          /* in a row */
    bool is_fetching;
    struct list waiting;
    uint32_t waiting_n;
    uint8_t saved[crypto_generichash_BYTES]; /* the thread's: hash of what it has last written */
};

/* One request, and its answer behind the head of the file. */
struct fetch {
    struct jwks *owner;
    struct source source;
    uint64_t generation;
    char error[CURL_ERROR_SIZE];
    size_t n;
    char text[HEAD_N + HTTP_FETCH_BYTES_MAX];
};

static struct source source_of(const char *url, const char *cafile, const char *proxy, const char *file)
{
    return (struct source){mem_text(url), mem_text(cafile), mem_text(proxy), mem_text(file)};
}

static void source_fini(struct source *s)
{
    free(s->url);
    free(s->cafile);
    free(s->proxy);
    free(s->file);
}

/* ---- keys, and their file ------------------------------------------------------------------------- */

/* Takes `keys`. Under k->lock. */
static void keys_replace(struct jwks *k, struct jwt_keys *keys)
{
    pthread_rwlock_wrlock(&k->keys_lock);
    struct jwt_keys *old = k->keys;
    k->keys = keys;
    pthread_rwlock_unlock(&k->keys_lock);
    jwt_keys_free(old);
}

static void head_put(char head[HEAD_N], const char *url)
{
    uint8_t hash[URL_HASH_N];
    crypto_generichash(hash, sizeof hash, (const uint8_t *)url, strlen(url), NULL, 0);
    sodium_bin2hex(head, HEAD_N, hash, sizeof hash);
    head[HEAD_N - 1] = '\n';
}

/* Returns an empty set if there is no file for this URL. */
static struct jwt_keys *keys_load(const struct source *s, struct log_sink *log)
{
    struct filetext t;
    struct jwt_keys *keys = NULL;
    const char *why = NULL;
    char head[HEAD_N];
    enum err e = *s->url ? filetext_read(&t, s->file, HEAD_N + HTTP_FETCH_BYTES_MAX) : ERR_NOTFOUND;
    head_put(head, s->url);
    if (e == OK && t.n >= HEAD_N && memcmp(t.p, head, HEAD_N) == 0)
        keys = jwt_keys_of_published_jwks(bytes_of(t.p + HEAD_N, t.n - HEAD_N), &why);
    if (e == OK)
        filetext_fini(&t);
    else if (e != ERR_NOTFOUND)
        why = filetext_why(e);
    if (why)
        LOG(log, LOG_WARNING, "auth jwks file not usable file=\"%s\" error=\"%s\"", s->file, why);
    return keys ? keys : jwt_keys_empty();
}

/* Writes the file, and logs the set, only when the set has changed. */
static void keys_save(struct jwks *k, const struct fetch *f, const struct jwt_keys *keys)
{
    uint8_t hash[sizeof k->saved];
    crypto_generichash(hash, sizeof hash, (const uint8_t *)f->text, f->n, NULL, 0);
    if (memcmp(hash, k->saved, sizeof hash) == 0)
        return;
    LOG(k->log, jwt_keys_count(keys) ? LOG_NOTICE : LOG_WARNING, "auth jwks fetched keys=%zu",
        jwt_keys_count(keys));
    if (*jwt_keys_skipped(keys)) {
        char why[LOG_ESCAPED_MAX];
        LOG(k->log, LOG_WARNING, "auth jwt key left out why=\"%s\"",
            log_escape(why, bytes_str(jwt_keys_skipped(keys))));
    }
    if (file_replace(f->source.file, bytes_of(f->text, f->n), 0600))
        memcpy(k->saved, hash, sizeof hash);
    else
        LOG(k->log, LOG_ERROR, "auth jwks not saved file=\"%s\" error=\"%s\"", f->source.file,
            strerror(errno));
}

/* ---- one request ---------------------------------------------------------------------------------- */

static bool is_stopping(const struct jwks *k)
{
    return __atomic_load_n(&k->is_stopping, __ATOMIC_RELAXED);
}

/* Returns NULL and fills f->error on failure. */
static struct jwt_keys *fetch_run(struct fetch *f)
{
    struct jwt_keys *keys = NULL;
    struct http_fetched r = http_fetch_run(&(struct http_fetch){.url = f->source.url,
                                                                .cafile = f->source.cafile,
                                                                .proxy = f->source.proxy,
                                                                .accept = JWKS_MEDIA_TYPES,
                                                                .is_stopping = &f->owner->is_stopping});
    const char *why = r.error;
    head_put(f->text, f->source.url);
    memcpy(f->text + HEAD_N, r.body, r.body_n);
    f->n = HEAD_N + r.body_n;
    if (!why && r.status != 200)
        snprintf(f->error, sizeof f->error, "status %ld", r.status);
    else if (!why)
        keys = jwt_keys_of_published_jwks(bytes_of(r.body, r.body_n), &why);
    if (why)
        snprintf(f->error, sizeof f->error, "%s", why);
    http_fetched_fini(&r);
    return keys;
}

/* ---- the thread ----------------------------------------------------------------------------------- */

/* Under k->lock, which is released for each job. */
static void waiting_resume(struct jwks *k, bool has_fetched)
{
    for (uint32_t n = k->waiting_n; n; n--) {
        struct list *l = list_pop(&k->waiting);
        k->waiting_n--;
        pthread_mutex_unlock(&k->lock);
        k->resume(k->ctx, container_of(l, struct pool_job, link), has_fetched);
        pthread_mutex_lock(&k->lock);
    }
}

/* Takes `keys`, which is NULL after a failure. Under k->lock. */
static void outcome_take(struct jwks *k, const struct fetch *f, struct jwt_keys *keys)
{
    uint64_t pause_ms = k->refresh_ms;
    if (keys) {
        keys_replace(k, keys);
        if (k->failures)
            LOG(k->log, LOG_NOTICE, "auth jwks server answers again");
        k->failures = 0;
    } else {
        uint64_t backoff_ms = (uint64_t)RETRY_MS
                              << (k->failures < RETRY_DOUBLINGS_MAX ? k->failures : RETRY_DOUBLINGS_MAX);
        char error[LOG_ESCAPED_MAX];
        pause_ms = backoff_ms < pause_ms ? backoff_ms : pause_ms;
        if (!k->failures++)
            LOG(k->log, LOG_ERROR, "auth jwks not fetched keys_in_force=%zu error=\"%s\"",
                jwt_keys_count(k->keys), log_escape(error, bytes_str(f->error)));
    }
    if (k->due_ms) /* 0: a reload has asked for another request meanwhile */
        k->due_ms = mono_ms() + pause_ms;
}

/* Under k->lock, which is released during the request. */
static void refresh(struct jwks *k)
{
    struct fetch *f = mem_alloc(sizeof *f);
    f->owner = k;
    f->source = source_of(k->source.url, k->source.cafile, k->source.proxy, k->source.file);
    f->generation = k->generation;
    k->is_fetching = true;
    k->due_ms = UINT64_MAX;
    pthread_mutex_unlock(&k->lock);
    struct jwt_keys *keys = fetch_run(f);
    if (keys)
        keys_save(k, f, keys);
    pthread_mutex_lock(&k->lock);
    k->is_fetching = false;
    bool is_current = f->generation == k->generation && !is_stopping(k), has_fetched = is_current && keys;
    if (is_current)
        outcome_take(k, f, keys);
    else
        jwt_keys_free(keys);
    source_fini(&f->source);
    free(f);
    waiting_resume(k, has_fetched);
}

static void *thread_run(void *arg)
{
    struct jwks *k = arg;
    pthread_setname_np(pthread_self(), "covey-jwks");
    pthread_mutex_lock(&k->lock);
    while (!is_stopping(k)) {
        uint64_t now_ms = mono_ms();
        if (!*k->source.url && k->waiting_n) {
            waiting_resume(k, false);
        } else if (!*k->source.url) {
            pthread_cond_wait(&k->wake, &k->lock);
        } else if (now_ms >= k->due_ms) {
            refresh(k);
        } else {
            struct timespec until;
            clock_gettime(CLOCK_MONOTONIC, &until);
            until.tv_sec += (time_t)((k->due_ms - now_ms + 999) / 1000);
            pthread_cond_timedwait(&k->wake, &k->lock, &until);
        }
    }
    waiting_resume(k, false);
    pthread_mutex_unlock(&k->lock);
    return NULL;
}

/* ---- life ----------------------------------------------------------------------------------------- */

struct jwks *jwks_new(jwks_resume_fn *resume, void *ctx, struct log_sink *log)
{
    struct jwks *k = mem_alloc(sizeof *k);
    pthread_condattr_t monotonic;
    pthread_rwlockattr_t fair;
    *k = (struct jwks){.resume = resume,
                       .ctx = ctx,
                       .log = log,
                       .keys = jwt_keys_empty(),
                       .source = source_of("", "", "", "")};
    list_init(&k->waiting);
    pthread_mutex_init(&k->lock, NULL);
    pthread_rwlockattr_init(&fair); /* a stream of tokens must not keep new keys out */
    pthread_rwlockattr_setkind_np(&fair, PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP);
    pthread_rwlock_init(&k->keys_lock, &fair);
    pthread_rwlockattr_destroy(&fair);
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&k->wake, &monotonic);
    pthread_condattr_destroy(&monotonic);
    return k;
}

/* Under k->lock. Without a thread the alarm is raised, and the next reload tries again. */
static void thread_ensure(struct jwks *k)
{
    if (!k->is_started || k->has_thread || !*k->source.url)
        return;
    curl_global_init(CURL_GLOBAL_DEFAULT);
    k->has_thread = pthread_create(&k->thread, NULL, thread_run, k) == 0;
    if (k->has_thread)
        return;
    curl_global_cleanup();
    k->failures = 1;
    LOG(k->log, LOG_ERROR, "auth jwks not fetched error=\"no thread can be started\"");
}

void jwks_set(struct jwks *k, const struct authn_jwt_conf *conf)
{
    struct source next = conf->jwks_url && *conf->jwks_url
                             ? source_of(conf->jwks_url, conf->jwks_cafile, conf->jwks_proxy, "")
                             : source_of("", "", "", "");
    if (*next.url) {
        free(next.file);
        CHECK(asprintf(&next.file, "%s/jwks-cache", conf->data_dir) > 0);
    }
    struct jwt_keys *keys = strcmp(next.url, k->source.url) != 0 ? keys_load(&next, k->log) : NULL;
    pthread_mutex_lock(&k->lock);
    if (keys) {
        keys_replace(k, keys);
        k->generation++;
        k->failures = 0;
        k->demand_ms = 0;
    }
    source_fini(&k->source);
    k->source = next;
    k->refresh_ms = conf->jwks_refresh_ms;
    k->due_ms = 0;
    thread_ensure(k);
    pthread_cond_signal(&k->wake);
    pthread_mutex_unlock(&k->lock);
}

void jwks_start(struct jwks *k)
{
    pthread_mutex_lock(&k->lock);
    k->is_started = true;
    thread_ensure(k);
    pthread_mutex_unlock(&k->lock);
}

void jwks_stop(struct jwks *k)
{
    pthread_mutex_lock(&k->lock);
    bool had_thread = k->has_thread;
    k->is_started = k->has_thread = false;
    __atomic_store_n(&k->is_stopping, true, __ATOMIC_RELAXED);
    pthread_cond_signal(&k->wake);
    pthread_mutex_unlock(&k->lock);
    if (!had_thread)
        return;
    pthread_join(k->thread, NULL);
    curl_global_cleanup();
}

void jwks_free(struct jwks *k)
{
    jwt_keys_free(k->keys);
    source_fini(&k->source);
    pthread_cond_destroy(&k->wake);
    pthread_rwlock_destroy(&k->keys_lock);
    pthread_mutex_destroy(&k->lock);
    free(k);
}

/* ---- other threads -------------------------------------------------------------------------------- */

const struct jwt_keys *jwks_lock(struct jwks *k)
{
    pthread_rwlock_rdlock(&k->keys_lock);
    return k->keys;
}

void jwks_unlock(struct jwks *k)
{
    pthread_rwlock_unlock(&k->keys_lock);
}

bool jwks_wait(struct jwks *k, struct pool_job *job)
{
    uint64_t now_ms = mono_ms();
    pthread_mutex_lock(&k->lock);
    bool is_coming = k->is_fetching || now_ms >= k->due_ms;
    bool is_taken = k->has_thread && *k->source.url && k->waiting_n < JWKS_WAITING_MAX &&
                    (is_coming || now_ms >= k->demand_ms);
    if (is_taken) {
        list_push(&k->waiting, &job->link);
        k->waiting_n++;
    }
    if (is_taken && !is_coming) {
        k->demand_ms = now_ms + JWKS_DEMAND_EVERY_MS;
        k->due_ms = 0;
    }
    pthread_cond_signal(&k->wake);
    pthread_mutex_unlock(&k->lock);
    return is_taken;
}

uint32_t jwks_waiting(struct jwks *k)
{
    pthread_mutex_lock(&k->lock);
    const uint32_t n = k->waiting_n;
    pthread_mutex_unlock(&k->lock);
    return n;
}

bool jwks_is_failing(struct jwks *k)
{
    pthread_mutex_lock(&k->lock);
    bool is_failing = k->failures > 0;
    pthread_mutex_unlock(&k->lock);
    return is_failing;
}
