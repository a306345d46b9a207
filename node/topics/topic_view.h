/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TOPICS_TOPIC_VIEW_H
#define COVEY_TOPICS_TOPIC_VIEW_H

/* The latest messages that were published on this node to a topic that somebody looks at. A view collects
 * them from the shards' watches (topic_watch.h), and is freed TOPIC_VIEW_IDLE_MS after the last look. Admin
 * thread only. */

#include "node/admin/env.h"
#include "node/watch/topic_watch.h"

enum {
    TOPIC_VIEW_IDLE_MS = 30000,
    TOPIC_VIEWS_MAX = 16, /* beyond that, the view with the oldest look ends */
};

struct topic_view {
    struct topic_view *next; /* in env->topic_views, the latest look first */
    struct admin_env *env;
    struct event *idle;
    uint64_t id; /* random, so that no other view of any node has it */
    struct bytes topic;
    struct recent_messages recent; /* its messages are numbered from 1 */
    struct topic_watch watches[];  /* one for each worker */
};

/* Starts the topic's view if there is none, brings it up to date, and keeps it for another
 * TOPIC_VIEW_IDLE_MS. */
const struct topic_view *topic_view_look(struct admin_env *env, struct bytes topic);
/* The workers must still run. */
void topic_views_stop(struct admin_env *env);

#endif
