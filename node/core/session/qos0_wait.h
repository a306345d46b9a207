/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_SESSION_QOS0_WAIT_H
#define COVEY_CORE_SESSION_QOS0_WAIT_H

/* A persistent session sends some QoS 1 and 2 messages only after a commit. A QoS 0 message that comes
 * meanwhile waits behind them, so that a subscriber that keeps up sees one order, and ends with the newest
 * value. It does not wait for the client's acknowledgements, for a disk that fails, or beyond the size of the
 * out buffer.
 *
 * A replicated session also waits with a QoS 0 message that the next leader would get again: a will, a
 * message from an outbox, one that was published with QoS 2.
 *
 * conn.awaits_commit says that something waits. The QoS 0 messages are not in the queue: they would count for
 * its limits. */

#include <stdint.h>

struct conn;
struct partition;
struct publication;
struct publish_how;

/* False: the message does not wait, and none before it does any more. */
bool qos0_wait_add(struct conn *c, struct publication *p, const struct publish_how *how);

/* Sends the messages that came before the one with this number in the session's queue. False: one of them
 * waits for a commit. */
bool qos0_wait_send(struct conn *c, uint64_t seq);

/* Sends all messages, whatever they wait for. */
void qos0_wait_end(struct conn *c);

/* A batch of the partition is committed. */
void qos0_waits_on_stored(struct partition *p);

/* The connection ends. */
void qos0_wait_drop(struct conn *c);

#endif
