/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/sources/refresher.h"

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum { PROBE_EVERY_MS = 1000 };

struct refresher {
    struct hook_pools *sets;
    void (*answer)(void *ctx, struct source_set *set, struct review *r);
    void *ctx;
    pthread_t thread;
    bool is_running;
    pthread_mutex_t lock; /* for all below */
    pthread_cond_t wake;
    struct list urgent, routine;
    bool is_stopping;
};

void refresher_push(struct refresher *r, struct review *review)
{
    pthread_mutex_lock(&r->lock);
    list_push(review->is_urgent ? &r->urgent : &r->routine, &review->link);
    pthread_cond_signal(&r->wake);
    pthread_mutex_unlock(&r->lock);
}

static struct review *review_pop(struct refresher *r)
{
    struct list *l = list_pop(list_is_empty(&r->urgent) ? &r->routine : &r->urgent);
    return l ? container_of(l, struct review, link) : NULL;
}

/* Sets *out to the next review, or to NULL if none comes for a while. Returns false at the stop. */
static bool review_await(struct refresher *r, struct review **out)
{
    const struct timespec until = mono_in_ms(PROBE_EVERY_MS);
    pthread_mutex_lock(&r->lock);
    if (!r->is_stopping && list_is_empty(&r->urgent) && list_is_empty(&r->routine))
        pthread_cond_clockwait(&r->wake, &r->lock, CLOCK_MONOTONIC, &until);
    const bool goes_on = !r->is_stopping;
    *out = goes_on ? review_pop(r) : NULL;
    pthread_mutex_unlock(&r->lock);
    return goes_on;
}

/* The sources are taken after the review, so they are never older than those that have admitted its client.
 */
static void *refresher_run(void *arg)
{
    struct refresher *r = arg;
    struct source_set none = {0};
    struct review *review = NULL;
    uint64_t probe_ms = 0;
    do {
        struct hook_pool *pool = hook_pools_take(r->sets);
        struct source_set *set = pool ? hook_pool_ctx(pool) : &none;
        if (review)
            r->answer(r->ctx, set, review);
        if (mono_ms() >= probe_ms) {
            for (uint32_t i = 0; i < set->confs.n; i++)
                source_probe(set->sources[i]);
            source_set_recheck(set);
            probe_ms = mono_ms() + PROBE_EVERY_MS;
        }
        hook_pool_unref(pool);
    } while (review_await(r, &review));
    return NULL;
}

struct refresher *refresher_new(struct hook_pools *sets,
                                void (*answer)(void *ctx, struct source_set *set, struct review *r),
                                void *ctx)
{
    struct refresher *r = mem_alloc(sizeof *r);
    *r = (struct refresher){.sets = sets, .answer = answer, .ctx = ctx};
    pthread_mutex_init(&r->lock, NULL);
    pthread_cond_init(&r->wake, NULL);
    list_init(&r->urgent);
    list_init(&r->routine);
    return r;
}

enum err refresher_start(struct refresher *r)
{
    r->is_running = r->is_running || pthread_create(&r->thread, NULL, refresher_run, r) == 0;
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
    for (struct review *review; (review = review_pop(r));)
        review_drop(review);
    pthread_cond_destroy(&r->wake);
    pthread_mutex_destroy(&r->lock);
    free(r);
}
