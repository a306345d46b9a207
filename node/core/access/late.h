/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_LATE_H
#define COVEY_CORE_LATE_H

/* A PUBLISH or SUBSCRIBE that cannot be worked off yet, since somebody has to be asked about it: user
 * sources (review_denial.h), the authorization server (gate_ask.h), then features (ANSWER_LATER, see
 * points.h). Its connection is not read any more, the packet stays the I/O layer's, and is fed again when the
 * answers are there. So order is kept, and who asks too much is held back. Whoever was asked is then called
 * once more, and finds what it has kept.
 *
 *     conn_extra->late:  NULL --late_hold()--> waits --late_ready()--> ready --packet fed, late_take()-->
 * NULL
 */

#include "node/core/conn.h"
#include "node/core/access/late_state.h"

/* c has none. */
void late_hold(struct conn *c, struct late *l);
/* Of a packet behind those that wait. */
void late_add(struct conn *c, struct late *l);
void late_ready(struct late *l);
/* What was kept for the packet that is fed again, the caller's; NULL: it comes for the first time. */
struct late *late_take(struct conn *c);
/* The connection ends. */
void late_forget(struct conn *c);
/* Nobody is asked about some packets any more: those that wait go on as they came. */
void late_release(struct shard *sh, bool (*is_over)(struct late *l, const void *arg), const void *arg);

static inline bool late_waits(const struct conn *c)
{
    return late_is_waiting(conn_extra(c)->late);
}

/* How many packets of the connection wait, or are to be fed again. */
static inline uint32_t late_count(const struct conn *c)
{
    const struct late *l = conn_extra(c)->late;
    return l ? l->n : 0;
}

/* The packet that is worked off was here before, and told of. */
static inline bool late_is_again(const struct conn *c)
{
    const struct late *l = conn_extra(c)->late;
    return l && !l->is_ahead;
}

/* Features have been asked about the packet, and so the server before. */
static inline bool late_is_past_server(const struct conn *c)
{
    const struct late *l = conn_extra(c)->late;
    return l && !l->is_of_server;
}

#endif
