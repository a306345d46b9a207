/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARCEL_I_H
#define COVEY_CORE_PARCEL_I_H

/* Between the two sides of a move, for the files of this folder. */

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
    PARCEL_ADDRESS,  /* it has left, see parcel_back.c */
    PARCEL_ARRIVING, /* until END */
    PARCEL_ARRIVED,  /* doubles may still come for a while */
};

enum {
    PACKET_IDS = 65535,
    END_MS = 2000,         /* without a sign of the holder the claimant goes on without it */
    WANTED_MS = 1000,      /* behind CUT so long at most, when the client waits elsewhere already */
    LATE_MS = 5000,        /* doubles may still come so long after the session */
    PARCEL_GOT_MAX = 4096, /* uids of what a client has had that travel with its session */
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
    bool alone;
    uint8_t failed; /* appended: enum reason */
    uint64_t aside; /* number of the handoff that keeps it meanwhile; 0: it has none */
};

struct parcel {
    struct list link;
    struct session *session;
    struct parcel *older; /* another one of the session that is not finished either */
    struct node_id peer;
    uint64_t number; /* at the holder */
    uint64_t token;
    uint8_t state;
    bool is_cut;         /* CUT was sent, or has come */
    bool is_merging;     /* into a session that was here already */
    bool is_latest;      /* arriving: its client was last where it comes from, and is not here */
    bool is_moot;        /* older than a clean start here: nothing of it is taken */
    bool is_older;       /* arriving: than one that has left here, and cannot be reached */
    bool is_taken;       /* leaving: the claimant has stored all that was sent before CUT */
    bool is_end_due;     /* leaving: END follows when nothing here waits to be stored */
    bool is_ended;       /* END was sent */
    bool is_open_again;  /* arriving: once more, see parcel_turned() */
    bool is_begun;       /* arriving: some of it was in flight there */
    bool is_refused;     /* leaving: the claimant does not take it now */
    bool is_broken;      /* some of what the holder had sent is lost: it begins anew */
    bool is_stored;      /* arrived: the holder was told so, or there is none to be told */
    bool is_address;     /* leaving: only what came after the session had left */
    bool is_self_turned; /* leaving: nothing of this node itself is on its way here any more */
    bool is_used;        /* arriving: its client has connected here since */
    uint64_t claim;      /* that it leaves or comes for */
    uint64_t left_for;   /* leaving: likewise the session itself; an address has left for others since */
    uint64_t came_at, came_end; /* arriving: what is in the queue here from there on has come with it */
    uint64_t turned;            /* leaving: nor of these members, a bit each; they reach the new home */
    uint64_t members;  /* leaving: all that there are, as far as the claimant has said who has turned */
    uint64_t unturned; /* arriving: members that may still send to the holder alone */
    uint64_t cut_at;   /* leaving: CUT was sent behind the messages below */
    uint64_t ended_at; /* leaving: END was sent behind the messages below */
    bool is_resting;   /* address: in the list of those for which there is nothing to do */
    uint64_t ask_ms; /* address: the arbiter is asked (again) where the session is; 0: when members change */
    uint32_t ask_wait_ms;  /* then not before so long after */
    uint64_t claimed;      /* arriving: the newest claim whose client has used what is here */
    uint64_t unseen_ms;    /* merging: its client has not seen what came to the holder since; 0: not known */
    uint64_t shift;        /* arriving: by how much numbers are higher here than at the holder */
    uint64_t at;           /* the next message of the holder, to be sent or expected */
    uint64_t skip_below;   /* arriving: these came with an earlier attempt */
    uint64_t back_below;   /* arriving: it was ours, and messages below have our numbers; 0: it was not */
    uint64_t caught_below; /* arriving: what is in the queue below may have come to the client elsewhere */
    uint64_t back_at;      /* what is below is settled */
    uint64_t ours_end;     /* arriving: what was here when it began has numbers below */
    uint64_t clash_at;     /* the first of these with an id that the client has in use; 0: there is none */
    uint64_t until_ms;
    uint64_t last_ms;              /* arriving: until_ms is not put off beyond this */
    uint32_t hold_ms;              /* see struct parcel_in */
    struct parcel_order *deferred; /* it is wanted elsewhere already */
    struct held_message *held;
    uint32_t held_n, held_cap;
    struct uidset recent; /* what is here, or was relayed: doubles are dropped */
    struct uidset had;    /* arriving: what the session had at the holder: it may still come here directly */
    struct uidset came;   /* arriving: what the queue there had */
    struct uidset
        waits; /* merging, and the client was there last: what was in the queue here when it began */
    struct uidset taken;  /* and what of it has come from there, and counts */
    uint64_t uid_here;    /* the last one of them that came here */
    uint64_t uid_relayed; /* and by the holder */
    struct uidmax newest; /* arriving: that the holder relayed */
};

