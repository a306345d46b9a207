/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/access/authn.h"

#include "node/core/mail.h"
#include "node/io/access/authn_chain.h"
#include "node/io/access/authn_files.h"
#include "node/io/access/authn_http.h"
#include "node/io/access/authn_i.h"
#include "node/io/access/authn_jwt.h"
#include "node/io/access/authn_plugins.h"
#include "node/io/access/authn_review.h"
#include "node/io/access/authn_scram.h"
#include "node/io/access/authn_sources.h"
#include "node/io/access/hasher.h"
#include "node/io/access/hook_pool.h"
#include "node/io/access/jwks.h"
#include "node/io/access/pool.h"
#include "node/io/access/remember.h"
#include "node/limits/usage.h"
#include "node/rights/identity.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>

enum { QUEUE_MAX = 20000, HASHER_STEP_MS = 250 };

/* A question that a thread of a pool works on; from malloc(), with the strings behind it. */
struct job {
    struct pool_job pooled;
    uint32_t is_gone; /* atomic */
    uint32_t shard;
    uint32_t at; /* the step of the chain that is next */
    enum jwks_miss miss;
    struct authn *authn;
    size_t n; /* of the strings */
    struct vet_ask ask;
    struct settings settings; /* a copy: the connection may be gone */
    struct identity *identity;
    struct vet_answer answer;
    struct source_login login;
    bool is_admitted; /* the chain is through, and only the rights are missing */
    uint8_t data[];
};

static const struct pace at_once = {0};

/* ---- jobs ----------------------------------------------------------------------------------------- */

static struct job *job_new(const struct vet_ask *q, uint32_t at_step)
{
    struct bytes listener = bytes_of(q->settings->listener, strlen(q->settings->listener) + 1);
    size_t n = (size_t)q->client_id.n + q->username.n + q->password.n + q->peerhost.n + listener.n;
    struct job *j = mem_alloc(sizeof *j + n);
    uint8_t *at = j->data;
    *j = (struct job){.shard = q->shard, .at = at_step, .n = n, .ask = *q, .settings = *q->settings};
    j->pooled = (struct pool_job){.source = usage_key_of_text(q->peerhost), .is_gone = &j->is_gone};
    j->ask.settings = &j->settings;
    j->settings.listener = (const char *)bytes_keep(&at, listener).p;
    j->ask.client_id = bytes_keep(&at, q->client_id);
    j->ask.username = bytes_keep(&at, q->username);
    j->ask.password = bytes_keep(&at, q->password);
    j->ask.peerhost = bytes_keep(&at, q->peerhost);
    const struct identity *i = q->identity;
    j->identity = i ? identity_copy(i, i->certificate) : NULL;
    j->ask.identity = j->identity;
    j->answer.token = q->token;
    return j;
}

static void job_free(void *arg)
{
    struct job *j = arg;
    sodium_memzero(j->data, j->n);
    source_user_fini(&j->login.user);
    free(j->identity);
    free(j);
}

/* Nobody will read the answer. */
static void job_drop(void *arg)
{
    struct job *j = arg;
    vet_answer_fini(&j->answer);
    job_free(j);
}

static void job_deliver(struct shard *sh, void *arg)
{
    struct job *j = arg;
    vet_on_answer(sh, &j->answer);
    job_free(j);
}

static bool is_at(const struct job *j, enum vet_step step)
{
    return j->settings.vet.step[j->at] == step;
}

static void on_plugins_said(void *arg, enum vet_verdict v);
static void job_answer(struct authn *a, struct job *j, enum vet_verdict v);

/* Into the queue of the step that it has come to. False: it is still the caller's, and *v is what it means
 * that no more can wait there. */
static bool job_push(struct authn *a, struct job *j, enum vet_verdict *v)
{
    if (is_at(j, VET_PLUGINS)) {
        j->authn = a;
        authn_plugins_ask(a->plugins, &j->ask, &j->answer, &j->is_gone, on_plugins_said, j);
        return true;
    }
    if (is_at(j, VET_SOURCES) && !j->login.user.hash) {
        *v = authn_sources_push(&a->sources, &j->pooled, &j->answer);
        return *v == VET_WAIT;
    }
    if (!is_at(j, VET_HTTP)) {
        static const char busy[] = "Too many clients wait for their passwords to be checked";
        struct pool_job *out = pool_push_evicting(a->passwords, &j->pooled);
        struct job *refused = out ? container_of(out, struct job, pooled) : NULL;
        if (refused == j)
            *v = authn_refuse(&j->answer, RC_SERVER_BUSY, busy);
        else if (refused)
            job_answer(a, refused, authn_refuse(&refused->answer, RC_SERVER_BUSY, busy));
        return refused != j;
    }
    struct hook_pool *p = hook_pools_take(&a->http);
    bool is_taken = p && hook_pool_push(p, &j->pooled);
    if (!is_taken)
        *v = p ? authn_http_full(hook_pool_ctx(p), &j->answer) : VET_NEXT;
    hook_pool_unref(p);
    return is_taken;
}

