/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_PLUGINS_EXHOOK_CLIENT_QUEUE_H
#define COVEY_PLUGINS_EXHOOK_CLIENT_QUEUE_H

/* Per-client ordering of the calls to an ExHook server. An event starts when all earlier jobs of its client
 * have completed, and completes before the next one starts. Consecutive requests run concurrently, because
 * the node puts their responses in order. Clients are hashed to separate queues, so they seldom wait for each
 * other. */

#include "node/plugins/hooks/frame.h"
#include "proto/base/list.h"

struct job {
    struct list link;
    unsigned queue;
    bool is_event; /* false: a request */
    bool is_started;
    void (*begin)(struct job *job);
};
/* Queues the job, and calls its begin() as soon as the order allows. */
void client_queue_add(const struct plugin_client *c, struct job *job);
/* Removes a completed job, which the caller may then free, and starts the next ones. */
void client_queue_remove(struct job *job);

#endif