/* What comes gets the numbers that it has at the holder; else it goes behind what is here. */
static inline bool parcel_is_same(const struct parcel *p)
{
    return p->state == PARCEL_ARRIVING && !p->is_merging;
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
    return p->is_older && parcel_has_handed(p->session->shard, p->session, uid);
}

struct parcel *parcel_new(struct session *s, const struct node_id *peer, uint64_t number, uint64_t token,
                          enum parcel_state state);
/* The holder began to send the session once more: p goes on with what old has, and old is freed. */
void parcel_restart(struct parcel *p, struct parcel *old);
/* p goes on with what old has, whose holder may still have something for the session. */
void parcel_succeed(struct parcel *p, struct parcel *old);
/* From now on what comes directly is held aside until END, or until the holder has been silent for too long.
 */
void parcel_await_end(struct shard *sh, struct parcel *p);
/* The holder has sent more. */
void parcel_put_off(struct shard *sh, struct parcel *p);
/* The peer sends here, and has sent to the old home before. */
void parcel_hear(struct shard *sh, const struct session *s, uint32_t peer);
/* The session does not leave after all, or has left: an address is what is left of it then. */
void parcel_settle_for(struct shard *sh, struct parcel *p);
/* Takes it off its session. */
void parcel_drop(struct parcel *p);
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

/* ---- parcel_import.c ------------------------------------------------------------------------------ */

/* Now and then: of those that have been noted for long the holder is asked whether it still has them. */
void imports_tick(struct shard *sh);

/* ---- parcel_begin.c ------------------------------------------------------------------------------- */

void parcel_begin(struct shard *sh, const struct parcel_in *in, const struct rpc_parcel *m);

/* ---- parcel_in.c ---------------------------------------------------------------------------------- */

/* The session that was taken over ends: its holder may delete it, too. */
void parcel_in_ends(struct shard *sh, const struct parcel *p);
/* The holder has deleted it, as when it was on its way twice: neither CUT nor END comes any more. */
void parcel_is_all(struct shard *sh, struct parcel *p);

/* ---- parcel_out.c, parcel_release.c --------------------------------------------------------------- */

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
/* Ends the connection of the session. NULL: that has ended with it. */
struct session *parcel_disconnect(struct shard *sh, struct session *s, struct bytes id);
void parcel_none_send(struct shard *sh, const struct parcel_order *o);
/* Nor here: it has left, and another node has it. */
void parcel_elsewhere_send(struct shard *sh, const struct parcel_order *o);

/* ---- parcel_back.c ----------------------------------------------------------------------------- */

/* Has every member turned to the new home, and does that have all that came here? */
bool address_is_done(const struct parcel *p);
/* The claimant has stored all below `end`. */
void address_rest(struct shard *sh, struct parcel *p, uint64_t end);
void address_release(struct shard *sh, struct session *s, struct parcel_order *o);
/* A message of QoS 1 or 2 for a session that leaves or has left. True: its new home gets it directly. */
bool address_passes(struct shard *sh, struct parcel *pc, const struct publication *p);
/* Did the message come from one of the members, or from where nobody can say? */
bool parcel_is_from(const struct shard *sh, const struct publication *p, uint64_t members);
/* Now and then, for all that rest. */
void addresses_tick(struct shard *sh);
/* Tells the arbiter when there is something to be sent on. */
void address_step(struct shard *sh, struct parcel *p);
/* This node begins with a session that is one. */
void address_load(struct session *s);
/* The node may have forgotten who has not turned yet: those whose last home it was ask anew. */
void address_ask_all(struct shard *sh, const struct node_id *home);
/* Its client is here, with a new session. */
void address_begin_anew(struct session *s);
/* It has gone on with another copy of the session. What it may have received here with QoS 2 does not come
 * again, but it still waits for the PUBREL: until then it would take another message with that id for the
 * same. */
