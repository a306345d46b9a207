/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_SESSION_H
#define COVEY_CORE_SESSION_H

/* The state that MQTT keeps for a client id: subscriptions, what is to be sent and in flight, received QoS 2
 * ids, the will (MQTT 5.0 section 4.1). It lives on its home shard; it may outlive its connection for
 * expiry_s seconds. A session with expiry_s > 0 is persistent: what it is promised is in the store. */

#include "node/kit/pidset.h"
#include "node/core/conn.h"
#include "node/core/partition/parts.h"
#include "node/core/shard_i.h"
#include "node/kit/ptrtab.h"
#include "node/kit/sendq.h"
#include "node/route/subs.h"
#include "node/kit/wheel.h"

struct conn;
struct gate_ident;
struct mount;
struct session_usage;
struct shard;

/* How long a node of a cluster waits for the others after its start. */
enum { SESSION_MEET_MS = 3000 };

struct will {
    struct msg *msg;
    uint32_t delay_s;
    bool is_told; /* another node has a copy, see will.h */
};

struct session {
    struct conn *conn; /* NULL: offline */
    struct shard *shard;
    struct sendq *q;    /* made when first needed */
    struct pidset *rx2; /* likewise */
    struct will *will;  /* published unless the client says goodbye [MQTT-3.1.2-8] */
    struct subscription **subs;
    char *username;              /* NULL: none */
    char *cert_name;             /* of the owner's certificate; NULL: none, see owner.h */
    struct gate_ident *ident;    /* NULL: it is not stored, and no rule has looked at it yet */
    struct mount *mount;         /* of its last connection; NULL: none */
    struct session_usage *usage; /* owned by node/limits; NULL: it counts for no limit yet */
    struct wheel_timer timer;    /* will delay, then expiry; ids that wait for PUBREL */
    struct list dirty_link;      /* in the shard's list of sessions with something to store */
    uint64_t number;             /* of this session, never used again; its key in the store */
    uint64_t created_ms;         /* wall clock */
    uint64_t since_ms; /* wall clock: connected, or offline, since; 0: its CONNECT is being answered */
    union {
        uint64_t stamp;      /* of the claim that made it this node's, see claim.h */
        uint64_t connection; /* of a replicated one: the id of its last connection */
    };
    uint32_t link_changes; /* shard_link_changes() when its client last came */
    uint32_t arrived_ms;   /* monotonic, the low bits: when its last CONNECT arrived; 0: not known */
    uint32_t subs_n;       /* there is room for the next power of two */
    uint32_t expiry_s;     /* after the connection's end; SECONDS_FOREVER: never */
    uint32_t hash;
    uint32_t slot;         /* in the shard's session_slots, or proxy_slots */
    uint32_t collected_at; /* see deliver.c */
    uint32_t dropped;      /* messages that its bounds refused */
    uint32_t wave;         /* the last one that it was served by, see wave.c and partition/broadcast.c */
    uint16_t inflight_max;
    uint16_t
        open_publishes; /* QoS 2 messages of ended connections that may yet fail, which frees their ids */
    uint16_t id_n;
    uint8_t version;
    uint8_t owner_proof;     /* enum owner_proof */
    uint8_t partition;       /* of a replicated one: its partition's number + 1; 0: it is local */
    uint8_t awaits_edge : 1; /* its client is connected, as far as is known, but it has no tunnel */
    uint8_t clean_start : 1;
    uint8_t has_shared : 1;  /* a shared subscription among its subscriptions */
    uint8_t is_backlog : 1;  /* it has the jobs of a shared subscription, see backlog/state.h */
    uint8_t is_history : 1;  /* see history/state.h */
    uint8_t has_readers : 1; /* see history/reader.h */
    uint8_t has_tenant : 1;  /* a tenant's client has made it, so its id is a full id */
    uint8_t is_orphaned : 1; /* a backlog whose group has left the settings at since_ms, see backlog/keep.h */
    uint8_t
        is_dormant : 1; /* it has been offline for too long to have a long queue, see queue/long_queue.h */
    uint8_t is_stalled : 1;  /* a member that has acknowledged nothing for a while, though messages wait */
    uint8_t state_dirty : 1; /* its state record is to be written */
    uint8_t is_deferred : 1; /* dirty_link is in persist.sessions_deferred */
    uint8_t is_sealed : 1;   /* in the batch under way */
    uint8_t is_recorded : 1; /* its session record is, or will be, in the store */
    uint8_t is_will_recorded : 1; /* likewise, for its will or reports_loss alone, see persist_will() */
    uint8_t will_grantors : 2;    /* see proto/record/grantors.h */
    uint8_t grantors : 2;         /* those of all subscriptions that it has or had */
    uint8_t is_unheard : 1;       /* its client was never told of it */
    uint8_t may_lack_subs : 1;    /* is_unheard is set for that reason, which is stored */
    uint8_t reports_loss : 1;     /* its record says that it is connected, see session_report_loss() */
    uint8_t is_fresh : 1;         /* of a replicated one: its last connection has made it */
    uint8_t was_contested : 1; /* of a local one: it has kept its id from another user, see roam/release.h */
    uint8_t is_in_doubt : 1;   /* its client may be at another node, see roam/inquiry.h */
    uint8_t was_reported_gone : 1; /* its connection was closed for that reason, see roam/notice.h */
    uint8_t is_proxy : 1;          /* it stands in for a replicated one at its client's node, see
                                      partition/tunnel/edge.h */
    char id[];
};

