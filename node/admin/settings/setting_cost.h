/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SETTINGS_SETTING_COST_H
#define COVEY_ADMIN_SETTINGS_SETTING_COST_H

/* The cost of a change is summed over all nodes (decisions 105 and 137). Each node counts for itself
 * (cost_count.h, cost/census.h), because the nodes' files differ. Each part of a change is optional:
 *
 *     change   {"settings": {KEY: state}, "devices": [device_item()], "switches": {NAME: is on},
 *               "bans": [{"as", "who"}], "skips_clients": true if only the settings are to be checked}
 *     request  {"change_cost": change, "setting_cost": {"key", "state"} if it has just one setting}
 *     answer   {"cost": the counts, or null if the node cannot tell, "trial": see cost/census.h}
 *
 * Release 0.4.0 knows only "setting_cost" and "cost", and earlier ones neither. */

#include "node/admin/api_call.h"
#include "node/admin/cost/rows.h"
#include "node/admin/module.h"

/* The prefix of each line with a cost in the answer of `covey ctl config set --dry-run`. */
#define SETTING_COST         "Cost: "
#define SETTING_COST_UNKNOWN "Not known: "

struct setting_cost {
    void (*done)(void *arg);
    void *arg;
    struct api *api;
    json_t *request;
    uint64_t since_ms; /* monotonic */
    /* The other fields are the sums of one round. The nodes count again unless exactly one of them has
     * counted each partition. */
    uint64_t partitions, partitions_led, partitions_moved; /* a bit each, see cost/state.h */
    struct trial_rows rows;
    uint64_t judged, known;
    json_t *too_old; /* the names of the nodes that run no trial */
    json_t *counts;
    json_t *not_counted; /* the names of the nodes whose part is missing */
    json_t *addresses;   /* {ID: {"bind", "fault"}}: of a node that can open the address, if there is one */
    json_t *reports;     /* for config_change.reports */
    uint32_t waiting;
};

/* Counts the cost of a change, which it takes. Returns true if other nodes have yet to answer, and then calls
 * `done` when they have. */
bool setting_cost_begin(struct setting_cost *cost, struct api *api, json_t *change, void (*done)(void *arg),
                        void *arg);
/* A `done` that wakes a struct api_call. */
void setting_cost_wake(void *call);
void setting_cost_fini(struct setting_cost *cost); /* also of zeros */
/* Adds the COST_FIELDS to an answer, and returns that. */
json_t *setting_cost_put(const struct setting_cost *cost, json_t *answer);
/* Returns [{"kind", "name", "count", "text"}]. */
json_t *setting_cost_rows(const json_t *counts);
/* Returns {"bind", "fault"} if the listener of this key would get an address that no node can open, and else
 * NULL. Nodes that have not answered, or whose files override the address, do not count. */
const json_t *setting_cost_unusable_address(const struct setting_cost *cost, const char *key);
/* Answers another node's request for this node's part of a cost. False: the request is of another kind. */
bool setting_cost_serve(struct admin_env *env, const struct peer_request *r);

/* Answers a dry run with `answer` and the cost of the change, and takes both. Replaces the call's state. A
 * step then returns c->is_waiting. */
void cost_reply(struct api_call *c, json_t *change, json_t *answer);
/* Prints the COST_FIELDS of an answer. */
void cost_lines_put(struct text *out, const json_t *answer);

extern const struct api_shape cost_shape, cost_sample_shape, cost_answer_shape;
#define COST_FIELDS                                                                                \
    API_MAY("dry_run", BOOL, "true: nothing has changed, and the answer has the cost"),            \
        API_MAY_OF("cost", ARRAY, cost_shape, "What the change would cost"),                       \
        API_MAY_OF("unknown", ARRAY, cost_shape, "The clients that could not be judged in full"),  \
        API_MAY("not_counted", ARRAY, "The nodes whose part of the cost is not known"),            \
        API_MAY("too_old", ARRAY, "The nodes whose release does not try a change on its clients"), \
        API_MAY_OF("sample", OBJECT, cost_sample_shape, "Present if the counts are those of a sample")

#endif
