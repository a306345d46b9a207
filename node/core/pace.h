/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PACE_H
#define COVEY_CORE_PACE_H

/* How fast one client may send: messages and bytes a second. What comes faster is not dropped but not read:
 * the client's own socket fills up, until as much time has passed as what it sent was worth. A second's worth
 * may come at once (GCRA: the time at which the next byte is in turn, held against a clock).
 *
 *     RUNNING --more than a second ahead--> PAUSED --in turn again, at a tick--> RUNNING
 *
 * A feature may add rates that several connections share (told_sent in points.h). It gives the connection an
 * allowance, within which a packet costs two subtractions.
 *
 * A connection without limits has none of this and pays one branch for it. */

#include "proto/base/list.h"

#include <stddef.h>
#include <stdint.h>

struct conn;
struct shard;

struct pace {
    struct list link; /* PAUSED: in the shard's list */
    struct conn *conn;
    uint64_t message_ns;                     /* when the next one is in turn, monotonic */
    uint64_t byte_ns;                        /* the same */
    uint64_t until_ms;                       /* PAUSED; 0: RUNNING */
    int64_t messages_left, bytes_left;       /* of the allowance */
    int64_t messages_allowed, bytes_allowed; /* the whole allowance; 0 with rates of the listener */
};

/* For a connection that is let in: nothing when its listener has no such limits. */
void pace_init(struct conn *c);
/* A feature's rates for the connection have changed: makes c->pace if need be, takes back the allowance, and
 * lets a pause end with the next tick. */
void pace_restart(struct conn *c);
/* The connection ends; c->pace is there, and is NULL afterwards. */
void pace_end(struct conn *c);
void pace_spares_free(struct shard *sh);
/* Counts what was sent since the last time against the rates. Reading may be paused afterwards. */
void pace_settle(struct conn *c);
/* The connection has sent a packet of so many bytes, with so many messages (0 or 1). */
static inline void pace_take(struct pace *p, size_t bytes, uint32_t messages)
{
    /* A branch between the two subtractions keeps the compiler from vectorizing them, at twice the cost. */
    if ((p->bytes_left -= (int64_t)bytes) < 0)
        p->messages_left -= messages;
    else if ((p->messages_left -= messages) >= 0)
        return;
    pace_settle(p->conn);
}
/* Goes on with those that are in turn again; once a tick. */
void pace_tick(struct shard *sh);

#endif
