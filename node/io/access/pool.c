/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/access/pool.h"

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { POOL_NICE = 15, LANES = 1024 };

/* The jobs of the sources with one hash. */
struct lane {
    struct list link; /* in the pool's `turns` or `served` while it has jobs */
    struct list jobs;
    uint32_t n;
    uint32_t round; /* of its last turn */
};

struct pool {
    struct pool_conf conf;
    uint64_t seed; /* of the hash that gives a source its lane */
    pthread_mutex_t lock;
    pthread_cond_t cond;
    struct list turns;  /* lanes that have yet to get their turn in this round; under lock, as what follows */
    struct list served; /* the other lanes with jobs */
    uint32_t round;
    uint64_t empty_ms; /* monotonic: when the queue was last empty */
    struct lane lanes[LANES];
    uint32_t queue_n;
    bool is_stopping;
    bool is_ending;     /* no job comes any more */
    uint32_t running;   /* threads */
    uint32_t idle;      /* of them */
    uint32_t threads_n; /* of the owner */
    pthread_t threads[];
};

struct pool *pool_new(const struct pool_conf *conf)
{
    CHECK(conf->threads > 0);
    struct pool *p = mem_zalloc(sizeof *p + conf->threads * sizeof *p->threads);
    p->conf = *conf;
    randombytes_buf(&p->seed, sizeof p->seed);
    pthread_mutex_init(&p->lock, NULL);
    pthread_cond_init(&p->cond, NULL);
    list_init(&p->turns);
    list_init(&p->served);
    p->round = 1;
    for (uint32_t i = 0; i < LANES; i++) {
        list_init(&p->lanes[i].link);
        list_init(&p->lanes[i].jobs);
    }
    return p;
}

/* Workers go first where processors are few. On Linux a priority is a thread's own; without it all is as
 * good, but the messages of others wait longer. */
static void priority_lower(void)
{
    int e = setpriority(PRIO_PROCESS, (id_t)syscall(SYS_gettid), POOL_NICE);
    (void)e;
}

static uint64_t backlog_ms(const struct pool *p)
{
    return p->queue_n ? mono_ms() - p->empty_ms : 0;
}

/* Puts a lane with jobs last among those that have had their turn in this round, or that have not. */
static void lane_line_up(struct pool *p, struct lane *lane)
{
    list_del(&lane->link);
    if (lane->n)
        list_push(lane->round == p->round ? &p->served : &p->turns, &lane->link);
}

static struct pool_job *lane_take(struct pool *p, struct lane *lane, struct list *job)
{
    list_del(job);
    p->queue_n--;
    if (!--lane->n)
        list_del(&lane->link);
    return container_of(job, struct pool_job, link);
}

/* The next job of the lane whose turn it is; NULL: none waits. A login without a client uses up no turn. */
static struct pool_job *queue_pop(struct pool *p)
{
    if (!p->queue_n)
        return NULL;
    if (list_is_empty(&p->turns)) {
        list_splice(&p->turns, &p->served);
        p->round++;
    }
    const bool is_behind = backlog_ms(p) >= POOL_BACKLOG_MS;
    struct lane *lane = container_of(is_behind ? p->turns.prev : p->turns.next, struct lane, link);
    const uint32_t *is_gone = container_of(lane->jobs.next, struct pool_job, link)->is_gone;
    if (is_gone && __atomic_load_n(is_gone, __ATOMIC_RELAXED))
        return lane_take(p, lane, lane->jobs.next);
    struct pool_job *j = lane_take(p, lane, is_behind && is_gone ? lane->jobs.prev : lane->jobs.next);
    lane->round = p->round;
    lane_line_up(p, lane);
    return j;
}

/* Takes the newest job of the longest lane, if that stays at least as long as `lane` becomes; else NULL. */
static struct pool_job *queue_evict(struct pool *p, struct lane *lane)
{
    struct lane *longest = lane;
    for (struct lane *other = p->lanes; other < p->lanes + LANES; other++)
        longest = other->n > longest->n ? other : longest;
    return longest->n < lane->n + 2 ? NULL : lane_take(p, longest, longest->jobs.prev);
}

