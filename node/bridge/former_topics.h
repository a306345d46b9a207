/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BRIDGE_FORMER_TOPICS_H
#define COVEY_BRIDGE_FORMER_TOPICS_H

/* The entries by which earlier settings of a bridge have read one side. That side's session may still hold
 * their messages, which cross by them. Each node records the entries in its own store, also on standby, so
 * that it has them after a restart or a failover. A cluster setting also carries its bridge's former entries.
 * These shared entries reach the nodes that have missed a change, and backups (decision 105). */

#include "node/bridge/conf.h"
#include "node/rules/connectors/mqtt/mqtt_filters.h"

struct former_topics {
    struct mqtt_filters record; /* the present entries, and then the former ones */
    struct bridge_topic *v;     /* newest first; at most BRIDGE_TOPICS_MAX */
    uint32_t n;
};

/* Returns the shared entries after a change of a bridge's record, as an array for each side, or NULL if there
 * are none. Each pointer may be NULL. */
json_t *former_topics_after_change(const json_t *shared, const json_t *before, const json_t *after,
                                   uint64_t stamp);

/* Loads the former entries of a side, and records the present ones. Adds the former filters to `subscribed`,
 * since another node may have left them in the session. */
void former_topics_init(struct former_topics *f, const struct bridge_conf *c, enum side from,
                        const char *name, struct store *store, struct mqtt_filters *subscribed);
void former_topics_fini(struct former_topics *f);
/* Deletes the former entries, also from the store. */
void former_topics_forget(struct former_topics *f, const struct bridge_conf *c, enum side from);

#endif
