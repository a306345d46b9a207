/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/worker.h"

#include "node/core/session/will.h"
#include "cluster/io/cluster_io.h"
#include "node/core/clock/own_time.h"
#include "node/io/grace_period.h"
#include "node/io/io_private.h"
#include "node/io/threads/start.h"
#include "node/io/tls/certs.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <event2/event.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>
#include <urcu-qsbr.h>

void worker_begin_turn(struct worker *w)
{
    w->in_turn = true;
    mailbox_awake(&w->mailbox);
    if (w->is_offline) {
        rcu_thread_online();
        w->is_offline = false;
    }
    /* The coarse clock costs a few nanoseconds and no system call; its step, some milliseconds, is well
     * under a tick of the wheel. */
    w->now_ms = clock_ms(CLOCK_MONOTONIC_COARSE);
    shard_set_time(w->shard, w->now_ms, own_ms_at(w->now_ms));
    w->gather.turn_us = clock_us(CLOCK_MONOTONIC);
    worker_times_begin(w);
    memory_gauge_poll(&w->io->memory, w->now_ms);
}

void worker_again(struct worker *w, struct ioconn *ic)
{
    if (list_is_empty(&ic->again))
        list_push(&w->again, &ic->again);
}

void worker_hand_over(struct worker *w, uint32_t to, struct ioconn *ic)
{
    counter_add(&w->stats.handed_over, 1);
    mailbox_push(&w->io->workers[to].mailbox, MAILBOX_CONN, ic);
}

void worker_post_call(struct worker *w, struct worker_call *call)
{
    mailbox_push(&w->mailbox, MAILBOX_CALL, call);
}

/* ---- the parts of a turn --------------------------------------------------------------------------- */

static void worker_mail(struct worker *w)
{
    struct mailbox_chain chain = mailbox_take(&w->mailbox);
    enum mailbox_kind kind;
    struct worker_call *call;
    struct ioconn *ic;
    void *item;

    while ((item = mailbox_next(&chain, &kind))) {
        w->mails += kind == MAILBOX_BAG ? ((const struct mailbag *)item)->n : 1;
        switch (kind) {
        case MAILBOX_BAG:
            shard_on_mail(w->shard, item);
            break;
        case MAILBOX_CONN:
            ic = item;
            ioconn_on_arrival(ic, w);
            break;
        case MAILBOX_CALL:
            call = item;
            call->fn(w, call);
            break;
        case MAILBOX_STORED:
            worker_store_finish(w);
            break;
        }
    }
}

static void worker_again_run(struct worker *w)
{
    struct list now;
    struct list *e;

    /* Only what is there now: who comes back to the list waits for the next turn, behind the sockets. */
    list_init(&now);
    list_splice(&now, &w->again);
    while ((e = list_pop(&now))) {
        ioconn_on_again(container_of(e, struct ioconn, again));
        if (w->input_is_full)
            worker_input_flush(w);
    }
}

/* The first of a list, or NULL. */
static struct ioconn *closing_first(struct worker *w)
{
    return list_is_empty(&w->closing) ? NULL : container_of(w->closing.next, struct ioconn, again);
}
static struct ioconn *linger_first(struct worker *w)
{
    return list_is_empty(&w->linger) ? NULL : container_of(w->linger.next, struct ioconn, u.bare.link);
}

static void worker_cut_late(struct worker *w)
{
    struct ioconn *ic;

    while ((ic = closing_first(w)) && worker_is_past(w, ic->deadline_ms))
        ioconn_cut(ic);
    while ((ic = linger_first(w)) && worker_is_past(w, ic->deadline_ms))
        ioconn_cut(ic);
}

