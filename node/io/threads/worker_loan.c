/* SPDX-License-Identifier: Apache-2.0 */
/* A worker's wait for its sockets, during which a receiver may borrow the worker (receivers.h). */
#include "node/io/io_private.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

#include <sys/timerfd.h>
#include <unistd.h>

bool worker_loan_init(struct worker *w)
{
    pthread_mutex_init(&w->loan.lock, NULL);
    if (!w->io->receivers.cluster)
        return true;
    w->loan.timer_fd = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
    return sockets_wake_by(&w->sockets, w->loan.timer_fd, SOCKETS_EDGE);
}

void worker_loan_fini(struct worker *w)
{
    pthread_mutex_destroy(&w->loan.lock);
    if (w->io->receivers.cluster && w->loan.timer_fd >= 0)
        close(w->loan.timer_fd);
}

int worker_wait_ms(const struct worker *w)
{
    uint64_t now_ms = clock_ms(CLOCK_MONOTONIC_COARSE), tick_ms = w->tick_ms + WORKER_TICK_MS;
    uint64_t due_ms = shard_due_ms(w->shard) < tick_ms ? shard_due_ms(w->shard) : tick_ms;
    uint64_t wait_ms = due_ms > now_ms ? due_ms - now_ms : 1;

    return worker_store_wait_ms(w, (int)wait_ms);
}

/* The mutex is taken only here and by borrowers, so that a turn of the worker's own thread holds no lock. */
static void loan_offer(struct worker_loan *loan, bool is_offered)
{
    pthread_mutex_lock(&loan->lock);
    loan->is_offered = is_offered;
    pthread_mutex_unlock(&loan->lock);
}

uint32_t worker_sockets_run(struct worker *w, int wait_ms)
{
    if (!wait_ms || !w->io->receivers.cluster || w->is_stopping || w->env.paused_n)
        return sockets_run(&w->sockets, wait_ms, ioconn_on_ready);
    const uint64_t changes = w->sockets.changes;
    loan_offer(&w->loan, true);
    const int ready_n = sockets_wait(&w->sockets, wait_ms);
    loan_offer(&w->loan, false);
    /* A borrower may have freed a connection that was ready. The next wait reports the others again. */
    return sockets_dispatch(&w->sockets, ready_n, w->sockets.changes == changes ? ioconn_on_ready : NULL);
}

/* False: the worker is not asleep, or is borrowed already. */
static bool worker_borrow(struct worker *w)
{
    if (pthread_mutex_trylock(&w->loan.lock) != 0)
        return false;
    if (!w->loan.is_offered) {
        pthread_mutex_unlock(&w->loan.lock);
        return false;
    }
    w->loan.is_borrowed = true;
    w->loan.due_ms = shard_due_ms(w->shard);
    w->loan.store_wake_us = w->store_wake_us;
    return true;
}

/* The worker's thread chose its timeout before the borrower's turn. */
static void loan_wait_shorten(struct worker *w)
{
    const int wait_ms = worker_wait_ms(w);
    const struct itimerspec timer = {.it_value = {wait_ms / 1000, wait_ms % 1000 * 1000000L}};

    if (!wait_ms || timerfd_settime(w->loan.timer_fd, 0, &timer, NULL) != 0)
        mailbox_wake(&w->mailbox);
}

/* False: more mail has come. */
static bool worker_give_back(struct worker *w)
{
    w->loan.is_borrowed = false;
    if (!list_is_empty(&w->again) || !list_is_empty(&w->handshakes) || shard_awaits_input(w->shard))
        mailbox_wake(&w->mailbox);
    else if (shard_due_ms(w->shard) < w->loan.due_ms ||
             (w->store_wake_us && w->store_wake_us != w->loan.store_wake_us))
        loan_wait_shorten(w);
    const bool is_asleep = mailbox_sleep(&w->mailbox);
    pthread_mutex_unlock(&w->loan.lock);
    return is_asleep;
}

bool worker_borrowed_turn(struct mailbox *mailbox)
{
    struct worker *w = container_of(mailbox, struct worker, mailbox);

    if (!worker_borrow(w)) {
        mailbox_wake(mailbox);
        return true;
    }
    worker_mail_turn(w);
    return worker_give_back(w);
}