/* A hidden session is one that the broker has made for itself. Lists, counts and events leave it out. */
static inline bool session_is_hidden(const struct session *s)
{
    return s->is_backlog || s->is_history;
}

static inline bool session_has_unreported_loss(const struct session *s)
{
    return s->reports_loss && !s->conn;
}

/* Whether a will or a disconnect event may still come for its last connection. */
static inline bool session_has_end_to_report(const struct session *s)
{
    return s->conn || s->awaits_edge || s->will || s->reports_loss;
}

static inline struct bytes session_id(const struct session *s)
{
    return bytes_of(s->id, s->id_n);
}
/* A replicated session is stored to its end, even when that comes with the end of its connection. */
static inline bool session_is_persistent(const struct session *s)
{
    return (s->expiry_s | s->partition) != 0;
}

/* NULL: it is local. */
static inline struct partition *session_partition(const struct session *s)
{
    return unlikely(s->partition) ? partition_get(s->shard, s->partition - 1u) : NULL;
}

/* Whether its partition is loading or closing. Timers and walks over all sessions leave it alone then. */
static inline bool session_is_inactive(const struct session *s)
{
    return unlikely(s->partition) && !partition_is_serving(session_partition(s));
}

/* How far the clock of its stored times is ahead of the node's own. */
static inline uint64_t session_time_offset(const struct session *s)
{
    return unlikely(s->partition) ? partition_time_offset(session_partition(s)) : 0;
}

/* Where its changes gather, and where its subscriptions are. */
static inline struct persist *session_persist(const struct session *s)
{
    return unlikely(s->partition) ? partition_persist(session_partition(s)) : &s->shard->persist;
}

static inline struct subs *session_subs(const struct session *s)
{
    return unlikely(s->partition) ? partition_subs(session_partition(s)) : &s->shard->subs;
}

/* So many messages of a queue are held ready to be sent: those in flight, and as many again that take their
 * place without a look at the disk, with some to spare for a small Receive Maximum. */
static inline uint32_t session_window_max(const struct session *s)
{
    return 2u * s->inflight_max + 64;
}

/* By client id; NULL when there is none. A shard may have a local and a replicated session of one id. */
struct session *session_find(struct shard *sh, struct bytes id); /* the local one */
struct session *session_find_in(struct shard *sh, const struct partition *p,
                                struct bytes id);                      /* p NULL: local */
