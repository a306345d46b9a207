/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_REPLAY_ITEM_H
#define COVEY_CORE_REPLAY_ITEM_H

/* The retained messages that one subscription is still to get, as a position among the store's keys.
 *
 * A repeated SUBSCRIBE asks for all of them again [MQTT-3.8.4-4]. The item then goes on from its position to
 * the last key, and wraps around to the first. So a client that subscribes with each of many short
 * connections reaches every topic. */

#include "node/core/retain/retained_scan.h"
#include "node/kit/uidset.h"
#include "node/route/subs.h"
#include "proto/base/buffer.h"
#include "proto/base/list.h"
#include "proto/record/record.h"

struct replay_item {
    struct list link;
    struct list fresh_link; /* in replay.fresh: the store may still lack changes from before the SUBSCRIBE */
    struct list dirty_link; /* in replay.dirty: the position is to be stored */
    struct subscription *sub;
    struct buffer place; /* the last key that is done with; empty: none is */
    struct buffer stop;  /* the last key after wrapping around; empty: the item began at the first key */
    bool will_wrap;
    bool is_durable;           /* its position is to outlive the process */
    bool is_stored;            /* the subscription's record has a position */
    uint64_t seed;             /* of the hashes in `early` */
    struct uidset early;       /* hashes of topics that are done with before their turn */
    struct buffer early_first; /* the first of them as be64, for the record */
};

struct replay_item *replay_item_new(struct subscription *sub, uint64_t seed);
void replay_item_free(struct replay_item *it);
/* Makes all messages due again. */
void replay_item_restart(struct replay_item *it);

bool replay_item_awaits(const struct replay_item *it, struct bytes topic);
/* Leaves the topic out of later scans. */
void replay_item_skip(struct replay_item *it, struct bytes topic);

struct replay_scan {
    struct shard *shard;
    uint32_t steps;  /* that are left, see retained_scan() */
    bool is_preview; /* the item's position stays */
    bool (*fn)(void *ctx, struct subscription *sub, struct bytes record);
    void *ctx;
};
/* As retained_scan(), for the messages that the item awaits. */
enum retained_scan_end replay_item_scan(struct replay_item *it, struct replay_scan *scan);

/* The result has views of the item. */
struct record_replay replay_item_record(const struct replay_item *it);
/* For a new item. With a position that is no key, it begins at the first message. */
void replay_item_restore(struct replay_item *it, const struct record_replay *r);

#endif
