/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BRIDGE_RELAY_H
#define COVEY_BRIDGE_RELAY_H

/* Relays messages between two open MQTT connections, to this node and to the other broker, until one of them
 * ends. Packet identifiers and acknowledgements pass through, so the two brokers' sessions hold all state: a
 * message stays in the queue of its source until its destination has acknowledged it, and QoS 2 is exactly
 * once from broker to broker. */

#include "node/bridge/retained_log.h"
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
    RELAY_ACCEPTED      /* no message is refused any longer */
};

/* The state of a bridge that outlives its connections. */
struct relay_context {
    const struct bridge_conf *conf;
    const char *client_id; /* at the other broker */
    struct mqtt_client clients[SIDES];
    struct mqtt_filters filters[SIDES];
    struct retained_log *retained; /* the log of the server that is connected */
    /* A bit for each QoS 2 packet identifier that a side may still hold of a lost session of the other. */
    uint8_t stale_ids[SIDES][(UINT16_MAX + 1) / 8];
    struct store *store;
    struct writer *writer;
    struct relay_counts counts;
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