/* Others than VET_WAIT: it is still the caller's. */
static enum vet_verdict job_queue(struct authn *a, struct job *j, const struct pace *pace)
{
    enum vet_verdict v = VET_WAIT;
    while (v == VET_WAIT && !job_push(a, j, &v)) {
        if (v != VET_NEXT)
            continue;
        j->at++;
        v = authn_chain_run(a, &j->ask, &j->answer, &j->at, pace);
    }
    return v;
}

static void job_answer(struct authn *a, struct job *j, enum vet_verdict v)
{
    struct mailbag *bag = NULL;
    j->answer.verdict = v;
    mailbag_push(&bag, UINT32_MAX,
                 &(struct mail){.kind = MAIL_CALL, .u.fn = job_deliver, .drop = job_drop, .arg = j});
    a->post(a->post_ctx, j->shard, bag);
}

static void job_run(struct authn *a, struct job *j, const struct pace *pace)
{
    /* Whoever has gone does not cost the others who wait. The answer still goes: it frees the job. */
    enum vet_verdict v = VET_REFUSE;
    if (!__atomic_load_n(&j->is_gone, __ATOMIC_RELAXED))
        v = authn_chain_run(a, &j->ask, &j->answer, &j->at, pace);
    if (v == VET_WAIT && pace->has_time && is_at(j, VET_JWT)) { /* its key is unknown */
        if (jwks_wait(a->jwks, &j->pooled))
            return;
        v = authn_chain_run(a, &j->ask, &j->answer, &j->at,
                            &(struct pace){.has_time = true, .miss = JWKS_MISS_RETRIES});
    }
    if (v == VET_WAIT && (v = job_queue(a, j, pace)) == VET_WAIT)
        return;
    if (v == VET_ACCEPT && pace->sources)
        v = __atomic_load_n(&j->is_gone, __ATOMIC_RELAXED)
                ? VET_REFUSE
                : authn_sources_rights(pace->sources, &j->ask, v, &j->answer);
    job_answer(a, j, v);
}

static void on_plugins_said(void *arg, enum vet_verdict v)
{
    struct job *j = arg;
    struct authn *a = j->authn;
    if (v == VET_NEXT) {
        j->at++;
        v = authn_chain_run(a, &j->ask, &j->answer, &j->at, &at_once);
    }
    if (v != VET_WAIT || (v = job_queue(a, j, &at_once)) != VET_WAIT)
        job_answer(a, j, v);
}

static void on_password_job(void *ctx, struct pool_job *p)
{
    struct job *j = container_of(p, struct job, pooled);
    job_run(ctx, j, &(struct pace){.has_time = true, .login = &j->login, .miss = j->miss});
}

/* The job goes back to the password threads, which check its token again. */
static void on_jwks_fetched(void *ctx, struct pool_job *p, bool has_fetched)
{
    struct job *j = container_of(p, struct job, pooled);
    j->miss = has_fetched ? JWKS_MISS_IS_BAD : JWKS_MISS_RETRIES;
    enum vet_verdict v = job_queue(ctx, j, &at_once);
    if (v != VET_WAIT)
        job_answer(ctx, j, v);
}

static void on_request_job(void *ctx, struct pool_job *p)
{
    struct authn_http *h = ctx;
    job_run(authn_http_owner(h), container_of(p, struct job, pooled), &(struct pace){.asking = h});
}

static void on_source_job(void *ctx, struct pool_job *p)
{
    struct source_set *set = ctx;
    struct job *j = container_of(p, struct job, pooled);
    if (!j->is_admitted)
        job_run(set->owner, j, &(struct pace){.sources = set, .login = &j->login});
    else if (__atomic_load_n(&j->is_gone, __ATOMIC_RELAXED))
        job_answer(set->owner, j, VET_REFUSE);
    else
        job_answer(set->owner, j, authn_sources_rights(set, &j->ask, j->answer.verdict, &j->answer));
}

static void on_job_dropped(void *ctx, struct pool_job *p)
{
    (void)ctx;
    job_drop(container_of(p, struct job, pooled));
}

static enum vet_verdict on_ask(void *ctx, const struct vet_ask *q, struct vet_answer *out, uint32_t **is_gone)
{
    struct authn *a = ctx;
    uint32_t at = 0;
    enum vet_verdict v = authn_chain_run(a, q, out, &at, &at_once);
    if (v != VET_WAIT)
        return v;
    struct job *j = job_new(q, at);
    *is_gone = &j->is_gone;
    v = job_queue(a, j, &at_once);
    if (v == VET_WAIT)
        return v;
    *out = j->answer;
    job_free(j);
    return v;
}

