/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_FILL_H
#define COVEY_CLUSTER_RAFT_FILL_H

/* Filling: how a server gets a copy when the entries that it needs are cut from the leader's log.
 *
 * The leader reads its rows in short snapshots, a piece at a time, while the group goes on. Behind the rows
 * of a piece come the entries that were applied since the last one, so the receiver's rows are exact once it
 * has all rows and all entries up to one index. Only then libraft is given a snapshot, which is empty, and
 * the new copy replaces the old one.
 *
 * A leader fills one copy for each peer at a time. It sends a burst of up to eight pieces when the burst
 * before is on the receiver's disk, and waits as long as that one took, which leaves half of the time to
 * other commits. Bursts shrink when they take a tick longer than a single piece.
 *
 * A receiver deletes a fill that does not fit, and refuses the next ones for a growing pause. The pause ends
 * early when its store may hold more, or the leader's holds less. After a refusal the first piece is empty.
 */

#include "cluster/raft/state.h"

/* Begins a fill if one is wanted, and sends its next pieces if they are due. */
void fill_flush(struct multiraft *m, struct peer *p);
/* When fill_flush() is due; UINT64_MAX: there is no fill. */
uint64_t fill_deadline_ms(const struct peer *p);
void fill_on_result(struct multiraft *m, struct peer *p, const RaftPieceResult *result);

/* The receiver's side. The piece is valid. */
void fill_on_piece(struct group *g, uint64_t from, const RaftMessage *message);
/* Drops what a leader has begun to send and has not finished. */
void fill_tick(struct group *g);

#endif
