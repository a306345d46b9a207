/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_CLAIM_H
#define COVEY_CORE_CLAIM_H

/* One connection per client id in the cluster, the shards' side. A CONNECT is parked until the cluster
 * thread has claimed its id: then the node that held it before has released it (release.h). The cluster
 * thread bounds the wait.
 *
 * Without other nodes nothing waits; but a node that has just started waits for those that it remembers,
 * which may be starting as well. A CONNECT for the id of a local session goes on at once: this node is the
 * holder already, and only tells the arbiter so. Unless a link has ended or begun since the client last came,
 * or this node has stood still: the client may have been elsewhere. */

#include "proto/base/bytes.h"
#include "proto/base/list.h"

struct claims;
struct conn;
struct connect;
struct session;
struct shard;

/* MAIL_CLAIM: owned by the cluster thread once mailed; free(). */
struct claim_order {
    uint64_t token;
    uint32_t shard;
    uint32_t waited_ms; /* since the CONNECT arrived */
    bool is_given_up;   /* of an earlier order: its connection has ended */
    bool clean_start;
    uint16_t client_id_n;
    uint32_t owner_n;
    uint8_t client_id[]; /* then who connects, as of owner_put() */
};

/* The cluster thread's answer, by MAIL_CALL claim_on_answer(); arg is freed here. */
struct claim_answer {
    uint64_t token;
    uint64_t stamp;
    bool is_outdated;   /* its client has connected to another node since */
    bool is_denied;     /* the id's session, on another node, belongs to somebody else */
    bool is_superseded; /* with is_denied: the reason is that session's later CONNECT, see login_order.h */
    bool was_same_user; /* another node has closed a connection of this user for it */
};
void claim_on_answer(struct shard *sh, void *answer);

/* Does this CONNECT have to wait? */
bool claim_is_needed(const struct shard *sh, struct bytes client_id);
/* Parks the CONNECT (parked.h) and asks. False: it is refused. */
bool claim_begin(struct conn *c, const struct connect *k, const uint8_t *body, uint32_t n);
void claims_init(struct claims *c);
void claims_fini(struct claims *c);

/* Goes through the sessions of a shard piece by piece, for announcing them to their arbiters: calls fn for
 * the next `max` or so with their stamps. Their wills are told as well. One that is made meanwhile announces
 * itself; when the table grows the walk begins anew, so that none is passed over. w begins as zeros;
 * w->is_over tells when it is done. */
struct claim_walk {
    uint32_t at;
    uint32_t mask;
    bool is_over;
};
void claim_each(struct shard *sh, struct claim_walk *w, uint32_t max,
                void (*fn)(void *ctx, const struct session *s), void *ctx);

#endif
