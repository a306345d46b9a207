/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_REPLAY_I_H
#define COVEY_CORE_REPLAY_I_H

/* The inside of a replay: retained messages on their way to a new subscriber (replay.c), the live ones that
 * meet them (replay_live.c), and which subscriptions these are for (replay_find.c).
 *
 *     waits: for the peers to know the route, then for every change that was under way to be stored
 *       |    live messages of its subscriptions are held aside, and so are all that follow them
 *       v
 *     runs:  a piece a turn, as the client takes them; before a live message the retained one of its topic
 *
 * So what a client sees last of a topic is the newest. */

#include "node/core/retain/replay_find.h"
#include "node/core/retain/retained.h"
#include "node/core/retain/retained_scan.h"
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

struct replay {
    struct conn *conn;
    struct replay_items items;   /* served one after the other */
    struct retained_place place; /* of the first item */
    struct list wait_link;       /* in the shard's list: it waits for a commit, or for its next turn */
    bool is_running;
    bool is_started; /* it has nothing to wait for any more */
    bool may_fence_again;
    uint64_t changes_in_mail; /* not 0: older live messages may still be in the shard's mailbox */
    struct replay_barrier *barrier;
    struct retained_fence fence; /* changes that have to be stored first */
    uint32_t held_n;
    struct pending **held; /* SUBACKs that leave when the replay may start, so that it follows them closely */
    struct replay_aside *aside;
    uint32_t aside_n, aside_cap;
    uint32_t fenced_n; /* so many were there when the fence was set, so it waits for their changes */
    size_t aside_bytes;
};

/* Is the retained message of the topic done with, though its place has not come? */
bool replay_is_early(const struct shard *sh, const struct replay_item *it, struct bytes topic);
/* One retained message, as the store has it, to one subscription. */
void replay_send(struct shard *sh, struct subscription *sub, struct bytes record);
/* What was held aside goes its way, each behind the retained message of its topic. */
void replay_aside_release(struct replay *r);
/* The connection ends: what its session keeps goes into the queue. */
void replay_aside_end(struct replay *r);

#endif
