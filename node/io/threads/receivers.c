/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/threads/receivers.h"

#include "cluster/io/cluster_io.h"
#include "node/io/grace_period.h"
#include "node/io/threads/start.h"
#include "node/mail/mailbox.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

#include <sys/eventfd.h>
#include <unistd.h>
#include <urcu-qsbr.h>

/* A receiver begins turns for so long after it has read. Longer work goes on in the worker's own thread,
 * which also serves the worker's sockets. */
enum { RECEIVER_TURNS_US = 1000 };

static thread_local bool runs_turns;
/* The mailbox of the worker whose turn this thread runs next. Other producers take that worker for awake. */
static thread_local struct mailbox *next_worker;

/* Further workers are woken, so that they run in parallel. */
static void worker_schedule(struct mailbox *worker)
{
    if (runs_turns && !next_worker)
        next_worker = worker;
    else
        mailbox_wake(worker);
}

void receivers_post(struct mailbox *to, struct mailbag *bag)
{
    if (mailbox_push_quietly(to, MAILBOX_BAG, bag))
        worker_schedule(to);
}

static void receiver_turns_run(const struct receivers *r)
{
    const uint64_t until_us = clock_us(CLOCK_MONOTONIC) + RECEIVER_TURNS_US;

    for (struct mailbox *worker; (worker = next_worker);) {
        next_worker = NULL;
        if (clock_us(CLOCK_MONOTONIC) >= until_us)
            mailbox_wake(worker);
        else if (!r->turn(worker))
            worker_schedule(worker);
    }
}

static void *receiver_main(void *arg)
{
    struct receivers *r = arg;

    rcu_register_thread();
    rcu_thread_offline();
    while (sockets_nested_wait(&r->sockets)) {
        runs_turns = atomic_fetch_add(&r->busy_n, 1) < RECEIVERS - 1;
        cluster_io_receive(r->cluster);
        GRACE_PERIOD_TURN_ENDED();
        receiver_turns_run(r);
        atomic_fetch_sub(&r->busy_n, 1);
    }
    rcu_unregister_thread();
    return NULL;
}

enum err receivers_init(struct receivers *r, struct cluster_io *cluster, receiver_turn *turn)
{
    r->turn = turn;
    r->cluster = cluster;
    r->stop_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (sockets_init(&r->sockets) != OK || !sockets_wake_by(&r->sockets, r->stop_fd, SOCKETS_LEVEL))
        return ERR_LIMIT;
    cluster_io_poller_set(cluster, &r->sockets, SOCKETS_READ | SOCKETS_ONCE);
    return OK;
}

void receivers_fini(struct receivers *r)
{
    if (!r->cluster)
        return;
    sockets_fini(&r->sockets);
    if (r->stop_fd >= 0)
        close(r->stop_fd);
}

enum err receivers_start(struct receivers *r)
{
    for (; r->cluster && r->threads_n < RECEIVERS; r->threads_n++)
        if (!io_thread_start(&r->threads[r->threads_n], "receiver", r->threads_n, receiver_main, r))
            return ERR_LIMIT;
    return OK;
}

void receivers_stop(struct receivers *r)
{
    eventfd_t stops;

    if (!r->threads_n)
        return;
    CHECK(eventfd_write(r->stop_fd, 1) == 0);
    while (r->threads_n)
        pthread_join(r->threads[--r->threads_n], NULL);
    CHECK(eventfd_read(r->stop_fd, &stops) == 0);
}
