/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api_call.h"
#include "node/admin/nodes/node_control.h"
#include "node/admin/routes.h"

#include <stdlib.h>

static void drain_begin(struct api_call *c)
{
    struct node_drain d = {.rate = (uint32_t)json_int(c->body, "rate", c->env->conf.drain_rate),
                           .gives_copies = json_bool(c->body, "copies", false)};
    struct mesh_info info;
    const bool has_successor = cluster_view_info(c->env->conf.cluster, &info) && node_has_successor(&info);
    const char *fault = has_successor || json_bool(c->body, "force", false)
                            ? node_drain_set(c->env, &d)
                            : "There is no other node that takes clients.";
    free(info.peers);
    if (fault)
        api_fail(c, 409, "CONFLICT", "%s", fault);
    else
        api_reply(c, 200, json_pack("{si si}", "rate", (int)d.rate, "delay", (int)d.delay_ms));
}

static void drain_end(struct api_call *c)
{
    const char *fault = node_drain_set(c->env, &(struct node_drain){0});
    if (fault)
        api_fail(c, 409, "CONFLICT", "%s", fault);
    else
        api_reply(c, 204, NULL);
}

static void member_forget(struct api_call *c)
{
    bool is_unknown;
    const char *fault = node_forget(c->env, api_param(c, 0), &is_unknown);
    if (is_unknown)
        api_fail(c, 404, "NOT_FOUND", "There is no node of this name.");
    else if (fault)
        api_fail(c, 409, "CONFLICT", "%s", fault);
    else
        api_reply(c, 204, NULL);
}

API_SHAPE(drain_body, "drain_request",
          {"rate", API_INT, 0, 1, DRAIN_RATE_MAX, NULL, NULL,
           "Clients a second; cluster.drain_rate if absent"},
          API_MAY("copies", BOOL, "Whether its replicas move to the other nodes too"),
          API_MAY("force", BOOL, "Drain it also if no other node takes clients"));
API_SHAPE(drain_shape, "drain", API_HAS("rate", INT, "Clients a second"),
          API_HAS("delay", INT, "Milliseconds for which the node serves on, so that load balancers notice"));

#define DRAIN_FIELDS                                                                     \
    .path = "/nodes/{node}/drain", .scope = API_NODE, .role = API_ADMIN, .tag = "Nodes", \
    .refusals = "404 NOT_FOUND, 409 CONFLICT, 503 NO_HTTP, 503 SERVICE_UNAVAILABLE"

const struct api_route api_routes_node_control[] = {
    {.method = API_POST,
     DRAIN_FIELDS,
     .run = drain_begin,
     .body = &drain_body,
     .body_form = API_ONE,
     .answer = API_ONE,
     .shape = &drain_shape,
     .summary = "Move all clients of a node to the other nodes, and refuse new ones"},
    {.method = API_DELETE,
     DRAIN_FIELDS,
     .run = drain_end,
     .summary = "Let a drained node take clients again"},
    {.method = API_DELETE,
     .path = "/nodes/{node}",
     .role = API_ADMIN,
     .run = member_forget,
     .tag = "Nodes",
     .summary = "Forget a dead node that will not come back, by its name or id",
     .refusals = "404 NOT_FOUND, 409 CONFLICT"},
    {0},
};
