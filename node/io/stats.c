/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/io.h"

#include "node/io/io_private.h"
#include "node/watch/fleet_watch.h"
#include "proto/base/check.h"

static uint64_t get(const _Atomic uint64_t *v)
{
    return atomic_load_explicit(v, memory_order_relaxed);
}

uint32_t io_listeners(const struct io *io)
{
    uint32_t n = io->listeners_n;
    while (n && listener_conf(io->listeners[n - 1])->c.settings->is_internal)
        n--;
    return n;
}

void io_listener_info(struct io *io, uint32_t i, struct io_listener_info *out)
{
    CHECK(i < io->listeners_n);
    struct listener *l = io->listeners[i];

    *out = (struct io_listener_info){
        .kind = l->kind,
        .name = l->name,
        .settings = listener_conf(l)->c.settings,
        .is_enabled = listener_conf(l)->c.is_enabled,
        .is_stopped = listener_conf(l)->c.is_stopped,
        .connections = atomic_load_explicit(&l->connections, memory_order_relaxed),
        .connections_max = listener_conf(l)->c.connections_max,
    };
    const struct vet_chain *chain = &listener_conf(l)->c.settings->vet;
    for (uint32_t k = 0; k < chain->n; k++) {
        out->has_database |= chain->step[k] == VET_DATABASE;
        out->has_method |= chain->step[k] != VET_PLUGINS;
    }
    out->is_anonymous_auto = listener_conf(l)->c.settings->anonymous_is_near;
    pthread_mutex_lock(&io->listener_lock);
    out->is_running = l->is_running;
    out->bind_error = l->awaits_address ? l->bind_error : 0;
    if (out->bind_error)
        listener_fault_format(out->bind_fault, &listener_conf(l)->c, out->bind_error);
    out->port = l->port;
    memcpy(out->bind, l->bind, sizeof out->bind);
    pthread_mutex_unlock(&io->listener_lock);
    for (uint32_t k = 0; k < io->workers_n; k++) {
        const struct acceptor *a = &l->acceptors[k];
        out->accepted += get(&a->accepted);
        out->rate_pauses += get(&a->rate_pauses);
        out->shut_before_connect += get(&a->shut_before_connect);
        for (int r = 0; r < IO_REFUSALS; r++)
            out->refused[r] += get(&a->refused[r]);
    }
}

const char *io_fault_name(unsigned fault)
{
    return fault < TRANSPORT_FAULTS ? transport_fault_name((enum transport_fault)fault) : NULL;
}

/* Of this period and the one before. */
static uint64_t worker_lag_ms(const struct worker_stats *s)
{
    uint64_t a = get(&s->lag_ms[0]), b = get(&s->lag_ms[1]);
    return a > b ? a : b;
}

void io_worker_times(struct io *io, uint32_t worker, struct io_worker_times *out)
{
    const struct worker_stats *s = &io->workers[worker].stats;

    *out = (struct io_worker_times){.lag_ms_max = worker_lag_ms(s)};
    hist_read(&out->turns, &s->turns_took);
    hist_read(&out->acks, &s->acks_took);
}

uint64_t io_worker_turns(const struct io *io, uint32_t worker)
{
    CHECK(worker < io->workers_n);
    return get(&io->workers[worker].stats.turns);
}

void io_stats(struct io *io, struct io_stats *out)
{
    _Static_assert((int)TRANSPORT_FAULTS <= (int)IO_FAULTS_MAX, "io_stats has room for every fault");

    *out = (struct io_stats){0};
    for (uint32_t i = 0; i < io->workers_n; i++) {
        struct worker_stats *s = &io->workers[i].stats;
        uint64_t lag_ms = worker_lag_ms(s);
        out->turns += get(&s->turns);
        out->wakes += get(&io->workers[i].mailbox.wakes);
        out->recv_bytes += get(&s->recv_bytes);
        out->send_bytes += get(&s->send_bytes);
        out->handed_over += get(&s->handed_over);
        out->lag_ms_max = lag_ms > out->lag_ms_max ? lag_ms : out->lag_ms_max;
        out->connections += atomic_load_explicit(&s->connections, memory_order_relaxed);
        out->half_open += atomic_load_explicit(&s->half_open, memory_order_relaxed);
        for (int f = 0; f < TRANSPORT_FAULTS; f++)
            out->faults[f] += get(&s->faults[f]);
    }
}

void worker_count_fault(struct worker *w, const struct ioconn *ic, const struct conn_peer *peer,
                        enum transport_fault f)
{
    const char *detail = w->env.fault == f ? w->env.fault_text : NULL;

    counter_add(&w->stats.faults[f], 1);
    if (f == TRANSPORT_FAULT_TLS_HANDSHAKE || f == TRANSPORT_FAULT_TLS_PLAINTEXT)
        fleet_watch_on_blocked(w->shard, ic->conf->c.settings, peer->address,
                               detail ? detail : "The client does not speak TLS");
    /* The counters have them all; the log has one a second of each kind, whoever tries to fill it. */
    if (w->fault_told[f] && !worker_is_past(w, w->fault_ms[f]))
        return;
    w->fault_told[f] = true;
    w->fault_ms[f] = (uint32_t)w->now_ms + WORKER_FAULT_LOG_MS;
    LOG(w->io->log, LOG_NOTICE, "io refused listener=%s peer=%s:%u reason=%s%s%s%s",
        ic->acceptor->listener->name, peer->address, peer->port, transport_fault_name(f),
        detail ? " detail=\"" : "", detail ? detail : "", detail ? "\"" : "");
}
