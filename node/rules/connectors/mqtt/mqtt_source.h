/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_CONNECTORS_MQTT_SOURCE_H
#define COVEY_RULES_CONNECTORS_MQTT_SOURCE_H

/* An MQTT source (an ingress bridge) feeds messages of another broker to the rules. A thread subscribes there
 * with a persistent session, and acknowledges a message only after the rules have processed it. So messages
 * that are published while this node is down or cannot store arrive later, some of them twice.
 *
 * All nodes use the same client id, and only one of them connects: see mqtt_source_owner_set(). */

#include "node/rules/connectors/sender.h"

struct shard;
struct mqtt_source;

struct mqtt_source_conf {
    const char *name;         /* "mqtt:in" */
    const json_t *connector;  /* resolved (keys.h); copied */
    const json_t *parameters; /* resolved (keys.h); copied */
    uint32_t shards;
    struct store *store;
    struct writer *writer;
    struct log_sink *log;
    bool allows_link_local;
    /* Runs fn on a shard. Must be thread-safe. */
    void (*call)(void *ctx, uint32_t shard, void (*fn)(struct shard *sh, void *arg), void *arg);
    void *ctx;
};

bool mqtt_source_validate(const json_t *parameters, char error[CONNECTOR_ERROR_MAX]);
/* Starts the thread. Returns NULL if the thread cannot be created. */
struct mqtt_source *mqtt_source_new(const struct mqtt_source_conf *conf);
void mqtt_source_stop(struct mqtt_source *s); /* asks the thread to end and does not wait; accepts NULL */
void mqtt_source_free(struct mqtt_source *s); /* stops and joins the thread; accepts NULL */
/* Says whether this node is the one that connects. */
void mqtt_source_owner_set(struct mqtt_source *s, bool is_owner);

struct mqtt_source_status {
    enum connector_state state;
    char error[CONNECTOR_ERROR_MAX];
    uint64_t since_ms; /* monotonic; of the state */
    uint64_t received;
};
void mqtt_source_status_get(struct mqtt_source *s, struct mqtt_source_status *out); /* thread-safe */

#endif