static bool on_rights(void *ctx, const struct vet_ask *q, struct vet_answer *answer, uint32_t **is_gone)
{
    struct authn *a = ctx;
    if (!authn_sources_have_rights(&a->sources, answer))
        return false;
    struct job *j = job_new(q, 0);
    j->answer = *answer;
    j->is_admitted = true;
    *is_gone = &j->is_gone;
    if (authn_sources_push(&a->sources, &j->pooled, answer) == VET_WAIT)
        return true;
    answer->verdict = authn_refuse(answer, RC_SERVER_BUSY, "Too many clients wait for a user source");
    job_free(j);
    return false;
}

static enum vet_verdict on_scram(void *ctx, const struct vet_scram_ask *q, struct vet_scram **x,
                                 struct vet_reply *reply, struct vet_answer *out)
{
    struct authn *a = ctx;
    struct authn_files *f = authn_files_ref(a);
    enum vet_verdict v = authn_scram(f, a->scram_seed, q, x, reply, out);
    authn_files_unref(a, f);
    return v;
}

/* ---- life ----------------------------------------------------------------------------------------- */

static struct hook_pool *sources_new(struct authn *a, const struct authn_conf *conf)
{
    return source_set_new(&(struct source_set_conf){conf->sources ? conf->sources : "",
                                                    conf->allows_link_local, a, on_source_job, on_job_dropped,
                                                    conf->log, &a->sources.proven});
}

static enum err sources_start(struct authn *a, struct hook_pool *p)
{
    const enum err e = hook_pool_start(p);
    return e == OK && p ? refresher_start(a->sources.refresher) : e;
}

enum err authn_new(struct authn **out, const struct authn_conf *conf)
{
    struct authn *a = mem_zalloc(sizeof *a);
    a->conf = *conf;
    a->plugins = conf->plugins;
    a->registry = conf->registry;
    a->ops = (struct vet_ops){.ctx = a,
                              .ask = on_ask,
                              .rights = on_rights,
                              .scram = on_scram,
                              .scram_free = authn_scram_free,
                              .changes = authn_changes,
                              .review = authn_review,
                              .review_later = authn_review_later};
    a->changes.users = 1; /* the stored sessions are reviewed at the start */
    a->password_change = conf->password_change;
    randombytes_buf(a->scram_seed, sizeof a->scram_seed);
    pthread_mutex_init(&a->lock, NULL);
    a->remember = remember_new(conf->remembered_max);
    a->hasher = hasher_new(&(struct hasher_conf){
        .threads = conf->threads, .step_ms = HASHER_STEP_MS, .verify = stored_hash_verify});
    a->passwords = pool_new(&(struct pool_conf){.threads = conf->threads,
                                                .queue_max = QUEUE_MAX,
                                                .ctx = a,
                                                .run = on_password_job,
                                                .drop = on_job_dropped});
    a->jwks = jwks_new(on_jwks_fetched, a, conf->log);
    jwks_set(a->jwks, &conf->jwt);
    hook_pools_init(&a->http);
    hook_pools_set(&a->http, authn_http_new(&conf->http, a, on_request_job, on_job_dropped, conf->log));
    a->sources = (struct authn_sources){.relay = relay_new(), .remember = a->remember, .hasher = a->hasher};
    hook_pools_init(&a->sources.sets);
    authn_sources_set(a, sources_new(a, conf));
    a->sources.refresher = refresher_new(&a->sources.sets, authn_review_with_sources, a);
    enum err e = authn_files_read(&a->files, conf, NULL);
    if (e != OK) {
        authn_free(a);
        return e;
    }
    *out = a;
    return OK;
}

enum err authn_start(struct authn *a, void (*post)(void *ctx, uint32_t shard, struct mailbag *bag),
                     void *post_ctx)
{
    a->post = post;
    a->post_ctx = post_ctx;
    jwks_start(a->jwks);
    enum err e = hasher_start(a->hasher);
    if (e == OK)
        e = pool_start(a->passwords);
    if (e == OK)
        e = sources_start(a, a->sources.sets.now);
    return e == OK ? hook_pool_start(a->http.now) : e;
}

enum err authn_server_new(struct authn *a, const struct authn_conf *conf, struct hook_pool **out)
{
    struct hook_pool *p = authn_http_new(&conf->http, a, on_request_job, on_job_dropped, conf->log);
    enum err e = hook_pool_start(p);
    if (e == OK)
        *out = p;
    else
        hook_pool_free(p);
    return e;
}

enum err authn_sources_new(struct authn *a, const struct authn_conf *conf, struct hook_pool **out)
{
    *out = sources_new(a, conf);
    return sources_start(a, *out);
}
