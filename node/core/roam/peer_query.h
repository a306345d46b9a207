/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ROAM_PEER_QUERY_H
#define COVEY_CORE_ROAM_PEER_QUERY_H

/* A request about one client id to all other members, repeated after each change of a link until they have
 * answered. Inquiries and notices use it. The cluster thread carries it to the id's home shard at
 * each peer (node/mesh/will_queries.c). */

#include "node/core/roam/state.h"
#include "proto/rpc/messages.h"

struct session;
struct shard;

struct peer_query {
    struct list link; /* in `unsent` or `sent`, or in a list of its user before it starts */
    struct bytes client_id;
    uint64_t stamp; /* an answer repeats it */
    uint64_t open;  /* the peers that have not answered, a bit each */
    uint32_t hash;
};

/* A query or an answer, between a shard and the cluster thread: MAIL_QUERY or MAIL_CALL; free(). */
struct query_mail {
    uint64_t peers; /* its receivers, or its sender; a bit each */
    uint64_t stamp;
    enum rpc_will_what what;
    uint32_t last_gap; /* peers_link_changes() after the sender's link last dropped frames; 0: it has not */
    uint32_t id_n;
    uint8_t id[];
};
struct query_mail *query_mail_new(enum rpc_will_what what, struct bytes client_id, uint64_t stamp,
                                  uint64_t peers);

void peer_queries_init(struct peer_queries *all, enum rpc_will_what what);
/* Sends some of the queries again if links or members have changed. Calls `visit` for each of these, which
 * may delete it. */
void peer_queries_tick(struct shard *sh, struct peer_queries *all,
                       void (*visit)(struct shard *sh, struct peer_query *q));

/* The client id must have no query yet. It is borrowed until peer_query_del(). */
void peer_query_add(struct shard *sh, struct peer_queries *all, struct peer_query *q, struct bytes client_id);
void peer_query_del(struct peer_queries *all, struct peer_query *q);
struct peer_query *peer_query_find(const struct shard *sh, const struct peer_queries *all,
                                   struct bytes client_id);
/* Asks all members, also those that have answered before. */
void peer_query_start(struct shard *sh, struct peer_queries *all, struct peer_query *q);
/* Notes an answer, and returns its query. NULL: no query waits for it. */
struct peer_query *peer_query_on_answer(const struct shard *sh, const struct peer_queries *all,
                                        const struct query_mail *answer);

/* Returns the local session or the proxy of a client that is connected to this node, or NULL. */
struct session *connected_session_find(struct shard *sh, struct bytes client_id);
/* When that connection began, as hlc_ms() of a stamp. */
uint64_t connected_since_ms(const struct session *s);

#endif
