/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_WORKER_H
#define COVEY_IO_WORKER_H

/* A worker: one thread, one event loop, one shard. Its turn:
 *
 *     wait -> read every ready socket once, into one buffer, and feed it in place -> accept connections
 *          -> mail -> timers -> connections with work left over
 *          -> one send for every connection that has something to write
 *          -> hand what is to be stored to the storage thread -> post the outboxes
 *          -> steps of handshakes, which may take milliseconds, and what comes of them
 *          -> a pause, if the worker is busy (gather.h)
 *
 * Between two turns it holds no reference to what RCU protects: it is offline while it waits. */

#include "storage/commit_pace.h"
#include "node/io/gather.h"
#include "node/io/ioconn.h"
#include "node/io/memory/uploads.h"
#include "node/mail/mailbox.h"
#include "node/mail/sockets.h"
#include "proto/base/counter.h"
#include "proto/base/hist.h"

#include <pthread.h>

enum {
    WORKER_INPUT = 256 * 1024 + 8192, /* and the headers of payloads that fill it */
    WORKER_INPUT_MIN = WORKER_INPUT / 2,
    WORKER_TICK_MS = WHEEL_TICK_MS,
    WORKER_TIMER_SLACK_NS = 1000,             /* the default would add 50 microseconds to each pause */
    WORKER_HANDSHAKES_US = 1000,              /* of a turn: who is not begun by then waits for the next one */
    WORKER_WAIT_BYTES_MAX = 64 * 1024 * 1024, /* held by CONNECT packets that are not whole */
    WORKER_LINGER_MAX = 1000,                 /* more than these are closed without waiting for the peer */
    WORKER_CLOSING_MS = 5000,                 /* for the last bytes to be taken */
    WORKER_LINGER_MS = 2000,                  /* for the peer to end after us */
    WORKER_FAULT_LOG_MS = 1000,               /* between two lines about one kind of fault */
    WORKER_CERTS_MS = 2000,                   /* between two looks at certificate files */
    WORKER_LINGER_STOP_MS = 500,              /* the same when everything ends */
};

/* A closure for the I/O side of a worker. The caller's memory until fn has it. */
struct worker_call {
    uintptr_t mail;
    void (*fn)(struct worker *w, struct worker_call *call);
};

enum worker_phase { WORKER_RUNS, WORKER_STOPPING, WORKER_ENDS };

/* Precise times are taken of some turns only: each costs two looks at the clock. The longest turn is that of
 * the last one or two periods. */
enum { WORKER_SAMPLE_TURNS = 16, WORKER_LAG_PERIOD_MS = 15000 };

/* Written by the worker, read by anybody. */
struct worker_stats {
    _Atomic uint64_t turns;
    _Atomic uint64_t recv_bytes;
    _Atomic uint64_t send_bytes;
    _Atomic uint64_t handed_over;
    _Atomic uint64_t lag_ms[2]; /* the longest turn of this period and of the one before */
    _Atomic uint32_t lag_period;
    struct hist turns_took; /* of every WORKER_SAMPLE_TURNS */
    struct hist acks_took;
    _Atomic uint64_t faults[TRANSPORT_FAULTS];
    atomic_uint connections;
    atomic_uint half_open;
};

/* While the worker's thread waits for sockets, the holder of the lock owns all that this thread owns. */
struct worker_loan {
    pthread_mutex_t lock;
    bool is_offered, is_borrowed;
    int timer_fd;                   /* ends the thread's wait early */
    uint64_t due_ms, store_wake_us; /* the deadlines before the borrower's turn */
};

struct worker {
    struct io *io;
    struct shard *shard;
    struct event_base *base;
    struct outshare *input; /* what is read; connections may be sent it from there */
    bool input_is_full;     /* of what is still to be sent */
    uint64_t now_ms;        /* monotonic, as of this turn */
    uint64_t mails;         /* mails taken so far; not bags, whose number falls with pauses */
    struct gather gather;
    uint32_t turns_to_sample;
    uint64_t sample_us; /* when the turn began; 0: it is not timed */
    struct list again;
    struct list handshakes; /* struct ioconn by again, with something to read */
    struct list closing;    /* struct ioconn by again, in the order of deadlines */
    struct list linger;     /* by u.bare.link, the same */
    uint32_t linger_n;
    bool in_turn;
    bool is_offline;
    bool tick_due;
    bool is_critical;                    /* see node/core/overload.h */
    uint64_t tick_ms;                    /* of the last tick */
    bool is_idle;                        /* told to whoever stops us */
    uint32_t certs_ms;                   /* when worker 0 looks at certificate files again */
    uint32_t fault_ms[TRANSPORT_FAULTS]; /* when the next one of a kind is logged */
    bool fault_told[TRANSPORT_FAULTS];
    size_t wait_bytes;
    struct uploads uploads;
    struct transport_env env;
    struct list acceptors; /* one a listener, also of a removed one that has connections */
    int fd_reserve;        /* given up for a moment when there are no descriptors left */

