/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/io/inline_turn.h"

#include "cluster/io/conn.h"
#include "proto/base/check.h"

/* With this much traffic in a tick, a wake-up serves many frames, and encryption is worth a second core.
 * Such traffic has gaps while clients wait for commits, and HEAVY_MS bridges them. */
enum { HEAVY_TICK_BYTES = 128 * 1024, HEAVY_MS = 200 };

/* ---- on the cluster thread ---- */

void inline_turns_tick(struct cluster_io *c)
{
    struct inline_turns *t = &c->inline_turns;
    const uint64_t bytes = c->counters.recv_bytes + c->counters.send_bytes;

    if (bytes - t->tick_bytes >= HEAVY_TICK_BYTES)
        t->heavy_until_ms = c->now_ms + HEAVY_MS;
    t->tick_bytes = bytes;
}

/* The poller watches the connections only while the lock is free. They are level-triggered, so the worker
 * would spin otherwise. */
void inline_turns_allow(struct cluster_io *c)
{
    struct inline_turns *t = &c->inline_turns;

    t->are_allowed = c->now_ms >= t->heavy_until_ms && !c->is_leaving && list_is_empty(&c->shaking) &&
                     !mesh_is_scanning(c->mesh);
    pthread_mutex_unlock(&t->lock);
    if (t->are_allowed && t->poller) {
        event_del(&c->sockets_event);
        sockets_nested_watch(t->poller, &c->sockets, SOCKETS_READ);
    } else {
        event_add(&c->sockets_event, NULL);
    }
}

void inline_turns_forbid(struct cluster_io *c)
{
    struct inline_turns *t = &c->inline_turns;

    if (t->are_allowed && t->poller)
        sockets_nested_watch(t->poller, &c->sockets, 0);
    pthread_mutex_lock(&t->lock);
    t->are_allowed = false;
}

/* ---- on a worker ---- */

static bool inline_turn_begin(struct cluster_io *c)
{
    struct inline_turns *t = &c->inline_turns;

    if (pthread_mutex_trylock(&t->lock) != 0)
        return false;
    if (!t->are_allowed) {
        pthread_mutex_unlock(&t->lock);
        return false;
    }
    cluster_set_time(c);
    return true;
}

static void inline_turn_end(struct cluster_io *c)
{
    cluster_end_turn(c);
    pthread_mutex_unlock(&c->inline_turns.lock);
}

/* A bag must not overtake those in the mailbox. The cluster thread empties that only under the lock. */
void cluster_io_post_bag(struct cluster_io *c, struct mailbag *bag)
{
    if (!inline_turn_begin(c)) {
        mailbox_push(&c->mailbox, MAILBOX_BAG, bag);
        return;
    }
    if (mailbox_has_mail(&c->mailbox))
        mailbox_push(&c->mailbox, MAILBOX_BAG, bag);
    else
        mesh_on_mail(c->mesh, bag);
    inline_turn_end(c);
}

void cluster_io_poll(struct cluster_io *c)
{
    if (!inline_turn_begin(c))
        return;
    cconns_poll(c);
    inline_turn_end(c);
}

void cluster_io_poller_set(struct cluster_io *c, struct sockets *poller)
{
    CHECK(!c->is_running);
    if (sockets_nest(poller, &c->sockets))
        c->inline_turns.poller = poller;
}