static void worker_tick(struct worker *w)
{
    w->tick_due = false;
    uploads_tick(&w->uploads, w->now_ms);
    if (shard_settings(w->shard)->overload.is_on) {
        worker_note_load(w);
    } else {
        w->tick_ms = w->now_ms;
        w->is_critical = false;
    }
    if (w->number == 0) { /* the shard's time is that of the turn's start */
        own_time_look(w->shard,
                      clock_ms(CLOCK_REALTIME_COARSE) - (clock_ms(CLOCK_MONOTONIC_COARSE) - w->now_ms));
        own_ms_back_set(own_time_back(w->io->node));
    }
    shard_tick(w->shard);
    worker_cut_late(w);
    list_each (l, &w->acceptors)
        acceptor_on_tick(container_of(l, struct acceptor, link));
    if (w->number == 0 && worker_is_past(w, w->certs_ms)) {
        w->certs_ms = (uint32_t)w->now_ms + WORKER_CERTS_MS;
        list_each (l, &w->acceptors) {
            struct certs *certs = container_of(l, struct acceptor, link)->listener->certs;
            if (certs)
                certs_check(certs);
        }
    }
}

static void worker_flush(struct worker *w)
{
    struct conn *c;

    do {
        while ((c = shard_dirty_take(w->shard)))
            ioconn_on_dirty(c);
    } while (worker_store(w));
}

static void worker_post(struct worker *w)
{
    struct io *io = w->io;

    for (uint32_t to = 0; to < io->workers_n; to++) {
        /* A borrower reads no sockets. It leaves this mail to the worker's thread, which does. */
        if (to == w->number && w->loan.is_borrowed && shard_awaits_input(w->shard))
            continue;
        struct mailbag *bag = shard_outbox_take(w->shard, to); /* its own: what goes on in the next turn */
        if (bag)
            receivers_post(&io->workers[to].mailbox, bag);
    }
    struct mailbag *bag = io->conf.cluster ? shard_outbox_take(w->shard, MAIL_TO_CLUSTER) : NULL;
    if (bag)
        cluster_io_post_bag(io->conf.cluster, bag);
}

static void worker_end_turn(struct worker *w)
{
    if (mailbox_has_mail(&w->mailbox))
        worker_mail(w);
    if (!list_is_empty(&w->again))
        worker_again_run(w);
    if (w->tick_due)
        worker_tick(w);
    worker_flush(w);
    worker_post(w);
    if (unlikely(!list_is_empty(&w->handshakes))) {
        worker_handshakes_run(w);
        worker_flush(w);
        worker_post(w);
    }
    if (unlikely(w->uploads.is_scarce))
        uploads_resume(&w->uploads, ioconn_on_admitted);
    counter_add(&w->stats.turns, 1);
    worker_times_end(w, clock_ms(CLOCK_MONOTONIC_COARSE));
}

void worker_mail_turn(struct worker *w)
{
    worker_begin_turn(w);
    worker_end_turn(w);
    GRACE_PERIOD_TURN_ENDED();
    rcu_thread_offline();
    w->is_offline = true;
    w->in_turn = false;
}

/* ---- the end --------------------------------------------------------------------------------------- */

static void worker_cut_all(struct worker *w)
{
    struct ioconn *ic;

    while ((ic = closing_first(w)))
        ioconn_cut(ic);
    while ((ic = linger_first(w)))
        ioconn_cut(ic);
}

static void worker_stop_begin(struct worker *w)
{
    w->is_stopping = true;
    w->stop_ms = w->now_ms;
    list_each (l, &w->acceptors) {
        acceptor_close(container_of(l, struct acceptor, link));
        acceptor_drop_waiting(container_of(l, struct acceptor, link));
    }
    shard_shutdown(w->shard);
}

/* Nothing is left that could be finished in good order. */
static void worker_look_idle(struct worker *w)
{
    enum { UNSENT_WAIT_MS = 3000 /* longer than an election; without a quorum nothing would come of more */ };
    if (wills_are_unsent(w->shard) && w->now_ms < w->stop_ms + UNSENT_WAIT_MS)
        return;
    if (w->is_idle || shard_conns(w->shard) > 0 || w->linger_n > 0 || w->storing ||
        wills_are_held(w->shard) || mailbox_has_mail(&w->mailbox) ||
        shard_seal_state(w->shard) != SHARD_SEAL_NOTHING)
        return;
    w->is_idle = true;
    io_on_idle(w->io);
}

