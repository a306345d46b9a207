/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_DEBTS_H
#define COVEY_CORE_DEBTS_H

/* Messages of QoS 1 and 2 that this node owes to other members of the cluster. Who published them was told
 * success when they were stored here.
 *
 * While a member answers, only QoS 2 from persistent sessions goes this way: the received id is stored
 * together with the message, so that neither a crash here nor one there loses or doubles it. While it does
 * not, or cannot store, all that is for it does; and when it is back, what is new goes behind what is owed:
 *
 *     away     what is for the member is stored
 *     paying   what is stored is sent, the oldest first, a window at a time; what is new is stored
 *     turning  the last of it is on its way to the disk: what is new waits in memory, for that commit
 *     (none)   what is new is sent at once
 *
 * So what a shard sends to a member stays in the order in which it was published. Nothing ends a debt but the
 * member's answer, the expiry of the message, and that the member is forgotten.
 *
 * What is sent has the flag `once`, see seen.h. When it is answered and deleted here, the member is told that
 * it is settled.
 *
 * Table HANDOFF: key: a byte 0x80 | number of the member (roster.h), a byte for the shard, 6 bytes that grow
 * with the message's uid; value: be32 HANDOFF_TO_PEER, node id, be64 uid, a message record; for a shared
 * subscription also group and filter, each behind its be16 length. What debts_note() puts there has a byte
 * for a shard that is not there, so that it is read after a start only. Older versions of the program write
 * and read the same with plain numbers as keys; what they have left is given a new key at the start. */

#include "node/core/roam/state.h"
#include "proto/base/bytes.h"
#include "proto/mqtt/reason.h"

struct fchunk;
struct mesh;
struct msg;
struct node;
struct publication;
struct shard;

enum { HANDOFF_SERVED = 0xfffffffd, HANDOFF_TO_SESSION = 0xfffffffe, HANDOFF_TO_PEER = 0xffffffff };

/* One of the next batch. */
struct debt_fresh {
    struct msg *msg; /* owned */
    uint64_t number; /* its key */
    uint32_t bytes;
    bool is_held; /* QoS 2 from a persistent session */
    bool is_kept; /* nobody would hear of a failure: it is tried again */
    bool is_shared;
};

/* One that is over: its end is stored, and then told (MAIL_SETTLED, freed by the cluster thread). */
struct settled {
    struct node_id to;
    uint64_t uid; /* 0: there is nothing to tell */
    uint64_t number;
};

void debts_init(struct debts *d);
void debts_fini(struct debts *d);

/* ---- what is owed --------------------------------------------------------------------------------- */

/* Stores p for each of the peers in the next batch; its publisher waits for that, unless p->hold: then it
 * waits for the same batch already. Where the limit is reached, p is refused as by a full queue. */
void debts_take(struct shard *sh, struct publication *p, uint64_t peers);
/* The member stores which of these it has had, so that after a refusal they come in order, and to nobody
 * twice. A message of QoS 1 for a shared subscription may go to another member of it instead. */
static inline bool debt_comes_once(unsigned qos, struct bytes group)
{
    return qos == 2 || group.n == 0;
}
/* For one member of the shared route at the peer. */
void debts_take_shared(struct shard *sh, struct publication *p, struct bytes filter, struct bytes group,
                       uint32_t peer);
/* p is on its way to the peer without being owed, and nobody would send it again: a will. Until the pending
 * is released it is on disk as well, and after a crash it is owed. */
struct pending *debts_note(struct shard *sh, struct publication *p, uint32_t peer);
/* Is the peer away? Then nothing but a debt can be for it. */
static inline bool debts_is_away(const struct debts *d, uint32_t peer)
{
    return !(d->here >> peer & 1);
}
void debts_seal(struct shard *sh);
void debts_on_stored(struct shard *sh, bool stored);
/* New messages for a peer whose bit is in `turning`. */
void debts_hold_back(struct shard *sh, struct fchunk *c);

/* ---- paying --------------------------------------------------------------------------------------- */

/* Sends what may be sent, at the end of a turn in which something is due. */
void debts_pay(struct shard *sh);
void debts_tick(struct shard *sh);
/* What the peer says to the one with this number. */
void debts_on_answer(struct shard *sh, uint64_t number, enum reason code);
/* Calls fn(shard, arg) when each of these peers that is reached has been sent all that it is owed; drop(arg)
 * instead when the node ends. */
void debts_wait(struct shard *sh, uint64_t peers, void (*fn)(struct shard *sh, void *arg),
                void (*drop)(void *arg), void *arg);

/* Is something on its way to the disk for a peer, or to a peer that is reached? */
bool debts_are_open(const struct shard *sh);

/* Peers, a bit each, whose answers to debts are not stored yet: after a crash these would be sent again. */
uint64_t debts_ending(const struct shard *sh);

/* ---- who answers ---------------------------------------------------------------------------------- */

/* From the cluster thread, by MAIL_CALL. debts_away(): nothing is taken for the peer any more; done(mesh,
 * order) is called on the cluster thread behind all that the shard has sent it, and gets the order back.
 * debts_here(): the peer is reached, and done() was called before. debts_forget(): it will never come back.
 * The last two free the order. */
struct debts_order {
    uint32_t peer;
    uint32_t shard;
    void (*done)(struct mesh *m, void *order);
};
void debts_away(struct shard *sh, void *order);
void debts_here(struct shard *sh, void *order);
void debts_forget(struct shard *sh, void *order);

/* ---- at start ------------------------------------------------------------------------------------- */

/* A record of HANDOFF that is for a peer. False: it is damaged. */
bool debts_load(struct node *n, struct bytes key, struct bytes value);

#endif
