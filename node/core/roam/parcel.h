/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARCEL_H
#define COVEY_CORE_PARCEL_H

/* A session that moves to another node, the shards' side. Its old node is the holder, the new one the
 * claimant.
 *
 *   holder                                          claimant
 *   parcel_release(): the old connection ends; PARTED: the other nodes have its will
 *   NONE: nothing to move        ------------->     the CONNECT goes on
 *   BEGIN, QUEUE.., CUT          ------------->     a session is made, stored; then the CONNECT goes on
 *   MORE..: what still reaches it                   what reaches it here is held aside
 *                                <-- FINISH ---     it is stored, and every node knows the routes by now
 *   END, when every node has sent what it had --->  what was held goes behind; doubles by uid are dropped
 *                                <-- STORED ---     all of it is in the store
 *   deletes the session, GONE    ------------->     forgets that it was imported
 *
 * So the order of each publisher's messages stays, nothing is lost or doubled, and what publishers are told
 * stays true all the time: the holder stores what reaches it until the claimant has stored it. When the
 * claimant dies before FINISH the session is as it was; when the holder dies the claimant goes on with what
 * it has. When both have a session of the id, as after a partition, the claimant's takes in the other one.
 *
 * The claimant notes which session it imports, and up to which message, in the batch that stores the messages
 * (import.h), until the holder has deleted it. So of one that is handed over again,
 * after a crash, it takes only what it does not have; and when it hands the session back to a holder that
 * still has it, the holder knows which of its messages are done.
 *
 * A session that is leaving keeps no time: its will and its end are the claimant's matter. */

#include "node/core/deliver.h"
#include "node/core/roam/got.h"
#include "node/core/roam/state.h"
#include "node/kit/skew.h"
#include "node/kit/uidset.h"
#include "proto/rpc/messages.h"

struct parcel;

/* MAIL_PARCEL, to be freed by the cluster thread with parcel_piece_free(): the body of a PARCEL frame. */
struct parcel_piece {
    struct node_id to;
    struct rpc_buf body;
};
void parcel_piece_free(struct parcel_piece *p);

/* MAIL_CALLs; arg is freed. */
struct parcel_order {
    struct node_id peer; /* the claimant, or who sent */
    uint64_t number;     /* of the session at the holder */
    uint64_t token;
    uint64_t stamp;
    bool clean_start;
    bool is_address;     /* see address.h */
    bool claims_again;   /* parcel_release(): the claimant can be told that its claim is too old */
    bool is_parted;      /* its connection has ended, and the other nodes have what that set off */
    bool is_settled;     /* what the session has received is stored, or was refused */
    bool is_self_turned; /* parcel_end(), parcel_turned(): see struct parcel */
    uint64_t turned;
    uint64_t members;
    uint32_t client_id_n;
    uint8_t client_id[];
};
struct parcel_order *parcel_order_new(struct bytes client_id);
static inline struct bytes parcel_order_id(const struct parcel_order *o)
{
    return bytes_of(o->client_id, o->client_id_n);
}

/* ---- the holder ----------------------------------------------------------------------------------- */

/* peer, token, clean_start: hand the session over. */
void parcel_release(struct shard *sh, void *order);
/* number: the claimant has stored what came before CUT, and its client has gone on there. */
void parcel_taken(struct shard *sh, void *order);
/* number, turned: nothing more of these members will reach it alone. */
void parcel_end(struct shard *sh, void *order);
/* number: the claimant has it on disk. */
void parcel_stored(struct shard *sh, void *order);
/* The arbiter knows that no member has the session. */
void parcel_is_nowhere(struct shard *sh, void *order);
/* A client has come to the session, and the cluster has not brought another one in time. True: that of the
 * client is elsewhere all the same, and it is to be told of a new one. */
bool parcel_is_outdated(struct session *s);
/* Its client goes on with it from here, whatever comes of older ones. */
void parcel_client_is_here(struct session *s);
/* The newest claim whose client has used what is here of the session; NULL is fine. */
uint64_t parcel_last_used(const struct session *s);
/* It was to be told of a new session, and is refused after all. last_used: as before it came. */
void parcel_client_was_refused(struct session *s, uint64_t last_used);
/* What leaving sessions have got in this turn. */
void parcels_flush(struct shard *sh);

