/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_CONNACK_H
#define COVEY_CORE_CONNACK_H

/* The answer to a CONNECT: what it says, and when it may leave. */

#include "proto/mqtt/packet.h"

struct conn;
struct connack;
struct connect;

/* What the client is told when it is let in; a has its Session Expiry Interval already. False: no CONNACK
 * that says what it must know is short enough for it [MQTT-3.1.2-24]. */
bool connack_fill(struct conn *c, const struct connect *k, struct connack *a);
/* A CONNACK and, when it refuses, the end [MQTT-3.2.2-7]. False: it refuses. */
bool connack_send(struct conn *c, const struct connack *a);
/* When a stored session was discarded for this CONNECT (c->out_held), the CONNACK that says so leaves when
 * the store has forgotten it, and what else is written meanwhile leaves behind it. Likewise when the store
 * has the will [MQTT-3.1.2-7]; but a full disk keeps nobody out for that. is_new: it tells of a new session.
 */
void connack_hold(struct conn *c, bool is_new);

#endif
