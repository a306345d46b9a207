/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_NOTIFY_ADMIN_NOTIFIER_H
#define COVEY_NOTIFY_ADMIN_NOTIFIER_H

/* Asks all nodes for their alarms, and sends the notifications that are due (decision 160). A node sends only
 * while no other node that it reaches claims the web hook:
 *
 *     claim -> ask the peers for their claims -> send -> tell the peers the receipt -> release
 *
 * Of two nodes that claim at once, at least one sees the other's claim, and tries again later. */

#include "node/admin/module.h"
#include "node/outbound/outbound.h"
#include "proto/base/list.h"

enum { WEBHOOK_ID_N = 17 };

struct webhook {
    struct list link;
    struct notifier *notifier;
    char *name;
    char id[WEBHOOK_ID_N]; /* a hash of name and URL, so that a new URL hears of the present problems */
    json_t *keys;          /* resolved; NULL: the hook is disabled or removed, and goes when its claim ends */
    struct tracker *tracker;
    bool is_claimed, has_rival;
    uint32_t asked;       /* peers that have not answered the claim */
    json_t *notification; /* in flight */
    uint64_t retry_ms;    /* monotonic; this node waits until then */
    uint64_t paused_ms;   /* monotonic; all nodes wait until then, for the service's rate limit */
    uint32_t failures_in_row;
    uint64_t sent, failed;
    char error[CONNECTOR_ERROR_MAX]; /* of the last attempt, while a notification waits; else "" */
};

struct notifier {
    struct admin_env *env;
    struct list hooks;
    json_t *receipts;
    json_t *nodes;         /* as in struct tracker_view; NULL before the first poll */
    struct api_call *poll; /* in flight */
    uint64_t started_ms, poll_ms;
    uint64_t awake_ms;      /* monotonic, of the last tick or poll result */
    struct offload *sender; /* NULL until the first notification */
};

extern const struct admin_module notify_module;

struct notifier *notifier_new(struct admin_env *env);
void notifier_free(struct notifier *n); /* after peers_stop() */
void notifier_tick(struct notifier *n);
bool notifier_serve(const struct notifier *n, const struct peer_request *r);
struct table notifier_table(struct notifier *n);
/* Returns the state of a web hook that is in force, or NULL. */
struct webhook *notifier_find(const struct notifier *n, const char *name, const json_t *keys);

#endif