/* The time is over, or everybody is idle: what is left is cut, and what that leaves to be stored is stored.
 */
static void worker_finish(struct worker *w)
{
    struct pollfd p = {.fd = w->mailbox.eventfd, .events = POLLIN};
    uint64_t wakes;

    worker_mail(w);
    worker_flush(w);
    do {
        worker_cut_all(w);
        worker_post(w);
        if (w->storing && mailbox_sleep(&w->mailbox) && poll(&p, 1, -1) == 1 &&
            read(p.fd, &wakes, sizeof wakes) < 0)
            CHECK(errno == EAGAIN);
        mailbox_awake(&w->mailbox);
        worker_mail(w);
        worker_flush(w);
    } while (w->storing);
    worker_cut_all(w);
}

/* ---- the loop -------------------------------------------------------------------------------------- */

static void on_tick_event(evutil_socket_t fd, short what, void *arg)
{
    struct worker *w = arg;

    (void)fd;
    (void)what;
    worker_enter(w);
    w->tick_due = true;
}

/* The worker sleeps outside epoll, so that neither packets nor mail wake it. */
static void worker_pause(struct worker *w)
{
    const struct gather_mark now = {clock_us(CLOCK_MONOTONIC), shard_packets(w->shard) + w->mails};
    const struct timespec pause = {.tv_nsec = 1000L * gather_pause_us(&w->gather, now)};

    if (pause.tv_nsec)
        nanosleep(&pause, NULL);
}

static void worker_turn(struct worker *w)
{
    int wait_ms = 0;

    GRACE_PERIOD_TURN_ENDED();
    if (list_is_empty(&w->again) && list_is_empty(&w->handshakes) && !mailbox_has_mail(&w->mailbox)) {
        rcu_thread_offline();
        w->is_offline = true;
        worker_pause(w);
        wait_ms = mailbox_sleep(&w->mailbox) ? worker_wait_ms(w) : 0;
    } else {
        rcu_quiescent_state();
    }
    w->in_turn = false;
    uint32_t other = worker_sockets_run(w, wait_ms);
    worker_enter(w);
    if (other & SOCKETS_NESTED)
        cluster_io_poll(w->io->conf.cluster);
    if (other & SOCKETS_LOOP || w->now_ms != w->loop_ms) { /* the clock's step is some milliseconds */
        w->loop_ms = w->now_ms;
        CHECK(event_base_loop(w->base, EVLOOP_ONCE | EVLOOP_NONBLOCK) == 0);
    }
    if (other & (SOCKETS_LOOP | SOCKETS_CAME) && w->io->look && w->io->look(w->io->look_ctx, w->shard))
        shard_dirty_each(w->shard, ioconn_on_resumed);
    worker_end_turn(w);
}

static void *worker_main(void *arg)
{
    struct worker *w = arg;

    prctl(PR_SET_TIMERSLACK, WORKER_TIMER_SLACK_NS);
    rcu_register_thread();
    worker_begin_turn(w);
    w->tick_ms = w->now_ms;
    worker_mail(w); /* what is to hold for the first client, too */
    for (;;) {
        const int phase = atomic_load_explicit(&w->phase, memory_order_acquire);
        if (phase != WORKER_RUNS && !w->is_stopping) { /* a late worker never sees WORKER_STOPPING */
            worker_stop_begin(w);
            worker_end_turn(w);
        }
        if (phase == WORKER_ENDS)
            break;
        if (w->is_stopping)
            worker_look_idle(w);
        worker_turn(w);
    }
    worker_finish(w);
    rcu_unregister_thread();
    return NULL;
}

