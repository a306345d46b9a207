/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TOPICS_TOPIC_TREE_H
#define COVEY_TOPICS_TOPIC_TREE_H

/* The topics that are published on this node, as a tree with the last message and the rate of each. The tree
 * begins with the retained messages when somebody looks, grows from the shards' tallies (topic_tally.h), and
 * is freed TOPIC_TREE_IDLE_MS after the last look. Admin thread only. */

#include "node/admin/env.h"
#include "node/admin/kit/retained_walk.h"
#include "node/kit/ptrtab.h"
#include "node/kit/traffic.h"

enum {
    TOPIC_TREE_IDLE_MS = 30000,
    TOPIC_TREE_BYTES_MAX = 128 << 20,
    TOPIC_TREE_DEPTH_MAX = 32, /* the rest of a deeper topic is one level */
};

struct topic_value {
    uint64_t at_ms; /* wall clock */
    uint32_t payload_size;
    uint16_t payload_n;
    uint8_t qos;
    bool retain;
    uint8_t payload[];
};

struct topic_level {
    uint32_t hash;
    uint32_t topics_n; /* with a value, here and below */
    struct topic_level *parent, *child, *sibling;
    struct topic_value *value; /* NULL: only topics below it were published to */
    uint64_t messages;         /* here and below */
    struct traffic traffic;
    uint16_t name_n;
    uint8_t name[];
};

struct topic_tree {
    struct admin_env *env;
    struct event *tick;
    struct topic_tally *spare;
    struct retained_walk retained;
    bool is_seeding;
    bool is_incomplete;                     /* a tally or the tree was full */
    uint64_t started_ms, looked_ms, now_ms; /* monotonic */
    uint64_t now_wall_ms;
    size_t bytes;
    struct ptrtab levels; /* by parent and name */
    struct topic_level *root;
};

/* Starts the tree if there is none, and keeps it for another TOPIC_TREE_IDLE_MS. */
struct topic_tree *topic_tree_look(struct admin_env *env);
/* Does nothing if there is none. The workers must still run. */
void topic_tree_stop(struct admin_env *env);
/* Returns the level of this topic, or NULL. */
const struct topic_level *topic_tree_find(struct topic_tree *t, struct bytes topic);
/* Appends the level's topic. */
void topic_level_write(const struct topic_level *l, struct text *out);

#endif
