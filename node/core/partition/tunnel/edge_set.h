/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_EDGE_SET_H
#define COVEY_CORE_PARTITION_EDGE_SET_H

/* The edges (edge.h) that a shard has for one partition, which may be too many for one turn.
 *
 * - A new leader or a broken link makes their tunnels stale at once. A sweep then visits the edges in slices.
 *   An edge that is used before its visit drops its stale tunnel itself.
 * - Edges without a tunnel form a queue. Only a window of them have an unanswered MESSAGE_REOPEN, which
 *   bounds the leader's turns too. No edge times out while the queue moves.
 * - Urgent edges bypass the sweep and the queue. */

#include "node/core/partition/tunnel/state.h"
#include "node/core/shard_i.h"

static inline struct edge_set *edge_set_of(const struct edge *e)
{
    return &e->shard->partitions->edge_sets[e->partition];
}

/* Whether the edge has a tunnel that is not stale. */
static inline bool edge_has_tunnel(const struct edge *e)
{
    return e->end.id && e->leader_changes == edge_set_of(e)->leader_changes &&
           e->generation == e->shard->partitions->links[e->end.peer].generation;
}

/* A CONNECT has a short deadline. An end without a will must not lose to the client's next CONNECT. */
static inline bool edge_is_urgent(const struct edge *e)
{
    return e->state != EDGE_OPEN || e->has_disconnect || e->drops_will;
}

/* Puts the edge into edges_waiting if it is urgent, and else into the queue. */
void edge_wait(struct edge *e);
/* If the edge has become urgent, it leaves the queue and gets a tunnel at once. */
void edge_hurry(struct edge *e);
/* Frees the edge's place in the window, if it has one. */
void edge_window_leave(struct edge *e);
/* A leader has answered on the edge's tunnel, so the next edge of the queue may reopen. */
void edge_on_reopened(struct edge *e);

void edges_init(struct shard *sh);
/* All connections have ended. */
void edges_fini(struct shard *sh);
void edges_on_leader(struct shard *sh, uint32_t partition);
/* The leader is about to resign: its clients are not read until there is a new one, see handover.h. */
void edges_on_notice(struct shard *sh, uint32_t partition);
/* Calls handover_note() as soon as all edges of the partition have acted on one of these two events. */
void edges_note(struct shard *sh, uint32_t partition);
void edges_on_break(struct shard *sh);
/* Opens the tunnels that can be opened now. */
void edges_try(struct shard *sh);
/* One slice of the sweep. */
void edges_step(struct shard *sh, uint32_t partition);
void edges_tick(struct shard *sh);

#endif