struct session *session_find_proxy(struct shard *sh, struct bytes id); /* the one with a connection */
struct session *session_find_any(struct shard *sh, struct bytes id);   /* the local one first */
uint32_t session_id_hash(const struct shard *sh, struct bytes id);
/* A new session without a connection; the id is not in use. number 0: take the next. */
struct session *session_new(struct shard *sh, struct bytes id, uint64_t number);
struct session *session_new_in(struct shard *sh, struct partition *p, struct bytes id, uint64_t number);
/* One that is in no table and has no number: for what is done in the name of a client. End it with
 * session_free(). */
struct session *session_new_apart(struct shard *sh, struct bytes id);
/* Ends it: subscriptions, queue and stored records go; a will that is due is published before by the caller.
 */
void session_end(struct session *s);
/* Removes a local session that lives on in its partition. Features do not hear of an end. */
void session_end_imported(struct session *s);
/* Frees the memory only (at shutdown). */
void session_free(struct session *s);
/* Takes it out of the shard's tables, and frees it. */
void session_remove(struct session *s);

/* A shard's tables of subscriptions: 0 is that of its local sessions, and n that of partition n - 1. NULL: it
 * does not lead that partition. */
enum { SHARD_SUBS_TABLES = 1 + PARTITIONS_MAX };
struct subs *shard_subs(struct shard *sh, uint32_t table);

/* The subscription to a filter, or NULL. */
struct subscription *session_sub_of(struct session *s, const struct topic_filter *f);
/* Subscriptions of this session. */
struct subscription *session_sub_find(const struct session *s, const struct route *r);
struct subscription *session_sub_add(struct session *s, const struct topic_filter *f);
void session_sub_del(struct session *s, struct subscription *sub);
/* Has the authorization server allowed it, or the operator, and no rule? */
void subscription_grant(struct subscription *sub, uint8_t grantors);

/* What counts where its client names this topic: see told_topic in points.h. */
struct bytes session_topic(const struct session *s, struct bytes topic);

/* The client is told of a new session, and so knows no packet id of this one. QoS 2 messages that it may have
 * got are dropped. */
void session_begin_anew(struct session *s);
/* The connection takes the session (resumed or new), or leaves it. */
void session_attach(struct session *s, struct conn *c);
void session_detach(struct session *s, const struct conn *c);

/* As session_attach(), for a connection that goes on: nothing is counted or sent. */
void session_link(struct session *s, struct conn *c);
/* A replicated session has no tunnel, and waits for its edge; it stops waiting, and the connection counts as
 * lost. */
void session_suspend(struct session *s);
void session_give_up_edge(struct session *s);
/* A local session that is offline and has `reports_loss` was connected when the node crashed. Emits
 * `connection_lost` for such a session. For a session in doubt it ends the wait, and emits `departed`. */
void session_report_loss(struct session *s);
/* Goes on with an offline session whose client may have been elsewhere. If the client is back, the will and
 * the event of the old connection are dropped. The session may end. */
enum client_fate { CLIENT_IS_GONE, CLIENT_IS_BACK };
void session_settle(struct session *s, enum client_fate fate);
/* The timer fired: a will whose delay is over, or the session's end. */
void session_on_timer(struct session *s);
/* Of a session with a will that is offline: when the will's delay is over (wall clock). */
uint64_t session_will_ms(const struct session *s);
/* Of one that is offline: is the time for its end, or its will, there? At the start of the node that waits a
 * moment. */
bool session_end_is_due(const struct session *s);
bool session_will_is_due(const struct session *s);
/* Its expiry has passed, though its timer has not been looked at since [MQTT-3.1.2-23]. */
bool session_is_over(const struct session *s);
/* Starts the timer that fits the session's state. */
void session_timer_start(struct session *s);

#endif
