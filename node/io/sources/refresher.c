/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/sources/refresher.h"

#include "node/core/mail.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <sodium.h>
#include <stdlib.h>

enum { DIGEST_N = 16, TICK_MS = 1000, RETRY_MS = 3000, DENIAL_INTERVAL_MS = 10000 };

struct refresher {
    struct hook_pools *sets;
    void (*post)(void *ctx, uint32_t shard, struct mailbag *bag);
    void *post_ctx;
    pthread_t thread;
    bool is_running;
    pthread_mutex_t lock; /* for all below, and for the state of the watches */
    pthread_cond_t wake;
    struct list waiting; /* the one that was read first is first */
    struct list urgent;
    struct list later;   /* their reading has come to nothing */
    uint64_t retry_ms;   /* when these become urgent again */
    struct list reading; /* the thread has them, or a mail */
    bool is_stopping;
};

struct watch {
    struct own_acl_watch core;
    struct refresher *refresher;
    struct list link;
    struct watched_login who;
    struct acl *of_token;
    uint8_t digest[DIGEST_N]; /* of the rights in force */
    uint64_t read_ms;
    uint64_t denial_after_ms; /* the shard's own */
    bool is_reading;
    bool is_wanted; /* asked for while it is being read */
    bool is_ended;  /* the core has let go of it while it is being read */
    uint8_t data[];
};

/* A change that a query of the source has found. */
struct change {
    struct watch *watch;
    enum lookup_result result;
    struct acl *acl;
    bool is_superuser;
    uint8_t digest[DIGEST_N];
};

/* ---- watches -------------------------------------------------------------------------------------- */

static void watch_free(struct watch *w)
{
    acl_unref(w->of_token);
    free(w);
}

/* Under the lock. */
static void watch_hurry(struct watch *w)
{
    w->is_wanted = w->is_reading;
    if (w->is_reading)
        return;
    list_del(&w->link);
    list_push(&w->refresher->urgent, &w->link);
    pthread_cond_signal(&w->refresher->wake);
}

static void on_watch_denied(struct own_acl_watch *core)
{
    struct watch *w = container_of(core, struct watch, core);
    const uint64_t now_ms = mono_ms();
    if (now_ms < w->denial_after_ms)
        return;
    w->denial_after_ms = now_ms + DENIAL_INTERVAL_MS;
    pthread_mutex_lock(&w->refresher->lock);
    watch_hurry(w);
    pthread_mutex_unlock(&w->refresher->lock);
}

static void on_watch_end(struct own_acl_watch *core)
{
    struct watch *w = container_of(core, struct watch, core);
    struct refresher *r = w->refresher;
    pthread_mutex_lock(&r->lock);
    const bool is_reading = w->is_reading;
    w->is_ended = true;
    list_del(&w->link);
    pthread_mutex_unlock(&r->lock);
    if (!is_reading)
        watch_free(w);
}

/* Ends a reading. One that has come to nothing is repeated. */
static void watch_release(struct watch *w, bool is_done)
{
    struct refresher *r = w->refresher;
    pthread_mutex_lock(&r->lock);
    const bool is_ended = w->is_ended;
    list_del(&w->link);
    if (!is_ended)
        list_push(!is_done ? &r->later : w->is_wanted ? &r->urgent : &r->waiting, &w->link);
    w->is_reading = w->is_wanted = false;
    w->read_ms = mono_ms();
    pthread_mutex_unlock(&r->lock);
    if (is_ended)
        watch_free(w);
}

struct own_acl_watch *rights_watch_new(struct refresher *r, const struct watched_login *login)
{
    const struct bytes home = bytes_of(login->home, strlen(login->home) + 1);
    struct watched_login who = *login;
    size_t n = (size_t)home.n + who.username.n;
    who.login.v[LOGIN_PASSWORD] = bytes_of(NULL, 0);
    for (enum login_value v = 0; v < LOGIN_VALUES; v++)
        n += who.login.v[v].n;
    struct watch *w = mem_alloc(sizeof *w + n);
    *w = (struct watch){
        .core = {.on_denied = on_watch_denied, .on_end = on_watch_end}, .refresher = r, .who = who};
    uint8_t *at = w->data;
    w->who.home = (const char *)bytes_keep(&at, home).p;
    w->who.username = bytes_keep(&at, who.username);
    for (enum login_value v = 0; v < LOGIN_VALUES; v++)
        w->who.login.v[v] = bytes_keep(&at, who.login.v[v]);
    list_init(&w->link);
    return &w->core;
}