static struct pool_job *job_take(struct pool *p)
{
    struct pool_job *j = NULL;
    pthread_mutex_lock(&p->lock);
    p->idle++;
    while (!p->is_stopping && !(j = queue_pop(p)) && !p->is_ending)
        pthread_cond_wait(&p->cond, &p->lock);
    p->idle--;
    pthread_mutex_unlock(&p->lock);
    return j;
}

static void *thread_run(void *arg)
{
    struct pool *p = arg;
    struct pool_job *j;
    priority_lower();
    while ((j = job_take(p)))
        p->conf.run(p->conf.ctx, j);
    if (p->conf.thread_end)
        p->conf.thread_end(p->conf.ctx);
    pthread_mutex_lock(&p->lock);
    p->running--;
    pthread_mutex_unlock(&p->lock);
    return NULL;
}

enum err pool_start(struct pool *p)
{
    enum err e = OK;
    pthread_mutex_lock(&p->lock);
    while (e == OK && p->threads_n < p->conf.threads) {
        if (pthread_create(&p->threads[p->threads_n], NULL, thread_run, p) != 0)
            e = ERR_LIMIT;
        else
            p->threads_n = ++p->running;
    }
    pthread_mutex_unlock(&p->lock);
    return e;
}

static struct pool_job *queue_push(struct pool *p, struct pool_job *j, bool may_evict)
{
    struct lane *lane = &p->lanes[hash_u64(j->source, p->seed) % LANES];
    pthread_mutex_lock(&p->lock);
    struct pool_job *evicted = may_evict && p->queue_n >= p->conf.queue_max ? queue_evict(p, lane) : NULL;
    bool is_full = p->queue_n >= p->conf.queue_max;
    if (!is_full) {
        if (p->queue_n++ == 0)
            p->empty_ms = mono_ms();
        lane->n++;
        list_push(&lane->jobs, &j->link);
        lane_line_up(p, lane);
        pthread_cond_signal(&p->cond);
    }
    pthread_mutex_unlock(&p->lock);
    return is_full ? j : evicted;
}

bool pool_push(struct pool *p, struct pool_job *j)
{
    return queue_push(p, j, false) != j;
}

struct pool_job *pool_push_evicting(struct pool *p, struct pool_job *j)
{
    return queue_push(p, j, true);
}

struct pool_load pool_load(struct pool *p)
{
    pthread_mutex_lock(&p->lock);
    const struct pool_load load = {.jobs = p->queue_n + p->running - p->idle, .backlog_ms = backlog_ms(p)};
    pthread_mutex_unlock(&p->lock);
    return load;
}

void pool_end(struct pool *p)
{
    pthread_mutex_lock(&p->lock);
    p->is_ending = true;
    pthread_cond_broadcast(&p->cond);
    pthread_mutex_unlock(&p->lock);
}

bool pool_is_over(struct pool *p)
{
    pthread_mutex_lock(&p->lock);
    bool is_over = p->is_ending && p->running == 0;
    pthread_mutex_unlock(&p->lock);
    return is_over;
}

void pool_stop(struct pool *p)
{
    if (!p)
        return;
    pthread_mutex_lock(&p->lock);
    p->is_stopping = true;
    pthread_cond_broadcast(&p->cond);
    pthread_mutex_unlock(&p->lock);
    while (p->threads_n)
        pthread_join(p->threads[--p->threads_n], NULL);
}

void pool_free(struct pool *p)
{
    struct pool_job *j;
    if (!p)
        return;
    CHECK(p->threads_n == 0);
    while ((j = queue_pop(p)))
        p->conf.drop(p->conf.ctx, j);
    pthread_cond_destroy(&p->cond);
    pthread_mutex_destroy(&p->lock);
    free(p);
}
