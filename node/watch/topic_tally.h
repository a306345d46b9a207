/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_WATCH_TOPIC_TALLY_H
#define COVEY_WATCH_TOPIC_TALLY_H

/* Counts the messages of each topic on a shard, and keeps the last one, for the dashboard's topic tree. The
 * admin thread lends the shard an empty tally, and swaps it for another one a few times a second. Without a
 * tally the shard listens to no hook, so the tree costs nothing while nobody looks at it. */

#include "proto/mqtt/packet.h"

struct shard;
struct topic_tally;

enum { TOPIC_TALLY_TOPICS_MAX = 32768, TOPIC_TALLY_PAYLOAD_MAX = 256 };

struct tallied {
    uint32_t hash;
    uint32_t count;
    uint32_t payload_size;
    uint16_t topic_n;
    uint8_t qos;
    bool retain;
    uint8_t payload[TOPIC_TALLY_PAYLOAD_MAX]; /* the beginning of the last one */
    uint8_t topic[];
};

struct topic_tally *topic_tally_new(void);
void topic_tally_free(struct topic_tally *t); /* accepts NULL */
/* On the shard's thread. `tally` is a struct topic_tally **: the shard takes that one, which may be NULL, and
 * leaves its previous one there. */
void topic_tally_swap(struct shard *sh, void *tally);
/* On the shard's thread. */
void topic_tally_count(const struct shard *sh, struct topic_tally *t, const struct message_in *m);
/* Calls fn for each topic, and empties the tally. Returns false if messages were missed because it was full.
 */
bool topic_tally_drain(struct topic_tally *t, void (*fn)(void *arg, const struct tallied *topic), void *arg);

#endif