const struct watched_login *rights_watch_login(const struct own_acl_watch *w)
{
    return &((const struct watch *)(const void *)w)->who;
}

static void digest_make(const struct source_rights *rights, uint8_t out[DIGEST_N])
{
    const char *text = rights->is_superuser ? "superuser" : rights->lines.p ? rights->lines.p : "";
    crypto_generichash(out, DIGEST_N, (const uint8_t *)text, strlen(text), NULL, 0);
}

void rights_watch_start(struct own_acl_watch *core, struct acl *of_token, const struct source_rights *rights)
{
    struct watch *w = container_of(core, struct watch, core);
    w->of_token = acl_ref(of_token);
    digest_make(rights, w->digest);
    watch_release(w, true);
}

static bool is_of_user(const struct watch *w, struct bytes username)
{
    return !username.p || bytes_eq(w->who.username, username) ||
           bytes_eq(w->who.login.v[LOGIN_USERNAME], username);
}

uint32_t refresher_ask(struct refresher *r, struct bytes username)
{
    struct list *const lists[] = {&r->urgent, &r->reading, &r->later, &r->waiting};
    uint32_t n = 0;
    pthread_mutex_lock(&r->lock);
    for (size_t i = 0; i < array_len(lists); i++) {
        list_each_safe (l, lists[i]) {
            struct watch *w = container_of(l, struct watch, link);
            if (!is_of_user(w, username))
                continue;
            n++;
            if (lists[i] != &r->urgent)
                watch_hurry(w);
        }
    }
    pthread_mutex_unlock(&r->lock);
    return n;
}

/* ---- on the shard --------------------------------------------------------------------------------- */

static void change_end(struct change *c, bool is_done)
{
    watch_release(c->watch, is_done);
    acl_unref(c->acl);
    free(c);
}

static void on_change_dropped(void *arg)
{
    change_end(arg, true);
}

static void on_change(struct shard *sh, void *arg)
{
    struct change *c = arg;
    struct own_acl_watch *w = &c->watch->core;
    const bool is_ready = own_acl_may_change(w);
    (void)sh;
    if (is_ready && c->result == LOOKUP_OK) {
        memcpy(c->watch->digest, c->digest, DIGEST_N);
        own_acl_replace(w->conn, c->acl, c->is_superuser);
    } else if (is_ready) {
        own_acl_revoke(w->conn, c->result == LOOKUP_NO_USER || c->result == LOOKUP_REFUSED
                                    ? "The user has been deleted or disabled in its user source"
                                    : "A user source has a row about this client that Covey cannot use");
    }
    change_end(c, is_ready);
}

/* ---- the thread ----------------------------------------------------------------------------------- */

static enum lookup_result rights_read(struct inquiry *i, const struct watch *w, uint32_t home,
                                      struct source_rights *rights)
{
    enum lookup_result result = LOOKUP_OK;
    i->lookup.login = w->who.login;
    rights->is_superuser = w->who.is_superuser;
    if (home != SOURCES_MAX && !i->set->confs.v[home].needs_password) {
        struct source_user user;
        result = inquiry_user_at(i, home, &user);
        rights->is_superuser = user.is_superuser;
        source_user_fini(&user);
    }
    i->lookup.login.v[LOGIN_USERNAME] = w->who.username;
    return result == LOOKUP_OK ? inquiry_rights(i, home, rights) : result;
}

/* A client whose source has been removed has no user any more. */
static void watch_read(struct refresher *r, struct source_set *set, struct watch *w)
{
    struct inquiry i = {.set = set, .cache = SOURCE_CACHE_WRITE};
    struct source_rights rights = {0};
    struct change c = {.watch = w, .result = LOOKUP_NO_USER};
    const uint32_t home = source_set_find(set, w->who.home);
    if (!*w->who.home || (home != SOURCES_MAX && set->confs.v[home].has_users))
        c.result = rights_read(&i, w, home, &rights);
    digest_make(&rights, c.digest);
    c.is_superuser = rights.is_superuser;
    const bool is_same = c.result == LOOKUP_OK && memcmp(c.digest, w->digest, DIGEST_N) == 0;
    if (c.result == LOOKUP_OK && !is_same)
        c.result = inquiry_acl_make(&i, w->of_token, &rights, &c.acl);
    free(rights.lines.p);
    if (is_same || c.result == LOOKUP_UNAVAILABLE) {
        watch_release(w, is_same);
        return;
    }
    if (c.result == LOOKUP_BAD_ROW || c.result == LOOKUP_BAD_VALUE)
        inquiry_log(&i);
    struct mailbag *bag = NULL;
    mailbag_push(
        &bag, UINT32_MAX,
        &(struct mail){
            .kind = MAIL_CALL, .u.fn = on_change, .drop = on_change_dropped, .arg = mem_dup(&c, sizeof c)});
    r->post(r->post_ctx, w->who.shard, bag);
}