/* ---- the claimant --------------------------------------------------------------------------------- */

/* A PARCEL frame's body, by MAIL_CALL parcel_take(). */
struct parcel_in {
    struct node_id from;
    uint64_t stamp; /* of the claim; 0: not known */
    struct skew skew;
    uint32_t hold_ms; /* behind CUT nothing is held aside for longer: other nodes would give it up */
    uint32_t n;
    uint8_t body[];
};
void parcel_take(struct shard *sh, void *in);
/* peer, number: the holder has deleted it. */
void parcel_gone(struct shard *sh, void *order);
/* On any shard of the holder: has the session with this number gone? Then the others hear it. */
void parcel_whether(struct shard *sh, void *order);
/* peer, number, turned, members: who knows the routes. */
void parcel_turned(struct shard *sh, void *order);
/* A message of QoS 1 or 2 for a session with a parcel: held aside while it is arriving, dropped as a double,
 * or refused because too much is held; false: nothing of it, to be delivered. */
bool parcel_hold(struct shard *sh, struct publication *p, struct session *s, const struct publish_how *how);
/* The batch under way has ended: what is held aside and is refused with it goes. */
void parcels_on_stored(struct shard *sh, bool stored);
/* The session has had a QoS 2 message, see got.h. */
void parcel_got(struct shard *sh, const struct session *s, uint64_t uid);
/* The same, as another node says, which may have said so before: what is noted anew takes the place of what
 * the session had earlier. */
void parcel_got_there(struct shard *sh, const struct session *s, uint64_t uid);
/* Or one of QoS 1, which may come again after the node's end. */
void parcel_got_lately(struct shard *sh, const struct session *s, uint64_t uid);
bool parcel_has_got(const struct shard *sh, const struct session *s, uint64_t uid);
/* Another node has the message in its care, whatever became of it here. */
void parcel_handed(struct shard *sh, const struct session *s, uint64_t uid);
bool parcel_has_handed(const struct shard *sh, const struct session *s, uint64_t uid);
/* The message is here already: its publisher, who may be nobody, hears of it when it is stored. */
void parcel_answer_when_stored(struct shard *sh, struct pending *w);

/* What the claimant's shard tells the cluster thread (MAIL_PARCEL_TOLD). */
enum parcel_told {
    PARCEL_READY,   /* it is here and stored: the CONNECT with the token may go on, FINISH is due */
    PARCEL_STORED,  /* all of it, after END */
    PARCEL_GONE,    /* the holder has deleted it */
    PARCEL_PARTED,  /* its connection has ended: parcel_release() once more when the other nodes have all that
                       was sent to them before */
    PARCEL_WHETHER, /* is the holder's still there? It may have said that it has gone when nobody listened */
    PARCEL_OVER,    /* it has ended here, and may still be at its holder */
    PARCEL_KEPT,    /* it is not stored here, or has ended on its way: the CONNECT may go on as well */
};
struct parcel_news {
    enum parcel_told what;
    struct parcel_order order; /* peer: whom it concerns */
};

/* ---- both ----------------------------------------------------------------------------------------- */

/* The peer (a struct node_id, freed) is dead or began anew: what went there stays, what came from there is
 * all. */
void parcel_peer_gone(struct shard *sh, void *node_id);
void parcels_tick(struct shard *sh);
/* What holds between two calls of the above. */
void parcels_check(const struct shard *sh);
void parcel_free(struct parcel *p); /* with its session; NULL is fine */
/* The session ends: nobody is left to keep anything for, and whoever has it still, or wants it, hears of it.
 */
void parcel_session_ends(struct shard *sh, struct session *s);
MUST_USE enum err parcels_load(struct node *n);

void parcels_init(struct parcels *p, uint32_t shard, uint32_t shards);
void parcels_fini(struct parcels *p);

#endif
