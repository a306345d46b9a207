/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARCEL_I_H
#define COVEY_CORE_PARCEL_I_H

/* One side of a move, for the files of this folder. A parcel is the holder's or the claimant's for good:
 *
 *   holder     LEAVING: copying -> cut -> taken -> ended --> deleted, with the session
 *                 |        ^                 |       |
 *                 v        |                 v       v
 *             kept here    +-------------- ADDRESS ------> deleted, when every member has turned
 *                        it has caught something
 *
 *   claimant   ARRIVING --- END, or the holder is silent ---> ARRIVED --> dropped, when no doubles can come
 *                  ^------------ a member turns late ------------+
 *
 * A session has a chain of them, the newest first. Only that one may be a holder's, and then all others have
 * arrived. parcels_check() has the rules. */

#include "node/core/roam/claim_tell.h"
#include "node/core/roam/forward.h"
#include "node/core/roam/handoff.h"
#include "node/core/roam/parcel.h"
#include "node/core/roam/seen.h"
#include "node/core/shard_i.h"
#include "node/core/wave.h"
#include "node/kit/uidmax.h"

enum parcel_state {
    PARCEL_LEAVING,
    PARCEL_ADDRESS,  /* it has left, see address.h */
    PARCEL_ARRIVING, /* until END */
    PARCEL_ARRIVED,  /* doubles may still come for a while */
};

/* While it is leaving these only go forward. */
enum leave_step {
    LEAVE_COPYING,
    LEAVE_CUT,   /* CUT was sent */
    LEAVE_TAKEN, /* the claimant has stored all that came before */
    LEAVE_ENDED, /* END was sent */
};

enum {
    PACKET_IDS = 65535,
    END_MS = 2000,         /* without a sign of the holder the claimant goes on without it */
    WANTED_MS = 1000,      /* behind CUT so long at most, when the client waits elsewhere already */
    LATE_MS = 5000,        /* doubles may still come so long after the session */
    PARCEL_GOT_MAX = 4096, /* uids of what a client has had that travel with its session */
};

/* The holder's. */
struct parcel_leaving {
    uint8_t step;
    bool is_end_due; /* END follows when nothing here waits to be stored */
    bool is_refused; /* the claimant does not take it now */
    uint64_t
        left_for;    /* the claim that the session itself has left for; an address leaves for others since */
    uint64_t cut_at; /* CUT was sent behind the messages below */
    uint64_t ended_at; /* and END */

    /* Who sends to the new home, so that nothing of theirs is on its way here any more. */
    bool is_self_turned; /* this node itself */
    uint64_t turned;     /* members, a bit each */
    uint64_t members;    /* all that there are, as far as the claimant has said who has turned */

    /* Of an address. */
    bool is_resting;      /* in the list of those for which there is nothing to do */
    uint64_t ask_ms;      /* the arbiter is asked (again) where the session is; 0: when members change */
    uint64_t nowhere_ms;  /* since when the arbiter says that nobody has it; 0: it does not */
    uint32_t ask_wait_ms; /* then not before so long after */
};

/* A message held aside. */
struct held_message {
    struct msg *msg;
    struct pending *pending;
    uint32_t *ids;
    uint32_t ids_n;
    uint8_t qos;
    bool retain;
    bool hold; /* as in struct publication */
    bool handoff;
    bool keeps_place;
    bool alone;
    uint8_t batch;  /* that was open when it came, see struct persist */
    uint8_t failed; /* appended: enum reason */
    uint64_t aside; /* number of the handoff that keeps it meanwhile; 0: it has none */
};

/* The claimant's. */
struct parcel_arriving {
    /* How far it is. */
    bool is_cut;        /* CUT has come */
    bool is_begun;      /* some of it was in flight there */
    bool is_used;       /* its client has connected here since */
    bool is_broken;     /* some of what the holder had sent is lost: it begins anew */
    bool is_stored;     /* it has arrived, and the holder was told so, or there is none to be told */
    bool is_open_again; /* it arrives once more, see parcel_turned() */
    uint64_t unturned;  /* members that may still send to the holder alone */

    /* What it is to a session that was here; BEGIN decides that. */
    bool is_merging;         /* there was one */
    bool is_latest;          /* its client was last where it comes from, and is not here */
    bool is_moot;            /* older than a clean start here: nothing of it is taken */
    bool is_older;           /* than one that has left here, and cannot be reached */
    uint64_t claimed;        /* the newest claim whose client has used what is here */
    uint64_t claimed_before; /* that was so when it began */
    uint64_t unseen_ms;      /* its client has not seen what came to the holder since; 0: not known */

