/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_HEALTH_CLUSTER_POLL_H
#define COVEY_ADMIN_HEALTH_CLUSTER_POLL_H

/* Calls a route of all nodes every few seconds, for alarms about their differences. The route answers with a
 * list. A row counts when two answers in a row have it, because every change passes through a difference. */

#include "node/admin/api_call.h"

struct cluster_poll {
    struct api *api;
    const struct api_route *route;
    const char *id_field;  /* tells the rows apart */
    struct api_call *call; /* in flight; NULL: none */
    json_t *latest, *earlier;
    uint64_t next_ms;
};

void cluster_poll_init(struct cluster_poll *p, struct api *api, const struct api_route *route,
                       const char *id_field);
void cluster_poll_fini(struct cluster_poll *p); /* after peers_stop() */
/* For a module's tick: calls raise() for each row that counts, and the route when that is due. */
void cluster_poll_tick(struct cluster_poll *p, uint64_t wall_ms,
                       void (*raise)(struct admin_env *env, const json_t *row, uint64_t wall_ms));

#endif
