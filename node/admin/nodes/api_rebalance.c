/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api_parts.h"
#include "node/admin/fan.h"
#include "node/admin/kit/numbers.h"
#include "node/admin/list/order.h"
#include "node/admin/module.h"
#include "node/admin/nodes/rebalance.h"
#include "node/admin/routes.h"
#include "node/admin/settings/setting_status.h"
#include "node/core/roam/drain.h"
#include "proto/base/mem.h"

#include <stdlib.h>

extern const struct api_route api_routes_rebalance[];

enum { ROUTE_PLAN, ROUTE_FOLLOW }; /* places in the table */

static uint32_t rate_of(const struct api_call *c)
{
    const int64_t rate = json_int(c->body, "rate", c->env->conf.drain_rate);
    return rate < REBALANCE_RATE_MAX ? (uint32_t)rate : REBALANCE_RATE_MAX;
}

/* ---- the plan ---- */

static void plan_part(struct api_call *c)
{
    const struct admin_setting *address = admin_setting_find(c->env, "cluster.mqtt_address");
    struct figures *f = &c->env->figures;
    struct mesh_info info;
    const bool is_draining = cluster_view_info(c->env->conf.cluster, &info) && info.is_draining;
    free(info.peers);
    figures_gather(f);
    api_reply(c, 200,
              json_pack("[{ss so sb ss so}]", "node", api_node_name(c), "connections",
                        json_of_u64(numbers_find(f->stats, f->stats_n, "live_connections.count")), "draining",
                        is_draining, "address", address ? address->value : "", "left",
                        json_of_u64(rebalance_left(module_state(c->env, &cluster_module)))));
}

static void plan_merge(struct api_call *c)
{
    json_t *rows = fan_rows(c);
    order_rows(rows, "node", ORDER_ASCENDING);
    const int64_t moved = rebalance_plan(rows);
    api_reply(
        c, 200,
        json_pack("{sI si so}", "disconnect", (json_int_t)moved, "rate", (int)rate_of(c), "nodes", rows));
}

/* Without a body, it only ends what is under way. */
static void plan_follow(struct api_call *c)
{
    rebalance_free(module_state(c->env, &cluster_module));
    module_state_set(c->env, &cluster_module,
                     rebalance_new(c->env, json_object_get(c->body, "nodes"), rate_of(c)));
    api_reply(c, 204, NULL);
}

/* ---- both in one call ---- */

struct rebalance_start {
    struct api_call *call, *plan, *follow;
    bool is_done;
};

static void start_free(void *state)
{
    struct rebalance_start *s = state;
    api_call_free(s->plan);
    api_call_free(s->follow);
    free(s);
}

static void on_followed(void *arg, const json_t *missing)
{
    struct rebalance_start *s = arg;
    (void)missing;
    s->is_done = true;
    if (s->call->is_waiting)
        api_call_wake(s->call);
}

static void on_planned(void *arg, const json_t *missing)
{
    struct rebalance_start *s = arg;
    if (s->plan->status != 200 || s->call->api->is_stopping) {
        on_followed(s, missing);
        return;
    }
    json_put(s->plan->answer, "rate", json_integer(rate_of(s->call)));
    s->follow = api_call_new(s->call->api, &api_routes_rebalance[ROUTE_FOLLOW]);
    s->follow->body = json_incref(s->plan->answer);
    fan_run(s->follow, on_followed, s);
}

static bool start_answer(struct api_call *c)
{
    const struct rebalance_start *s = c->state;
    api_reply(c, s->plan->status, json_incref(s->plan->answer));
    return false;
}

static void rebalance_start(struct api_call *c)
{
    struct rebalance_start *s = c->state = mem_zalloc(sizeof *s);
    s->call = c;
    c->state_free = start_free;
    c->step = start_answer;
    s->plan = api_call_new(c->api, &api_routes_rebalance[ROUTE_PLAN]);
    fan_run(s->plan, on_planned, s);
    c->is_waiting = !s->is_done;
}

/* ---- the table ---- */

#define RATE_FIELDS                                                                     \
    {                                                                                   \
        "rate", API_INT, 0, 1, REBALANCE_RATE_MAX, NULL, NULL,                          \
            "Clients that a node disconnects in a second; cluster.drain_rate if absent" \
    }
API_SHAPE(share_shape, "rebalance_node", API_HAS("node", STRING, "The node"),
          API_MAY("connections", INT, "Its connected clients"),
          API_MAY("draining", BOOL, "Whether it is being drained, and takes no part"),
          {"address", API_STRING, 0, 0, DRAIN_REFERENCE_MAX - 1, NULL, NULL, "Its cluster.mqtt_address"},
          {"disconnect", API_INT, 0, 0, INT32_MAX, NULL, NULL, "Clients that it has above its share"},
          {"accept", API_INT, 0, 0, INT32_MAX, NULL, NULL, "Clients that it lacks of its share"},
          API_MAY("left", INT, "Clients that a rebalance under way has yet to disconnect there"));
API_SHAPE(plan_shape, "rebalance_plan", API_MAY("disconnect", INT, "Clients that all nodes would disconnect"),
          RATE_FIELDS, API_HAS_OF("nodes", ARRAY, share_shape, "The nodes that have answered"));
API_SHAPE(start_body, "rebalance_request", RATE_FIELDS);

#define REBALANCE_FIELDS .path = "/rebalance", .tag = "Nodes"

const struct api_route api_routes_rebalance[] = {
    [ROUTE_PLAN] = {.method = API_GET,
                    REBALANCE_FIELDS,
                    .scope = API_ALL,
                    .role = API_VIEWER,
                    .run = plan_part,
                    .merge = plan_merge,
                    .answer = API_ONE,
                    .shape = &plan_shape,
                    .summary = "A plan that evens out the connections, and the progress of one under way"},
    [ROUTE_FOLLOW] = {.method = API_PUT,
                      REBALANCE_FIELDS,
                      .scope = API_ALL,
                      .role = API_ADMIN,
                      .run = plan_follow,
                      .body = &plan_shape,
                      .body_form = API_ONE,
                      .summary = "Disconnect clients as this plan says, in place of a plan under way"},
    {.method = API_POST,
     REBALANCE_FIELDS,
     .role = API_ADMIN,
     .run = rebalance_start,
     .body = &start_body,
     .body_form = API_ONE,
     .answer = API_ONE,
     .shape = &plan_shape,
     .summary = "Make a plan that evens out the connections, and carry it out"},
    {.method = API_DELETE,
     REBALANCE_FIELDS,
     .scope = API_ALL,
     .role = API_ADMIN,
     .run = plan_follow,
     .summary = "Stop evening out the connections"},
    {0},
};
