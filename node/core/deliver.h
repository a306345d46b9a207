/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_DELIVER_H
#define COVEY_CORE_DELIVER_H

/* From a published message to the sessions it reaches: matching, overlapping filters, QoS, encoding. A
 * message is encoded once per form (protocol version, with or without packet id) and the bytes are shared by
 * all its receivers; the packet as it came is such a form already. A counted copy is made only when something
 * has to keep the message. */

#include "node/core/publication.h"
#include "node/core/session/pending.h"
#include "node/core/session/session.h"

struct node;
struct shard;
struct match;
struct partition;
struct pick;
struct publish_how;
struct sublist;

/* Delivers to every subscriber that `match` names, except the plain ones in partitions: here at once,
 * elsewhere by mail. Ends with deliver_finish(). */
void deliver_match(struct shard *sh, struct publication *p, const struct match *match);
/* Tells the features that the message is routed, and notes when nobody has got it. */
void deliver_finish(struct shard *sh, struct publication *p, const struct match *match);
/* To one session, as if a subscription with this QoS had matched. */
void deliver_to(struct shard *sh, struct publication *p, struct session *s, unsigned qos);
/* Delivers p to one session, with all options given. Features are asked, see told_reach. */
void deliver_kept(struct shard *sh, struct publication *p, struct session *s, const struct publish_how *how);
/* Only to the plain subscribers of this shard; to very many of them by and by (wave.h). */
void deliver_local(struct shard *sh, struct publication *p, const struct match *match);
/* To all plain subscribers in the lists of the match, at once. */
void deliver_plain(struct shard *sh, struct publication *p, const struct match *match);
/* To the plain subscribers among the local sessions of all shards of this node. */
void deliver_on_node(struct shard *sh, struct publication *p, const struct match *match);
/* To one session, one copy for all its plain subscriptions that match. Answers how many it has. */
uint32_t deliver_merged(struct shard *sh, struct publication *p, const struct session *s);
/* To one subscription, as one that a shared route picked, or for a retained message. */
void deliver_sub(struct shard *sh, struct publication *p, struct subscription *sub, bool retain);

static inline size_t deliver_queued_size(const struct publication *p)
{
    return sizeof(struct msg) + p->m.topic.n + p->m.props.n + p->m.payload.n;
}

/* Whether p would take the queue past one of these limits; 0: no limit. */
static inline bool deliver_exceeds(const struct sendq *q, const struct publication *p, uint32_t len_max,
                                   uint64_t bytes_max)
{
    return (len_max && q->queued >= len_max) ||
           (bytes_max && q->queued_bytes + deliver_queued_size(p) > bytes_max);
}

/* Whether the session's queue, which exists, has no room for p; and what is counted and logged then. */
bool deliver_queue_is_full(const struct session *s, const struct publication *p);
void deliver_refuse_full(struct publication *p, struct session *s);
/* Whether that queue would take no message with QoS 1 if it had this length and size. */
bool deliver_queue_is_full_at(const struct session *s, uint64_t len, uint64_t bytes);
/* Whether the memory is too short for that queue to grow to this size by a message with this QoS. */
bool deliver_lacks_memory(const struct session *s, uint64_t bytes, unsigned qos);
/* Judges p, with this QoS, for the queue of a bridge or a long one (queue/long_queue.h). True: the queue is
 * full, and the drop is counted. */
bool deliver_limits_refuse(struct publication *p, struct session *s, unsigned qos);
/* True: a feature refuses so many more bytes in the session's queue. The refusal is counted and told. */
bool deliver_features_refuse(struct publication *p, struct session *s, size_t bytes);

/* Drops the expired messages that wait in the session's queue, as far as the shard's share of work for this
 * tick allows. Costs nothing while no message has expired. */
void queue_expire(struct session *s);
/* As queue_expire(), for a full queue: it takes one step even when that share is used up. Returns false if no
 * message can have gone. */
bool queue_make_room(struct session *s);

/* Sends what the session may send now: window, client's limits and room in the out buffer permitting. */
void session_pump(struct session *s);

/* The members of a shared route: picks one and delivers. */
void share_deliver(struct shard *sh, struct publication *p, struct route *r);
/* A message for a shared subscription has reached a partition, or with NULL the local sessions. */
void share_arrive(struct shard *sh, struct partition *at, struct publication *p, const struct match *match,
                  const struct pick *pick);
/* A publisher's key under the strategy hash_clientid. It is the same on all nodes. */
uint64_t share_client_hash(const struct session *publisher);
/* How many members have a connection, on the nodes that this one reaches. */
uint32_t share_online(const struct shard *sh, const struct route *r);
/* A member of a shared route on this node, those with a connection first: its shard and number there. False:
 * there is none. Any thread. */
bool share_pick_here(const struct node *n, const struct route *r, uint64_t random, uint32_t *shard,
                     uint32_t *pick);
/* To member `pick` of the shared route on this shard. */
void share_deliver_here(struct shard *sh, struct publication *p, uint32_t route_id, uint32_t pick);
/* The same among the local sessions of all shards of this node. */
void share_deliver_on_node(struct shard *sh, struct publication *p, struct route *r, uint32_t pick);
/* The shared route of this filter and group in a match (may be NULL), or NULL. */
struct route *share_route_of(const struct match *match, struct bytes filter, struct bytes group);

#endif
