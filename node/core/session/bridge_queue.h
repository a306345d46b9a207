/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_SESSION_BRIDGE_QUEUE_H
#define COVEY_CORE_SESSION_BRIDGE_QUEUE_H

/* The sessions of bridges (node/bridge), which are their queues of outgoing messages.
 *
 * A bridge that is removed or disabled connects once more, with an expiry below BRIDGE_SESSION_EXPIRY_S. Its
 * session is then orphaned: it collects no more messages, and keeps those that it has until it expires or the
 * bridge is back (decision 105). */

#include "proto/base/bytes.h"

struct node;
struct session;
struct shard;

/* Of a configured bridge, which renews its session every BRIDGE_SESSION_RENEW_MS even if it cannot connect.
 */
enum { BRIDGE_SESSION_EXPIRY_S = 7 * 24 * 3600, BRIDGE_SESSION_RENEW_MS = 3600 * 1000 };

/* The sessions of bridges on one shard. */
struct bridge_queues {
    struct session **v;
    uint32_t n; /* atomic for other threads */
    uint32_t cap;
};

/* These four take the session of a bridge. */
void bridge_queue_add(struct session *s);
void bridge_queue_del(struct session *s);
/* Its connection has ended. Returns true if it is orphaned and empty, so that it is to end. */
bool bridge_queue_on_offline(struct session *s);
/* The session ends. Logs and returns how many messages are lost. */
uint32_t bridge_queue_on_end(const struct session *s);

struct bridge_queue_info {
    struct bytes name; /* of the bridge */
    uint64_t messages;
    uint64_t offline_ms, left_ms; /* since its last connection, and until it expires; 0 while connected */
    bool is_connected, is_orphaned;
};

/* Whether bridge_queues_each() would find one. Any thread. */
bool bridge_queues_exist(const struct node *n, uint32_t shard);
void bridge_queues_each(struct shard *sh, void (*fn)(void *ctx, const struct bridge_queue_info *info),
                        void *ctx);

#endif