void address_release_ids(struct session *s);
/* All that the client has had elsewhere is known: of what is here below p->caught_below that is done. */
void address_drop_doubles(struct parcel *p);
/* Of QoS 2 messages that the client has sent where it was last, and not released: be16 each. */
void parcel_ids_take(struct session *s, struct bytes ids);
/* What waits here gets no packet id that the client has in use for what has come. */
void address_go_behind(struct parcel *p);
/* Nobody sends here any more. */
void address_end(struct shard *sh, struct parcel *p);

/* ---- parcel_import.c ------------------------------------------------------------------------------ */
/* NULL: none is noted. */
const struct import *import_find(const struct shard *sh, const struct node_id *from, uint64_t number);
/* The one that made this session of ours. */
const struct import *import_of(const struct shard *sh, const struct node_id *from, uint64_t session);
/* In the next batch: messages below p->at are here. */
void import_note(struct shard *sh, const struct parcel *p);
/* What came with earlier attempts does not count: all of it comes again. */
void import_begin_anew(struct shard *sh, const struct parcel *p);
/* In the next batch: the session is an address, or not any more. */
void address_note(struct shard *sh, const struct session *s, bool is_address);
/* The session ends here. When it has not moved on, those who may still have a copy of it are told so until
 * they have none: it would come back with them. */
void imports_end(struct shard *sh, const struct session *s);
/* The node is here again, with what it had stored. */
void imports_tell(struct shard *sh, const struct node_id *peer);
/* A session comes from there that has ended here since its client was there. */
bool import_is_over(struct shard *sh, const struct node_id *from, uint64_t number, uint64_t stamp);
/* It had ended here, and its client has been there since: nothing older is left. */
bool import_is_back(struct shard *sh, const struct node_id *from, uint64_t number, uint64_t stamp);
/* The session has gone back where it came from. */
void import_forget(struct shard *sh, const struct node_id *from, uint64_t number);

/* The subscriptions of a session that comes: with those that are here. */
void parcel_subs_take(struct session *s, const struct rpc_parcel *in);
/* It comes back from where its client has used it: what is not among them the client has ended. */
void parcel_subs_renew(struct session *s, const struct rpc_parcel *in);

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
bool parcel_message_read(struct parcel_message *m, struct bytes b);

/* ---- parcel_back.c -------------------------------------------------------------------------------- */

/* Our session comes back: of messages below p->back_below only those that come are still to be sent. Settles
 * those before seq. */
void parcel_back_until(struct parcel *p, uint64_t seq);
/* The message itself, which is ours. */
void parcel_back_one(struct parcel *p, const struct parcel_message *m);
/* The holder keeps the session. What has come of it is to come once more, if it comes at all, unless the
 * client has gone on with it here. */
void parcel_called_off(struct shard *sh, struct parcel *p);
/* Another node has what is below `end`: it is over here. The session has no connection. */
void parcel_give_up(struct session *s, uint64_t end);
/* Another node has what is here from `from` on below `end`, but for what is in flight on a connection of
 * ours, and sends it under other numbers. */
void parcel_hand(struct session *s, uint64_t from, uint64_t end);

/* ---- parcel_held.c -------------------------------------------------------------------------------- */

/* What was held goes behind what is in the queue. Its publishers are yet to be answered, last of all: one
 * whose message was refused may lose its connection, and with that the session may end. */
struct held_messages {
    struct held_message *v;
    uint32_t n;
};
struct held_messages parcel_held_append(struct shard *sh, struct parcel *p);
/* The session is here already: what is in its queue, and what its client has had, is not taken from the
 * holder as well. */
void parcel_doubles_add(struct parcel *p);
/* What is in the queue here counts only until it comes from there. */
void parcel_waits_add(struct parcel *p);
/* A QUEUE or a MORE of the holder. False: it cannot be right. */
bool parcel_messages_take(struct shard *sh, struct parcel *p, const struct rpc_parcel *in, uint64_t ahead_ms);
/* It is in the queue, or is not to be delivered: nothing else keeps it any more. */
void parcel_held_done(struct shard *sh, const struct session *s, struct held_message *h);
/* The holder relays the message, which goes into the queue: it may be held aside as well, and so may be what
 * is to come before it. */
void parcel_held_relayed(struct shard *sh, struct parcel *p, const struct parcel_message *m);
void parcel_held_answer(struct shard *sh, struct held_messages all);
/* It cannot be stored: publishers of this node hear so. Other nodes wait no longer than they want. */
void parcel_held_refuse(struct shard *sh, struct parcel *p);
/* The arriving side's end without END. The session may be over then. */
void parcel_arrived(struct shard *sh, struct parcel *p);

#endif
