/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/access/hasher.h"

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <sodium.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

enum {
    STARVED_PERCENT = 5, /* a thread that gets less of a processor is lifted, and then not waited for */
    LIFTED_NICE = 5,
};

enum task_state {
    TASK_ASKED,
    TASK_TAKEN,
    TASK_DONE,
    TASK_GIVEN_UP, /* by the caller: the thread cleans up */
};

/* A thread and its password. An idle thread may stand still for seconds wherever it is, so it never has a
 * lock that others want: it and its caller hand each other the task by its state. */
struct seat {
    struct hasher *hasher;
    atomic_bool is_taken; /* by a caller, until its task is cleaned up */
    _Atomic enum task_state state;
    sem_t asked;
    sem_t done; /* may be posted once too often: the state counts */
    pthread_t thread;
    atomic_int tid;   /* 0: it has not begun yet */
    clockid_t clock;  /* the thread's CPU clock */
    uint64_t used_ns; /* by that clock, at the last look */
    bool fits;        /* the answer */
    const char *text; /* in data */
    struct bytes password;
    char *data; /* from malloc(), of the last caller: idle threads neither take nor give back memory here */
    size_t n;
};

struct hasher {
    struct hasher_conf conf;
    atomic_bool is_stopping;
    uint32_t threads_n; /* only the owner uses it */
    struct seat seats[];
};

/* ---- threads -------------------------------------------------------------------------------------- */

/* Linux: of a thread; 0 is this one. */
static bool policy_set(pid_t thread, int policy)
{
    return sched_setscheduler(thread, policy, &(struct sched_param){0}) == 0;
}

static void sem_take(sem_t *s)
{
    while (sem_wait(s) != 0)
        CHECK(errno == EINTR);
}

static void task_do(struct seat *s)
{
    enum task_state asked = TASK_ASKED;
    bool is_mine = atomic_compare_exchange_strong(&s->state, &asked, TASK_TAKEN);
    if (is_mine)
        s->fits = s->hasher->conf.verify(s->text, s->password);
    policy_set(0, SCHED_OTHER);
    if (is_mine && atomic_exchange(&s->state, TASK_DONE) == TASK_TAKEN) {
        sem_post(&s->done);
        return;
    }
    sodium_memzero(s->data, s->n);
    atomic_store(&s->is_taken, false);
}

/* A worker that wakes gets the processor from an idle thread at once; from one that is only less important it
 * may get it as late as with the next tick, 4 ms later (EEVDF). Without the policy all is as good, but the
 * messages of others wait longer.
 *
 * A thread that has nothing to do is an ordinary one. A process that is killed keeps its sockets and locks
 * until each thread has had a processor once more, which an idle one may not get for seconds. */
static void *thread_run(void *arg)
{
    struct seat *s = arg;
    int e = setpriority(PRIO_PROCESS, (id_t)gettid(), LIFTED_NICE);
    (void)e;
    atomic_store(&s->tid, gettid());
    for (;;) {
        sem_take(&s->asked);
        if (atomic_load(&s->hasher->is_stopping))
            return NULL;
        task_do(s);
    }
}

/* ---- asking --------------------------------------------------------------------------------------- */

/* NULL: those whose callers have gone on without them are still at work. */
static struct seat *seat_take(struct hasher *h)
{
    for (uint32_t i = 0; i < h->threads_n; i++)
        if (!atomic_exchange(&h->seats[i].is_taken, true))
            return &h->seats[i];
    return NULL;
}

static void task_ask(struct seat *s, const char *text, struct bytes password)
{
    size_t text_n = strlen(text) + 1;
    free(s->data);
    s->n = text_n + password.n;
    s->data = mem_alloc(s->n);
    memcpy(s->data, text, text_n);
    bytes_put((uint8_t *)s->data + text_n, password);
    s->text = s->data;
    s->password = bytes_of(s->data + text_n, password.n);
    s->used_ns = clock_ns(s->clock);
    atomic_store(&s->state, TASK_ASKED);
    if (atomic_load(&s->tid))
        policy_set(atomic_load(&s->tid), SCHED_IDLE);
    sem_post(&s->asked);
}

static bool is_starved(const struct hasher *h, struct seat *s)
{
    uint64_t now_ns = clock_ns(s->clock), got_ns = now_ns - s->used_ns;
    s->used_ns = now_ns;
    return got_ns < (uint64_t)h->conf.step_ms * 1000000 / 100 * STARVED_PERCENT;
}

/* The node's user may lack the right to raise a priority (LimitNICE). */
static bool lift(const struct seat *s)
{
    pid_t tid = atomic_load(&s->tid);
    return tid && policy_set(tid, SCHED_OTHER);
}

/* Until it is done, or its thread does not get on. */
static bool task_wait(const struct hasher *h, struct seat *s)
{
    bool is_lifted = false;
    while (atomic_load(&s->state) != TASK_DONE) {
        struct timespec ts = mono_in_ms(h->conf.step_ms);
        if (sem_clockwait(&s->done, CLOCK_MONOTONIC, &ts) == 0 || errno != ETIMEDOUT || !is_starved(h, s))
            continue;
        if (!is_lifted && lift(s))
            is_lifted = true;
        else if (atomic_exchange(&s->state, TASK_GIVEN_UP) != TASK_DONE)
            return false;
        else
            break;
    }
    return true;
}

bool hasher_verify(struct hasher *h, const char *text, struct bytes password)
{
    struct seat *s = seat_take(h);
    if (s)
        task_ask(s, text, password);
    if (!s || !task_wait(h, s))
        return h->conf.verify(text, password);
    bool fits = s->fits;
    sodium_memzero(s->data, s->n);
    atomic_store(&s->is_taken, false);
    return fits;
}

/* ---- life ----------------------------------------------------------------------------------------- */

struct hasher *hasher_new(const struct hasher_conf *conf)
{
    CHECK(conf->threads > 0);
    struct hasher *h = mem_zalloc(sizeof *h + conf->threads * sizeof *h->seats);
    h->conf = *conf;
    for (uint32_t i = 0; i < conf->threads; i++) {
        h->seats[i].hasher = h;
        CHECK(sem_init(&h->seats[i].asked, 0, 0) == 0 && sem_init(&h->seats[i].done, 0, 0) == 0);
    }
    return h;
}

enum err hasher_start(struct hasher *h)
{
    while (h->threads_n < h->conf.threads) {
        struct seat *s = &h->seats[h->threads_n];
        if (pthread_create(&s->thread, NULL, thread_run, s) != 0)
            return ERR_LIMIT;
        if (pthread_getcpuclockid(s->thread, &s->clock) != 0)
            s->clock = CLOCK_MONOTONIC; /* then it always gets on */
        h->threads_n++;
    }
    return OK;
}

void hasher_stop(struct hasher *h)
{
    if (!h)
        return;
    atomic_store(&h->is_stopping, true);
    for (uint32_t i = 0; i < h->threads_n; i++)
        sem_post(&h->seats[i].asked);
    while (h->threads_n)
        pthread_join(h->seats[--h->threads_n].thread, NULL);
}

void hasher_free(struct hasher *h)
{
    if (!h)
        return;
    CHECK(h->threads_n == 0);
    for (uint32_t i = 0; i < h->conf.threads; i++) {
        sem_destroy(&h->seats[i].asked);
        sem_destroy(&h->seats[i].done);
        free(h->seats[i].data);
    }
    free(h);
}
