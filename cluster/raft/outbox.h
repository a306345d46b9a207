/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_OUTBOX_H
#define COVEY_CLUSTER_RAFT_OUTBOX_H

/* Messages on their way to peers. They gather during a turn, and leave as one frame for each peer. A message
 * for a peer without a link is dropped: Raft repeats what matters. */

#include "cluster/raft/state.h"

/* Sends a message of the group to a Raft id. It names the group's id unless it names one already. */
void outbox_send(struct group *g, uint64_t to, RaftMessage *message);
/* Makes the group's messages wait until all that has been changed so far is on disk. */
void outbox_hold(struct group *g);
bool outbox_is_held(const struct group *g);
/* After a commit: passes on the messages that have waited for it. */
void outbox_release(struct group *g);
/* How many bytes of entries or rows may be added for the peer now. */
size_t outbox_room(const struct multiraft *m, const struct peer *p);
void outbox_flush(struct multiraft *m);
/* Sends the last frames before a suspended node falls silent. They have no messages, and promise nothing. */
void outbox_tell_suspension(struct multiraft *m);

#endif