    /* Numbers of the holder's queue. */
    uint64_t shift;      /* by how much they are higher here */
    uint64_t next;       /* when it began */
    uint64_t committed;  /* those below are in its store */
    uint64_t same_below; /* below this nothing else has a number here; 0: none has come so */
    uint64_t skip_below; /* these came with an earlier attempt */
    uint64_t back_below; /* it was ours, and those below have our numbers; 0: it was not */
    uint64_t back_at;    /* those below are settled */

    /* Numbers of the queue here. */
    uint64_t ours_end;          /* what was here when it began is below */
    uint64_t caught_below;      /* what is below may have come to the client elsewhere */
    uint64_t clash_at;          /* the first of ours with an id that the client has in use; 0: none has */
    uint64_t came_at, came_end; /* these have come with it */

    /* Uids. */
    struct uidset had;    /* what the session had at the holder: it may still come here directly */
    struct uidset came;   /* what the queue there had */
    struct uidset waits;  /* the client was there last: what was in the queue here when it began */
    struct uidset taken;  /* and what of it has come from there, and counts */
    struct uidmax newest; /* that the holder relayed */
    struct uidmax queued; /* and that has gone into the queue, before CUT */
    uint64_t uid_relayed; /* the last one relayed */

    /* What has come directly. */
    struct held_message *held;
    uint32_t held_n, held_cap;
    uint64_t open_at, open_end; /* of those in the queue: their batch is under way */
    uint32_t hold_ms;           /* see struct parcel_in */
    uint64_t last_ms;           /* until_ms is not put off beyond this */
};

struct parcel {
    struct list link;
    struct session *session;
    struct parcel *older; /* another one of the session that is not finished either */
    struct node_id peer;
    uint64_t number; /* at the holder */
    uint64_t token;
    uint64_t claim; /* that it leaves or comes for */
    uint8_t state;
    bool is_address; /* only what came after the session had left */
    uint64_t at;     /* the next message of the holder, to be sent or expected */
    uint64_t until_ms;
    struct parcel_order *deferred; /* it is wanted elsewhere already */
    struct uidset recent;          /* what is here, or was relayed: doubles are dropped */
    uint64_t uid_here;             /* the last one of them that came directly */
    struct parcel_leaving out;     /* that of the other side is zeros */
    struct parcel_arriving in;
};

/* A message as it travels: be64 seq, QoS | retain << 2 | slot state << 3, be64 uid, be16 n, n x be32, a
 * record. */
struct parcel_message {
    uint64_t seq;
    uint64_t uid;
    uint8_t qos;
    bool retain;
    uint8_t state;
    struct bytes ids; /* be32 each */
    struct msg *msg;  /* NULL: it is released or done */
};

/* What comes gets the numbers that it has at the holder; else it goes behind what is here. */
static inline bool parcel_is_same(const struct parcel *p)
{
    return p->state == PARCEL_ARRIVING && !p->in.is_merging;
}

/* The session has another home, which has all that was here before. */
static inline bool parcel_is_address(const struct parcel *p)
{
    return p && (p->state == PARCEL_ADDRESS || (p->state == PARCEL_LEAVING && p->is_address));
}

/* The message is with the newest copy of the session, which cannot be reached: an older one does not bring it
 * again. */
static inline bool parcel_is_elsewhere(const struct parcel *p, uint64_t uid)
{
    return p->in.is_older && parcel_has_handed(p->session->shard, p->session, uid);
}

/* ---- parcel.c, parcel_end.c: both sides ----------------------------------------------------------- */

struct parcel *parcel_new(struct session *s, const struct node_id *peer, uint64_t number, uint64_t token,
                          enum parcel_state state);
void parcel_state_set(struct parcel *p, enum parcel_state state);
/* It is looked at with every tick; or only when members change. */
void parcel_wake(struct parcel *p);
void parcel_rest(struct parcel *p);
/* The holder began to send the session once more: p goes on with what old has, and old is freed. */
void parcel_restart(struct parcel *p, struct parcel *old);
/* p goes on with what old has, whose holder may still have something for the session. */
void parcel_succeed(struct parcel *p, struct parcel *old);
/* Takes it off its session, and frees it. */
void parcel_remove(struct parcel *p);
/* Likewise, and neither the session nor the store says any longer that it leaves. */
void parcel_drop(struct parcel *p);
/* Likewise, of a session that does not leave after all. */
void parcel_keep(struct parcel *p);
/* That; or it has left, and an address is what is left of it. */
void parcel_settle_for(struct shard *sh, struct parcel *p);
/* The session goes where it is wanted already, if it is. */
void parcel_release_deferred(struct shard *sh, struct parcel *p);
/* NULL: there is none. */
struct parcel *parcel_find(struct shard *sh, struct bytes client_id, const struct node_id *peer,
                           uint64_t number, enum parcel_state state);
