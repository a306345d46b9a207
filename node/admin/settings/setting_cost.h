/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SETTINGS_SETTING_COST_H
#define COVEY_ADMIN_SETTINGS_SETTING_COST_H

/* The cost of a change of a cluster setting is summed over all nodes (decision 105). Each node counts for
 * itself (cost_count.h), because the nodes' files differ:
 *
 *     {"setting_cost": {"key", "state"}}
 *     {"cost": the counts, or null if the node cannot tell}
 *
 * Releases up to 0.3.0 do not know the request. */

#include "node/admin/api_call.h"
#include "node/admin/module.h"

/* The prefix of each line with a cost in the answer of `covey ctl config set --dry-run`. */
#define SETTING_COST "Cost: "

struct setting_cost {
    struct api_call *call;
    json_t *counts;
    json_t *not_counted; /* the names of the nodes whose part is missing */
    json_t *older;       /* the names of those among them that run an earlier release */
    json_t *addresses;   /* {ID: {"bind", "fault"}}: of a node that can open the address, if there is one */
    json_t *history_topics; /* {NAME: the topic that the history records} */
    uint32_t waiting;
};

/* Counts the cost of giving `key` this state. Returns true if other nodes have yet to answer, and then wakes
 * the call when they have. */
bool setting_cost_begin(struct setting_cost *cost, struct api_call *c, const char *key, json_t *state);
void setting_cost_fini(struct setting_cost *cost); /* also of zeros */
/* Returns [{"kind", "name", "count", "text"}]. */
json_t *setting_cost_rows(const struct setting_cost *cost);
/* Returns {"bind", "fault"} if the listener of this key would get an address that no node can open, and else
 * NULL. Nodes that have not answered, or whose files override the address, do not count. */
const json_t *setting_cost_unusable_address(const struct setting_cost *cost, const char *key);
/* Answers another node's request for this node's part of a cost. False: the request is of another kind. */
bool setting_cost_serve(struct admin_env *env, const struct peer_request *r);

#endif