void worker_set_phase(struct worker *w, enum worker_phase phase)
{
    atomic_store(&w->phase, phase);
    mailbox_wake(&w->mailbox);
}

enum err worker_start(struct worker *w)
{
    atomic_store(&w->phase, WORKER_RUNS);
    w->is_stopping = w->is_idle = false;
    w->has_thread = io_thread_start(&w->thread, "worker", w->number, worker_main, w);
    return w->has_thread ? OK : ERR_LIMIT;
}

void worker_join(struct worker *w)
{
    if (w->has_thread)
        pthread_join(w->thread, NULL);
    w->has_thread = false;
}

/* ---- life ------------------------------------------------------------------------------------------ */

static struct event_base *base_new(void)
{
    struct event_config *cfg = event_config_new();
    struct event_base *base;

    CHECK(cfg);
    /* One thread per base: no locks. No changelist: it would put off epoll_ctl() until after a descriptor is
     * closed or another worker's, and saves nothing where events change as seldom as here. */
    event_config_set_flag(cfg, EVENT_BASE_FLAG_NOLOCK | EVENT_BASE_FLAG_IGNORE_ENV);
    event_config_require_features(cfg, EV_FEATURE_ET | EV_FEATURE_O1);
    base = event_base_new_with_config(cfg);
    event_config_free(cfg);
    return base;
}

static bool sockets_start(struct worker *w)
{
    return sockets_init(&w->sockets) == OK && sockets_wake_by(&w->sockets, w->mailbox.eventfd, SOCKETS_EDGE);
}

enum err worker_init(struct worker *w, struct io *io, uint32_t number)
{
    struct timeval tick = {.tv_usec = WORKER_TICK_MS * 1000};

    memset(w, 0, sizeof *w);
    w->io = io;
    w->number = number;
    w->shard = node_shard(io->node, number);
    w->stored.worker = w;
    w->commit_pace.spacing_us = io->conf.commit_spacing_us;
    w->gather.interval_us = io->conf.gather_interval_us;
    list_init(&w->again);
    list_init(&w->handshakes);
    list_init(&w->closing);
    list_init(&w->linger);
    w->sockets.set = -1;
    if (mailbox_init(&w->mailbox) != OK)
        return ERR_LIMIT;
    w->base = base_new();
    w->fd_reserve = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (!w->base || w->fd_reserve < 0 || !sockets_start(w)) {
        sockets_fini(&w->sockets);
        if (w->base)
            event_base_free(w->base);
        if (w->fd_reserve >= 0)
            close(w->fd_reserve);
        mailbox_fini(&w->mailbox);
        w->base = NULL;
        return ERR_LIMIT;
    }
    if (io->conf.cluster && number == 0 && !io->receivers.cluster)
        cluster_io_poller_set(io->conf.cluster, &w->sockets, SOCKETS_READ);
    worker_input_init(w);
    uploads_init(&w->uploads, &io->memory, io->workers_n);
    list_init(&w->acceptors);
    transport_env_init(&w->env);
    store_batch_init(&w->batch);
    event_assign(&w->tick_event, w->base, -1, EV_PERSIST, on_tick_event, w);
    event_add(&w->tick_event, &tick);
    return worker_loan_init(w) ? OK : ERR_LIMIT;
}

void worker_fini(struct worker *w)
{
    if (!w->base)
        return;
    /* Mail that came too late for its worker; no thread uses the shard any more but this one. */
    if (mailbox_has_mail(&w->mailbox)) {
        rcu_register_thread();
        worker_mail(w);
        rcu_unregister_thread();
    }
    event_del(&w->tick_event);
    worker_loan_fini(w);
    sockets_fini(&w->sockets);
    mailbox_fini(&w->mailbox);
    store_batch_fini(&w->batch);
    transport_env_fini(&w->env);
    event_base_free(w->base);
    close(w->fd_reserve);
    worker_input_fini(w);
    uploads_fini(&w->uploads);
    w->base = NULL;
}
