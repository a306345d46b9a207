/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_REPLAY_I_H
#define COVEY_CORE_REPLAY_I_H

/* The inside of a replay: the retained messages that a session is still to get, and the live ones that meet
 * them. A persistent session keeps its replay without a connection, and in the store (replay_store.c).
 *
 *     waits: for the peers to know the route, for every change that was under way to be stored, and for the
 *       |    SUBACK (replay.c). Live messages of its subscriptions are held aside, and so are all that follow
 *       v    them (replay_live.c)
 *     runs:  a piece a turn, as the client takes them (replay_send.c). A live message waits in memory
 *       |    (replay_behind.c). If the session has to store it, the rest of the retained messages is flushed
 *       v    into the queue before it
 *     is overtaken: a bound of those two is reached, and live messages pass
 *
 * A live message always has the retained one of its topic sent before it, or replaces it. So what a client
 * sees last of a topic is the newest. */

#include "node/core/publication.h"
#include "node/core/retain/replay_find.h"
#include "node/core/retain/retained.h"
#include "node/core/retain/retained_scan.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"

/* A live message that waits. */
struct replay_aside {
    struct msg *msg; /* NULL: it had to leave before its turn, and its publisher is still to be answered */
    struct pending *pending;
    uint32_t *ids;
    uint32_t ids_n;
    uint8_t qos;
    uint8_t hold;   /* as in struct publication */
    uint8_t failed; /* enum reason */
    bool retain;
    uint8_t where; /* enum replay_where */
};

/* Where the retained message of a topic goes among live ones that were held aside. */
enum replay_where { REPLAY_ELSEWHERE, REPLAY_BEFORE, REPLAY_BEHIND };

/* A wait for the peers; it may end after the replay. */
struct replay_barrier {
    struct replay *replay; /* NULL: it is gone */
};

/* The last wait of a running replay for the mailbox, see replay_mail.c. */
struct replay_mail {
    struct mail_wait *wait; /* NULL: the wait has ended */
    uint64_t record_hash;   /* of the retained message that caused it */
    uint64_t seen_ms;       /* its start (wall clock): earlier mail has come when it ends */
};

struct replay {
    struct conn *conn;         /* NULL: its session has none */
    struct replay_items items; /* served one after the other */
    struct list fresh, dirty;  /* of these, see struct replay_item */
    struct list connected_link;
    struct list wait_link; /* in the shard's list: it waits for a commit, or for its next turn */
    bool is_running;
    bool is_started;       /* it has nothing to wait for any more */
    bool holds_all_topics; /* it has got past a fence, so live messages of all topics wait */
    bool has_delivered;    /* a retained message, so live ones with QoS 0 wait for the queue */
    bool is_overtaken;
    bool is_inserting; /* the retained message that is sent now goes among those held aside */
    bool may_fence_again;
    uint64_t changes_in_mail; /* not 0: older live messages may still be in the shard's mailbox */
    struct replay_barrier *barrier;
    struct replay_mail mail;
    struct retained_fence fence; /* changes that have to be stored first */
    uint32_t held_n;
    struct pending **held; /* SUBACKs that leave when the replay may start, so that it follows them closely */
    struct replay_aside *aside;
    uint32_t aside_n, aside_cap;
    uint32_t fenced_n; /* so many were there when the fence was set, so it waits for their changes */
    size_t aside_bytes;
    struct list behind_store; /* live messages that wait for retained ones which are still in the store */
    struct list behind_queue; /* older ones with QoS 0, which wait for messages in the session's queue */
    uint64_t behind_bytes;    /* of both lists */
    uint32_t behind_acked_n;  /* how many of their messages have QoS 1 or 2 */
    uint64_t pass_ms;         /* when they have waited long enough (monotonic) */
    uint64_t queued_end;      /* the number behind the last retained message that had to wait in the queue */
    struct uidset queued_topics; /* of such messages, until all of them are sent */
};

/* NULL: the session has none. */
static inline struct replay *replay_of(const struct session *s)
{
    struct replay_items *items = replay_items_of(s);
    return items ? container_of(items, struct replay, items) : NULL;
}

static inline uint64_t replay_topic_hash(const struct shard *sh, struct bytes topic)
{
    return routes_hash(sh->node->routes, topic) | 1; /* a uidset cannot hold 0 */
}

/* ---- replay_mail.c ---- */

/* Returns true, and has replay_run() called later, if older live messages of the stored message's topic may
 * be in the mailbox. */
bool replay_mail_await(struct replay *r, struct bytes topic, struct bytes record);
/* The replay loses its connection. */
void replay_mail_abandon(struct replay *r);
/* Returns true if the stored message may be newer than the live one of its topic. */
bool replay_mail_is_behind(const struct replay *r, const struct publication *live, struct bytes record);

/* ---- replay_send.c ---- */

/* Makes *p a view of a stored message. False: it has expired, or is damaged. Below $presence/, only records
 * count while presence is on, and only clients' messages while it is off. */
bool replay_read(const struct subscription *sub, struct bytes record, struct publication *p);
unsigned replay_qos(const struct subscription *sub, const struct publication *p);
/* Whether the session has room for the message now. */
bool replay_session_takes(const struct session *s, const struct publication *p, unsigned qos);
/* Whether its queue, with so much more, stays within half of each of its limits. */
bool replay_queue_takes(struct session *s, uint32_t n, uint64_t bytes);
/* What a live message does to a retained one of its topic that cannot be sent before it. */
enum replay_live { LIVE_LEAVES, LIVE_REPLACES };
/* Sends the retained message of a topic before its turn. next: the live message that follows it, or NULL. */
void replay_send_topic(struct replay *r, struct bytes topic, const struct publication *next,
                       enum replay_live live);
enum retained_scan_end replay_send_piece(struct replay *r);
/* Gives the connected session the rest of its retained messages. False: that is too much. */
bool replay_flush(struct replay *r);

/* ---- replay_store.c ---- */

/* Whether the session's replay outlives its connection. A bridge of this node asks for retained messages at
 * a certain step of each connection, and would take earlier ones for changes. */
bool replay_is_resumable(const struct session *s);
/* Makes the item durable, unless the store has no message for it. */
void replay_probe(struct replay *r, struct replay_item *it);
/* Notes that an item's position has changed. The caller ends with replay_touch(), which asks for a batch. */
void replay_on_moved(struct replay *r, struct replay_item *it);
void replay_touch(const struct replay *r);
/* Frees an item whose subscription stays. */
void replay_finish(struct replay *r, struct replay_item *it);

/* ---- replay_live.c ---- */

/* What was held aside goes its way, each behind the retained message of its topic. */
void replay_aside_release(struct replay *r);
/* Whether a publisher waits for a message that is held aside. */
bool replay_aside_is_awaited(const struct replay *r);
/* The connection ends: the live messages that its session keeps go into the queue. */
void replay_live_end(struct replay *r);

/* ---- replay_behind.c ---- */

/* True: the live message waits. False: the caller delivers it now. */
bool replay_behind_add(struct replay *r, struct publication *p, const struct publish_how *how);
/* Ends the wait of the messages in behind_store. */
void replay_behind_release(struct replay *r);
/* Delivers all that wait, to a session without a connection. */
void replay_behind_end(struct replay *r);
/* Live messages pass from now on. */
void replay_overtake(struct replay *r);
/* The last message in the session's queue is a retained one of this topic. */
void replay_on_queued(struct replay *r, struct bytes topic);
/* Whether such a message is still to be sent. */
bool replay_has_queued(const struct replay *r);

#endif
