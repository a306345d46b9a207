/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_ASK_H
#define COVEY_ADMIN_ASK_H

/* A closure on a shard, waited for. Not on a worker's thread; while the io runs. */

#include "node/core/access/gate.h"
#include "node/core/session/bridge_queue.h"
#include "node/io/io.h"
#include "proto/mqtt/reason.h"

/* Runs fn(shard, arg) on the worker and returns when it has. */
void shard_ask(struct io *io, uint32_t worker, void (*fn)(struct shard *sh, void *arg), void *arg);
/* The same, and returns when what fn has changed is stored: RC_SUCCESS, or why it is not. */
enum reason shard_ask_stored(struct io *io, uint32_t worker, void (*fn)(struct shard *sh, void *arg),
                             void *arg);
/* Runs shard_ask() on each shard for which applies() is true, one after the other. */
void shards_ask_if(struct io *io, const struct node *node,
                   bool (*applies)(const struct node *n, uint32_t shard),
                   void (*fn)(struct shard *sh, void *arg), void *arg);
/* The worker to ask about a client's session: the one with its local session, or else that of its partition.
 */
uint32_t session_worker(struct io *io, const struct node *node, struct bytes client_id);
/* Runs bridge_queues_each() on each shard that has a bridge's session, and waits for it. */
void bridge_queues_ask(struct io *io, const struct node *node,
                       void (*fn)(void *ctx, const struct bridge_queue_info *info), void *ctx);
/* Runs gate_closed_set() on each shard, and waits for it. */
void gates_closed_set(struct io *io, enum gate_closer by, bool is_closed);
/* The most processor time that one shard_ask() has taken of a worker since the start. */
uint64_t shard_ask_us_max(void);

#endif
