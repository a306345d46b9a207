/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_UPLOADS_H
#define COVEY_IO_UPLOADS_H

/* Bounds the memory that large packets from all clients of a worker take together (decision 132). A packet
 * reserves its whole size before it is read on, so each one that has begun can end. It then counts against a
 * second budget until it is acknowledged. The other packets wait in their sockets, in the order of arrival.
 *
 * Small packets have a third budget until they are acknowledged. Beyond it the worker throttles: it reads
 * only the clients that have little outstanding. */

#include "node/core/conn.h"
#include "node/io/memory/memory_gauge.h"

enum {
    UPLOAD_BYTES_MIN = 32 << 10,      /* a packet up to this size is small */
    UPLOAD_THROTTLED_BYTES = 4 << 10, /* a client with less outstanding is never throttled */
    UPLOAD_BEGUN_BYTES = 8 << 10,     /* a client that has sent less of its packet reserves nothing */
    /* Small changes wait behind large packets in links and logs, so few of those are under way, however ample
       the memory is. A client counts with this much at most, and so cannot close the window alone. */
    UPLOAD_WINDOW_BYTES = 1 << 20,
};

struct uploads {
    struct memory_gauge *memory;
    uint32_t workers_n; /* that share the memory */
    struct upload **all;
    uint32_t n, cap;
    struct list queued;    /* these wait for a reservation */
    struct list paused;    /* these have one, and wait for acknowledgements of earlier packets */
    struct list unacked;   /* these have unacknowledged bytes */
    struct list throttled; /* these wait for acknowledgements of small packets */
    uint32_t reservations;
    uint32_t passes;            /* so many throttled clients may go on */
    uint32_t counted_bytes_min; /* of an input for upload_on_fed() */
    uint64_t reserved_bytes, unacked_bytes;
    uint64_t overdue_bytes;    /* of unacked_bytes */
    uint64_t window_bytes;     /* of unacked_bytes, see UPLOAD_WINDOW_BYTES */
    uint64_t small_bytes;      /* of unacknowledged small packets */
    uint64_t unmeasured_bytes; /* read since this worker measured the memory */
    bool is_throttling;
    bool is_scarce; /* reads have to be short, so that no large packet arrives in one */
};

struct uploader {
    struct conn *conn;
    uint32_t *handle; /* the connection keeps it for these functions; 0: they know nothing of it */
};

void uploads_init(struct uploads *s, struct memory_gauge *memory, uint32_t workers_n);
void uploads_fini(struct uploads *s);
/* Returns how many bytes the worker may hold of incomplete packets. */
uint64_t uploads_budget(const struct uploads *s);
/* Lets waiting connections go on, as far as the budgets allow. */
void uploads_resume(struct uploads *s, void (*resume)(struct conn *c));
/* Call it every WHEEL_TICK_MS. */
void uploads_tick(struct uploads *s, uint64_t now_ms);

/* Returns whether a connection that has n bytes of a packet of `need` may be read. If not, it waits for
 * uploads_resume(). */
bool upload_admit(struct uploads *s, struct uploader who, uint32_t n, uint32_t need);
/* The core has taken `used` bytes of an input that began with a packet of `first_bytes`. */
void upload_on_fed(struct uploads *s, struct uploader who, size_t first_bytes, size_t used);
/* The connection with this handle, which is not 0, is closing. */
void upload_abort(struct uploads *s, uint32_t handle);

#endif
