/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_MESH_CLAIMS_H
#define COVEY_MESH_CLAIMS_H

/* CONNECTs of this node that wait until the cluster has said who has the session of their client id, and
 * until that one has handed it over.
 *
 * The arbiter of the id is the short way. When it is not linked, has not answered for ASK_ALL_MS, or cannot
 * speak for every member that lives, all members that are reached are told to hand over, and a CONNECT goes
 * on without a session only when each of them has said that it has none. One that does not answer is waited
 * for until cluster.claim_timeout. */

#include "node/mesh/mesh_i.h"

/* Tells p to hand a session over. */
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
    struct node_id holder; /* was told to hand over */
    uint64_t holder_stamp; /* of its claim; 0: not known */
    uint32_t knows;        /* nodes that have told the arbiter all that they hold; 0: not all that live */
    bool is_away;          /* without a holder: there is one, which the arbiter does not reach */
    bool is_late;          /* it was not granted: another node has claimed the id since, with this stamp */
};
void claim_on_grant(struct mesh *m, struct peer *p, uint64_t token, const struct grant *g);
/* p has no session for the claim. stamp not 0: it has one, whose claim is that new. has_left: it had one,
 * which is at another node. */
void claim_on_none(struct mesh *m, struct peer *p, uint64_t token, uint64_t stamp, bool has_left);
/* p had begun to hand over, and keeps it. stamp: as above. */
void claim_on_called_off(struct mesh *m, struct peer *p, uint64_t token, uint64_t stamp);
/* p has begun to hand over. */
void claim_on_moving(struct mesh *m, const struct peer *p, uint64_t token);
/* What p hands over may be one of two sessions of the client: the others are asked as well. */
void claim_on_split(struct mesh *m, const struct peer *p, uint64_t token);
/* p has the session, and hands it over when it can. */
void claim_on_promise(struct mesh *m, const struct peer *p, uint64_t token);
/* Does the claim with the token wait for this client's session? Nodes count their claims from the start on,
 * so what is said late may have the number of another one. */
bool claim_is_for(struct mesh *m, uint64_t token, struct bytes client_id);

/* Somebody else wants the session that a claim of ours waits for. When his claim is newer he gets it as soon
 * as it is here; when it is older, and no CONNECT waits for it, he does not. False: there is no such claim.
 */
bool claim_defers(struct mesh *m, const struct rpc_release *r);

void claims_on_reset(struct mesh *m, const struct peer *p);
void claims_on_dead(struct mesh *m, const struct peer *p);
void claims_step(struct mesh *m);
/* What holds after each step. */
void claims_check(const struct mesh *m);
void claims_drop(struct mesh *m);

/* moves.c: tells the claimant of r to wait (an empty QUEUE), or that there is nothing (NONE). */
void moves_answer(struct mesh *m, const struct rpc_release *r, struct bytes client_id,
                  enum rpc_parcel_kind kind);
/* ids.c: the node has something for a session that has left it: its holder is to get that. */
void ids_hold_address(struct mesh *m, const struct node_id *node, struct bytes client_id);
/* ids.c: as the arbiter, for a claim of this node. */
struct grant ids_decide_here(struct mesh *m, const struct rpc_claim *c);

#endif