static inline struct parcel *parcel_of(struct shard *sh, const struct parcel_order *o,
                                       enum parcel_state state)
{
    return parcel_find(sh, parcel_order_id(o), &o->peer, o->number, state);
}
/* Nothing that follows of what the holder had begun to send counts: what has come of it is all. */
void parcel_break_off(struct shard *sh, struct bytes client_id, const struct node_id *peer, uint64_t number);
struct parcel_news *parcel_news_new(enum parcel_told what, const struct node_id *peer, uint64_t number,
                                    struct bytes client_id);
/* The cluster thread, which gets the news. */
void parcel_tell(struct shard *sh, void *news);
/* What would be READY is here, and the store does not take it: the disk may be full for long. */
void parcel_not_stored(struct shard *sh, const struct parcel_order *o);

/* ---- parcel_release.c, parcel_out.c: the holder --------------------------------------------------- */

/* Ends the connection of the session. NULL: that has ended with it. */
struct session *parcel_disconnect(struct shard *sh, struct session *s, struct bytes id);
void parcel_none_send(struct shard *sh, const struct parcel_order *o);
/* Nor here: it has left, and another node has it. */
void parcel_elsewhere_send(struct shard *sh, const struct parcel_order *o);
/* The session ends: who waits for it is told when that is stored. */
void parcel_out_ends(struct shard *sh, struct parcel *p);

/* Does the message wait to be stored here? It may still be refused, and its publisher send it again: it is
 * not sent on before. */
bool parcel_is_open(const struct sendq *q, uint64_t seq);
/* The session goes to o->peer, or, when it is an address, what it has caught. */
void parcel_leave(struct shard *sh, struct parcel *p, const struct parcel_order *o);
/* Here it ends, and what it still gets goes to the claimant first. */
void parcel_leave_for_good(struct shard *sh, struct parcel *p);
/* The session stays here, unless the claimant has all of it: that one is not to wait for the rest, and what
 * it has got does not count. */
void parcel_call_off(struct shard *sh, const struct parcel *p);
void parcel_send(struct shard *sh, const struct node_id *to, const struct rpc_parcel *m);
/* What comes from the holder is not taken. */
void parcel_refuse(struct shard *sh, const struct node_id *holder, const struct rpc_parcel *begin);
/* The claimant has said so: the session goes where it is wanted since. */
void parcel_refused(struct shard *sh, struct parcel *p);

/* ---- parcel_in.c, parcel_begin.c, parcel_messages.c: the claimant --------------------------------- */

void parcel_begin(struct shard *sh, const struct parcel_in *in, const struct rpc_parcel *m);
/* A QUEUE or a MORE of the holder. False: it cannot be right. */
bool parcel_messages_take(struct shard *sh, struct parcel *p, const struct rpc_parcel *in, uint64_t ahead_ms);
/* There is a sign of the holder: it is waited for anew. */
void parcel_put_off(struct shard *sh, struct parcel *p);
/* The peer sends here, and has sent to the old home before. */
void parcel_hear(struct shard *sh, const struct session *s, uint32_t peer);
/* Its end without END. The session may be over then. */
void parcel_arrived(struct shard *sh, struct parcel *p);
/* The holder has deleted it, as when it was on its way twice: neither CUT nor END comes any more. */
void parcel_is_all(struct shard *sh, struct parcel *p);
/* The session that was taken over ends: its holder may delete it, too. */
void parcel_in_ends(struct shard *sh, const struct parcel *p);
/* It has arrived and is stored, or cannot be for now: its holder keeps it until this node says that it is. */
bool parcel_may_go_on(const struct parcel *p);

/* ---- parcel_held.c: what reaches the claimant directly -------------------------------------------- */

/* What was held goes behind what is in the queue. Its publishers are yet to be answered, last of all: one
 * whose message was refused may lose its connection, and with that the session may end. */
struct held_messages {
    struct held_message *v;
    uint32_t n;
};
struct held_messages parcel_held_append(struct shard *sh, struct parcel *p);
void parcel_held_answer(struct shard *sh, struct held_messages all);
/* p takes the place of old, with what that holds, and what the ones between them have held since. */
void parcel_held_gather(struct parcel *p, struct parcel *old);
/* The session is here already: what is in its queue, and what its client has had, is not taken from the
 * holder as well. */
void parcel_doubles_add(struct parcel *p);
/* What is in the queue here counts only until it comes from there. */
void parcel_waits_add(struct parcel *p);
/* It is in the queue, or is not to be delivered: nothing else keeps it any more. */
void parcel_held_done(struct shard *sh, const struct session *s, struct held_message *h);
/* The holder relays the message, which goes into the queue: it may be held aside as well, and so may be what
 * is to come before it. */
void parcel_held_relayed(struct shard *sh, struct parcel *p, const struct parcel_message *m);
/* It cannot be stored: publishers of this node hear so. Other nodes wait no longer than they want. */
void parcel_held_refuse(struct shard *sh, struct parcel *p);

#endif
