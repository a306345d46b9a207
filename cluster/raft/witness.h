/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_WITNESS_H
#define COVEY_CLUSTER_RAFT_WITNESS_H

/* Notices a disk that was put back from a backup. Such a node has forgotten votes and entries that it has
 * promised, and must not go on under its Raft id.
 *
 * A disk's generation rises with each commit. Every frame has the sender's generation, which covers all
 * promises in that frame. Each node keeps the highest one that it has heard of each disk, and stores it with
 * its next commit. A node that has started from a lower one is stale: its frames are ignored, and it is told
 * so.
 *
 * A node acts on no frame, and its generation stands still, until a peer has accepted its start. Else a
 * backup would catch up by starting often enough. A count of starts would not do either: it is the same in a
 * backup that was made since the last start. tests/model/restore.pml shows both.
 *
 * A snapshot with memory goes on in a start that was accepted. Peers ignore its frames, whose generation has
 * fallen, and each of their frames says what they have heard. So the node finds itself stale. Its own commits
 * may raise its generation meanwhile, but not its contact generation: the one that it had when it last took a
 * message from a peer. Both are compared.
 *
 * A stale node keeps its copies for recovery.h only if its logs have not changed since the snapshot. */

#include "cluster/raft/state.h"

/* Takes the head of a frame. False: the rest of the frame must be ignored. */
bool witness_on_frame(struct multiraft *m, struct peer *p, const RaftFrame *frame);
/* Adds the peer's record to the next commit if it has changed. That alone is no reason for a commit. */
void witness_store(struct multiraft *m, struct peer *p);

#endif
