/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BRIDGE_RELAY_H
#define COVEY_BRIDGE_RELAY_H

/* Relays messages between two open MQTT connections, to this node and to the other broker, until one of them
 * ends. Packet identifiers and acknowledgements pass through, so the two brokers' sessions hold all state: a
 * message stays in the queue of its source until its destination has acknowledged it, and QoS 2 is exactly
 * once from broker to broker. */

#include "node/bridge/former_topics.h"
#include "node/bridge/retained_log.h"
#include "node/bridge/suspects.h"
#include "node/retry/throttle.h"
#include "node/rules/connectors/mqtt/mqtt_filters.h"

/* Counts messages by the side that they came from. The numbers change atomically. */
struct relay_counts {
    uint64_t passed[SIDES], dropped[SIDES], retried[SIDES];
};

enum relay_event {
    RELAY_SYNCED,       /* the retained messages of both sides are compared */
    RELAY_DROPPED,      /* a message is given up */
    RELAY_UNSUBSCRIBED, /* a subscription is refused */
    RELAY_REFUSED,      /* a message is refused, and will be retried */
    RELAY_ACCEPTED,     /* no message is refused any longer */
    RELAY_THROTTLED     /* is_throttled has changed */
};

/* A bridge's record of one broker as the destination of messages. */
struct relay_destination {
    uint64_t accepted; /* messages acknowledged with success */
    struct throttle throttle;
    struct suspects suspects;
    struct topic_bars bars;
    uint32_t isolated_left; /* messages that are still to be sent one at a time */
    uint16_t oldest_id;     /* the oldest unacknowledged message when the broker last ended the connection */
    uint32_t replay_ends;   /* connections that the broker has ended amid a replay of retained messages */
    uint32_t blames;        /* connections that a message has ended since `finished` last grew */
    uint64_t finished;      /* accepted and dropped messages, at the last look */
    uint64_t stalled_since_ms; /* atomic; since when messages wait and none is finished; or 0 */
};

/* The state of a bridge that outlives its connections. */
struct relay_context {
    const struct bridge_conf *conf;
    const char *client_id; /* at the other broker */
    struct mqtt_client clients[SIDES];
    struct mqtt_filters filters[SIDES];
    struct former_topics former[SIDES];
    struct retained_log *retained; /* the log of the server that is connected */
    /* A bit for each QoS 2 packet identifier that a side may still hold of a lost session of the other. */
    uint8_t stale_ids[SIDES][(UINT16_MAX + 1) / 8];
    struct store *store;
    struct writer *writer;
    struct relay_counts counts;
    struct relay_destination destinations[SIDES];
    bool is_throttled; /* the other broker has shown a rate limit */
    /* The last connection has ended in the search for a message that ends connections, and the search
     * advances. The next connection needs no longer backoff then. */
    bool is_searching;
    const int *is_stopping, *is_owner; /* atomic */
    const int *is_leaving; /* atomic; the relay is to finish the messages that are under way, and end */
    void (*on_event)(struct relay_context *c, enum relay_event event, const char *text);
};

/* Returns when a connection has failed, with the reason in `error`, or with "" when the bridge is to end, is
 * leaving the server, or is lazy and idle. */
void relay_run(struct relay_context *c, char error[CONNECTOR_ERROR_MAX]);
/* Subscribes the local session without relaying, so that messages are queued while the other broker is away.
 * Blocks. Returns false if the local connection fails. */
bool relay_subscribe_local(struct relay_context *c);

#endif
