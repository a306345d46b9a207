/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_CONNECTORS_MQTT_FILTERS_H
#define COVEY_RULES_CONNECTORS_MQTT_FILTERS_H

/* A persistent session keeps its subscriptions, and MQTT cannot list them. So a bridge or source records its
 * topic filters in the store, and unsubscribes from those that a later configuration no longer has. */

#include "node/rules/connectors/mqtt/mqtt_client.h"

struct store;
struct writer;

struct mqtt_filters {
    json_t *recorded; /* an array of the filters that the session may have */
    struct writer *writer;
    char key[200];
};

/* Loads the record of one session. `owner` and `name` make its key. */
void mqtt_filters_init(struct mqtt_filters *f, struct store *store, struct writer *writer, const char *owner,
                       const char *name);
void mqtt_filters_fini(struct mqtt_filters *f);
bool mqtt_filters_has(const json_t *filters, const char *filter);
/* Writes an UNSUBSCRIBE for each recorded filter that is not in the array `wanted`, with the packet
 * identifiers that follow `id`. Returns how many. */
uint16_t mqtt_filters_unsubscribe(const struct mqtt_filters *f, const json_t *wanted, struct mqtt_client *m,
                                  uint16_t id);
/* Records that the session has exactly these filters. Does not wait for the commit. */
void mqtt_filters_record(struct mqtt_filters *f, const json_t *filters);

#endif
