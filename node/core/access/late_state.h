/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ACCESS_LATE_STATE_H
#define COVEY_CORE_ACCESS_LATE_STATE_H

/* A packet that waits to be allowed, see late.h. */

#include <stdint.h>

struct conn;

struct late {
    struct conn *conn;
    struct late *behind; /* of the PUBLISH behind it, which features were asked about as well; or NULL */
    struct late *last;   /* of the first one: the last that is behind it, or itself */
    uint32_t n;          /* likewise: how many there are */
    void (*drop)(struct late *l); /* the connection has ended: frees it, now or when its answers are there */
    bool is_of_server;            /* user sources or the authorization server are asked, else features */
    bool is_ready;
    bool is_ahead; /* its packet was not looked at before */
};

/* l may be NULL. */
static inline bool late_is_waiting(const struct late *l)
{
    return l && !l->is_ready;
}

#endif