    struct store_batch batch;
    bool storing;
    bool has_deferred;          /* operations wait in the writer since the last batch */
    uint64_t deferred_failures; /* of the writer, before the first of those */
    uint64_t store_wake_us;     /* when to look at the batch again; 0: no such time */
    struct commit_pace commit_pace;
    enum err store_result; /* written by the storage thread before it posts store_mail */
    struct {
        uintptr_t mail;
        struct worker *worker;
    } stored;

    struct event tick_event;
    struct sockets sockets;
    uint64_t loop_ms; /* when libevent's loop was last run */
    uint32_t number;
    pthread_t thread;
    bool has_thread;
    atomic_int phase; /* enum worker_phase, set by others */
    uint64_t stop_ms; /* when it began to stop */
    bool is_stopping; /* has seen it */
    struct worker_loan loan;
    struct mailbox mailbox;
    struct worker_stats stats;
};

/* ERR_LIMIT: no descriptors. */
MUST_USE enum err worker_init(struct worker *w, struct io *io, uint32_t number);
void worker_fini(struct worker *w); /* the thread has ended */
MUST_USE enum err worker_start(struct worker *w);
/* Any thread. */
void worker_set_phase(struct worker *w, enum worker_phase phase);
void worker_join(struct worker *w);
/* Runs call->fn on the worker soon. Any thread. */
void worker_post_call(struct worker *w, struct worker_call *call);

/* ---- on a receiver, which is an offline RCU reader (receivers.h) ---- */

/* The receiver_turn of the worker that has this mailbox. Never waits for the worker. */
bool worker_borrowed_turn(struct mailbox *mailbox);
/* A turn that polls no sockets. */
void worker_mail_turn(struct worker *w);

/* ---- on the worker's thread ----------------------------------------------------------------------- */

bool worker_loan_init(struct worker *w); /* false: no descriptors */
void worker_loan_fini(struct worker *w);
/* How long the worker may wait for sockets: until the next tick or commit is due. */
int worker_wait_ms(const struct worker *w);
/* As sockets_run(). A receiver may borrow the worker during the wait. */
uint32_t worker_sockets_run(struct worker *w, int wait_ms);
void worker_input_init(struct worker *w);
void worker_input_fini(struct worker *w);
/* Where to read to, and how much: behind what is still to be sent from there. */
uint8_t *worker_input(struct worker *w, size_t *room);
/* Sends what connections have, so that the place can be used again. */
void worker_input_flush(struct worker *w);
/* Seals and submits the shard's batch if it is due. True: the shard may have connections to flush now. */
bool worker_store(struct worker *w);
/* Shortens a wait for sockets so that it ends when worker_store() has to be called. */
int worker_store_wait_ms(const struct worker *w, int wait_ms);
/* Tells the shard the result of its batch. */
void worker_store_finish(struct worker *w);
/* Tells the shard how late this tick is and how much memory the process holds. */
void worker_note_load(struct worker *w);
/* At both ends of a turn; now_ms as w->now_ms. See worker_times.c. */
void worker_times_begin(struct worker *w);
void worker_times_end(struct worker *w, uint64_t now_ms);
/* The first thing that every callback does. */
void worker_begin_turn(struct worker *w);
static inline void worker_enter(struct worker *w)
{
    if (!w->in_turn)
        worker_begin_turn(w);
}
void worker_again(struct worker *w, struct ioconn *ic);
/* Reads it when all others have been sent what is for them: a fleet that comes back takes seconds, and
 * messages of others are not to wait for it. See worker_handshakes.c. */
void worker_handshake_later(struct worker *w, struct ioconn *ic);
void worker_handshakes_run(struct worker *w);
void worker_hand_over(struct worker *w, uint32_t to, struct ioconn *ic);
/* Counts and logs that a transport refused its peer. */
void worker_count_fault(struct worker *w, const struct ioconn *ic, const struct conn_peer *peer,
                        enum transport_fault f);
static inline bool worker_is_past(const struct worker *w, uint32_t deadline_ms)
{
    return (int32_t)((uint32_t)w->now_ms - deadline_ms) >= 0;
}

#endif
