/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_MESH_CLAIMS_H
#define COVEY_MESH_CLAIMS_H

/* CONNECTs of this node that wait until the cluster has said who holds their client id, and until that node
 * has released it.
 *
 * The arbiter of the id is the short way. When it is not linked, has not answered for ASK_ALL_MS, or cannot
 * speak for every member that lives, all members that are reached are told to release it. One that does not
 * answer is waited for until cluster.claim_timeout. */

#include "node/mesh/mesh_i.h"

/* Tells p to release a client id. */
static inline void release_tell(struct mesh *m, struct peer *p, const struct rpc_release *r)
{
    rpc_buf_reset(&m->scratch);
    rpc_release_put(&m->scratch, r);
    peer_send(m, p, RPC_RELEASE, rpc_buf_bytes(&m->scratch));
}

/* What the arbiter says. */
struct grant {
    uint64_t stamp; /* of the claim as it counts */
    bool has_holder;
    struct node_id holder; /* was told to release it */
    uint64_t holder_stamp; /* of its claim; 0: not known */
    uint32_t knows;        /* nodes that have told the arbiter all that they hold; 0: not all that live */
    bool is_away;          /* without a holder: there is one, which the arbiter does not reach */
    bool is_late;          /* it was not granted: another node has claimed the id since, with this stamp */
};
void claim_on_grant(struct mesh *m, struct peer *p, uint64_t token, const struct grant *g);
void claim_on_released(struct mesh *m, struct peer *p, const struct rpc_released *r);
/* Another node wants an id that a claim of ours waits for. A newer claim gets it when ours has ended; an
 * older one for which no CONNECT waits does not get it. False: there is no such claim. */
bool claim_defers(struct mesh *m, const struct rpc_release *r);

void claims_on_reset(struct mesh *m, const struct peer *p);
void claims_on_dead(struct mesh *m, const struct peer *p);
void claims_step(struct mesh *m);
void claims_drop(struct mesh *m);

/* ids.c: as the arbiter, for a claim of this node. */
struct grant ids_decide_here(struct mesh *m, const struct rpc_claim *c);

#endif
