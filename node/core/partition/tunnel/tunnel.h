/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_TUNNEL_H
#define COVEY_CORE_PARTITION_TUNNEL_H

/* The leader's end of tunnels. A tunnel's connection is served like any other, but has no socket: its packets
 * come from the edge (edge.h), and what it writes goes there.
 *
 * The CONNACK waits for the commit that stores the connection's id, and the end of the connection waits for
 * its commit too. When a tunnel breaks, the connection goes on: its session waits for the edge to open
 * another one. */

#include "node/core/partition/message.h"
#include "node/core/partition/tunnel/state.h"

/* MESSAGE_OPEN, MESSAGE_DISCARD and MESSAGE_REOPEN. */
void tunnel_on_open(struct shard *sh, const struct shard_message *m);
/* All other messages from an edge. */
void tunnel_on_message(struct shard *sh, const struct shard_message *m);

/* Does for a dirty connection what the I/O layer does for one with a socket. */
void tunnel_on_dirty(struct tunnel *t);

/* Goes on with the packets that wait. */
void tunnels_resume(struct partition *p);
/* The same if messages wait for room in the partition, and it has room again. */
void tunnels_on_room(struct partition *p);

void tunnels_init(struct partition *p);
/* The tunnels over this link are broken, because its generation has changed or the partition closes. */
void tunnels_on_break(struct partition *p, uint32_t peer);
/* Drops broken tunnels until *work is used up, and then asks for another slice. Their connections do not end,
 * and nobody is told. True: none is left. */
bool tunnels_drop_broken(struct partition *p, int32_t *work);

/* Whether the partition has read and answered all packets of its clients. A slow reader is not waited for. */
bool tunnels_are_drained(const struct partition *p);

/* For tunnel_open.c. */
void tunnel_drop(struct tunnel *t);
/* Sends MESSAGE_CLOSE after the next commit, and then frees the tunnel. */
void tunnel_finish(struct tunnel *t);
/* Frees the tunnel after the next commit, and sends MESSAGE_DISCARDED once the old will is delivered. */
void tunnel_finish_discard(struct tunnel *t, struct bytes client_id);

#endif
