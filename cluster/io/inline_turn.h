/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_IO_INLINE_TURN_H
#define COVEY_CLUSTER_IO_INLINE_TURN_H

/* Waking the cluster thread costs more than sending or receiving a small frame. So while that thread sleeps,
 * workers run turns of the mesh inline (docs/internals/decisions/0110-inline-turns.md).
 *
 * The holder of the lock owns the mesh, the connections and the secret. The cluster thread holds it except
 * while it sleeps. Workers only try the lock, and never wait for it; receivers do. libevent's loop, calls
 * and the resolver stay with the cluster thread. */

#include "node/mail/mailbox.h"

#include <pthread.h>
#include <stdint.h>

struct cluster_io;
struct sockets;

struct inline_turns {
    pthread_mutex_t lock;
    bool are_allowed;       /* only the cluster thread writes it, under the lock */
    struct sockets *poller; /* of the worker or the receivers that read the connections; or NULL */
    uint32_t poller_events;
    uint64_t tick_bytes;     /* sent and received until the last tick */
    uint64_t tick_turns;     /* of the mesh until the last tick */
    uint64_t heavy_until_ms; /* traffic counts as heavy until then */
    /* A bag is in the mailbox, and nobody has woken the cluster thread. The next to unlock sees to it. */
    atomic_uint is_wake_owed;
    /* A call that an inline turn found in the mailbox, or NULL, and the mail behind it. Under the lock. */
    void *left_call;
    struct mailbox_chain left_mail;
};

/* The cluster thread calls these before it sleeps, after it wakes, and at each tick. */
void inline_turns_allow(struct cluster_io *c);
void inline_turns_forbid(struct cluster_io *c);
void inline_turns_tick(struct cluster_io *c);

#endif
