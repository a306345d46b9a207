/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BRIDGE_SUSPECTS_H
#define COVEY_BRIDGE_SUSPECTS_H

/* The failures of messages, kept from one connection of a bridge to the next. A message is known by a hash of
 * its topic and payload, because the replay of a retained message has a new packet identifier each time.
 * Initialize the struct with zeros. */

#include "node/bridge/conf.h"
#include "node/retry/suspicion.h"
#include "proto/mqtt/packet.h"

enum { SUSPECTS_MAX = 2 * BRIDGE_RECEIVE_MAX };

struct suspect {
    uint64_t key;
    struct suspicion suspicion;
    bool is_denied;
};

struct suspects {
    struct suspect *v; /* the oldest first */
    uint32_t n, cap;
};

uint64_t suspect_key(const struct message_in *m);
/* The result is NULL, or valid until the next change. */
const struct suspect *suspects_find(const struct suspects *all, uint64_t key);
/* Adds or replaces an entry. A full table forgets its oldest one. */
void suspects_put(struct suspects *all, const struct suspect *one);
void suspects_del(struct suspects *all, uint64_t key);
void suspects_reset(struct suspects *all); /* also frees the memory */

/* Topics at which a broker has ended the connection. Each further message of such a topic would cost several
 * connections, so a device could keep the bridge from ever catching up. Initialize the struct with zeros. */
enum { BARS_MAX = 64, BAR_DENIED_MS = 60 * 1000, BAR_CONTROL_MS = 3600 * 1000 };

struct topic_bar {
    uint64_t key; /* a hash of the topic; all topics with a control character have the same */
    uint64_t until_ms;
};

struct topic_bars {
    struct topic_bar v[BARS_MAX];
    uint64_t until_ms; /* the latest of all */
};

/* Returns the bar for a poison message. Its until_ms is 0 unless the topic is the cause: the broker has
 * denied it, or it has a control character, for which MQTT 5 (1.5.4) lets a receiver disconnect. */
struct topic_bar topic_bar_of(struct bytes topic, bool is_denied, uint64_t now_ms);
/* A full table forgets the bar that ends first. */
void topic_bars_put(struct topic_bars *all, struct topic_bar bar);
bool topic_bars_has(const struct topic_bars *all, struct bytes topic, uint64_t now_ms);

#endif