/* Returns the next watch that is due, or NULL. */
static struct watch *watch_take(struct refresher *r, uint64_t interval_ms)
{
    pthread_mutex_lock(&r->lock);
    if (mono_ms() >= r->retry_ms) {
        list_splice(&r->urgent, &r->later);
        r->retry_ms = mono_ms() + RETRY_MS;
    }
    struct list *l = r->is_stopping ? NULL : list_pop(&r->urgent);
    if (!l && !r->is_stopping && interval_ms && !list_is_empty(&r->waiting) &&
        container_of(r->waiting.next, struct watch, link)->read_ms + interval_ms <= mono_ms())
        l = list_pop(&r->waiting);
    struct watch *w = l ? container_of(l, struct watch, link) : NULL;
    if (w) {
        w->is_reading = true;
        list_push(&r->reading, l);
    }
    pthread_mutex_unlock(&r->lock);
    return w;
}

/* Probes the sources, and returns their refresh interval. */
static uint64_t sources_probe(const struct refresher *r)
{
    struct hook_pool *pool = hook_pools_take(r->sets);
    const struct source_set *set = pool ? hook_pool_ctx(pool) : NULL;
    const uint64_t interval_ms = set ? set->refresh_ms : 0;
    for (uint32_t i = 0; set && i < set->confs.n; i++)
        source_probe(set->sources[i]);
    hook_pool_unref(pool);
    return interval_ms;
}

/* Works for one tick at most. Returns true if nothing more is due. The sources are taken after the watch, so
 * they are never older than those that have admitted its client. */
static bool round_run(struct refresher *r)
{
    const uint64_t interval_ms = sources_probe(r), until_ms = mono_ms() + TICK_MS;
    struct source_set none = {0};
    while (mono_ms() < until_ms) {
        struct watch *w = watch_take(r, interval_ms);
        if (!w)
            return true;
        struct hook_pool *pool = hook_pools_take(r->sets);
        watch_read(r, pool ? hook_pool_ctx(pool) : &none, w);
        hook_pool_unref(pool);
    }
    return false;
}

static void *refresher_run(void *arg)
{
    struct refresher *r = arg;
    for (bool is_stopping = false; !is_stopping;) {
        const bool is_idle = round_run(r);
        const struct timespec until = mono_in_ms(TICK_MS);
        pthread_mutex_lock(&r->lock);
        if (is_idle && !r->is_stopping && list_is_empty(&r->urgent))
            pthread_cond_clockwait(&r->wake, &r->lock, CLOCK_MONOTONIC, &until);
        is_stopping = r->is_stopping;
        pthread_mutex_unlock(&r->lock);
    }
    return NULL;
}

struct refresher *refresher_new(struct hook_pools *sets)
{
    struct refresher *r = mem_zalloc(sizeof *r);
    r->sets = sets;
    pthread_mutex_init(&r->lock, NULL);
    pthread_cond_init(&r->wake, NULL);
    list_init(&r->waiting);
    list_init(&r->urgent);
    list_init(&r->later);
    list_init(&r->reading);
    return r;
}

enum err refresher_start(struct refresher *r, void (*post)(void *ctx, uint32_t shard, struct mailbag *bag),
                         void *post_ctx)
{
    if (r->is_running)
        return OK;
    r->post = post;
    r->post_ctx = post_ctx;
    r->is_running = pthread_create(&r->thread, NULL, refresher_run, r) == 0;
    return r->is_running ? OK : ERR_LIMIT;
}

void refresher_stop(struct refresher *r)
{
    pthread_mutex_lock(&r->lock);
    r->is_stopping = true;
    pthread_cond_signal(&r->wake);
    pthread_mutex_unlock(&r->lock);
    if (r->is_running)
        pthread_join(r->thread, NULL);
    r->is_running = false;
}

void refresher_free(struct refresher *r)
{
    pthread_cond_destroy(&r->wake);
    pthread_mutex_destroy(&r->lock);
    free(r);
}
