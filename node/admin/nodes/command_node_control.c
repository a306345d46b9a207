/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command/api_request.h"
#include "node/admin/nodes/command_cluster.h"
#include "node/admin/nodes/node_control.h"
#include "node/admin/nodes/rebalance.h"

/* The commands of `covey ctl cluster` that act on any node, through the API. */

/* Returns a body with the value of --rate. NULL: that is no rate, or --stop was given. */
static json_t *rate_body_new(const struct call *c, uint32_t rate_max)
{
    uint32_t rate = 0;
    if (call_has(c, "--stop") || !cluster_option_read(c, "--rate", rate_max, &rate))
        return NULL;
    return json_pack("{so*}", "rate", rate ? json_integer(rate) : NULL);
}

static void drain_put(struct call *c, const json_t *answer)
{
    if (json_int(answer, "delay", 0))
        text_printf(&c->out,
                    "Its /readyz answers 503 now. It serves on for %lld s, so that load balancers notice.\n",
                    (long long)json_int(answer, "delay", 0) / 1000);
    text_printf(&c->out, "Moving %lld clients a second to the other nodes%s.\n",
                (long long)json_int(answer, "rate", 0), json_int(answer, "delay", 0) ? " after that" : "");
}

static void drain_node(struct call *c)
{
    json_t *body = rate_body_new(c, DRAIN_RATE_MAX);
    if (body) {
        json_put(body, "copies", json_boolean(call_has(c, "--copies")));
        api_request_named(c, API_POST, "/nodes/{}/drain", body, drain_put);
    } else if (c->parsed.options_n == 1 && call_has(c, "--stop")) {
        api_request_named(c, API_DELETE, "/nodes/{}/drain", NULL, NULL);
    } else {
        call_misused(c);
    }
}

static void plan_put(struct call *c, const json_t *plan)
{
    const json_t *rows = json_object_get(plan, "nodes");
    const long long moved = json_int(plan, "disconnect", 0);
    if (!moved)
        text_add(&c->out, "The connections are even.\n");
    else if (call_is_dry_run(c))
        text_printf(&c->out, "This would disconnect %lld clients.\n", moved);
    else
        text_printf(&c->out, "Disconnecting %lld clients, at most %lld a second on each node.\n", moved,
                    (long long)json_int(plan, "rate", 0));
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        text_shown(&c->out, json_bytes(row, "node"));
        text_printf(&c->out, " connections=%lld disconnect=%lld%s\n",
                    (long long)json_int(row, "connections", 0), (long long)json_int(row, "disconnect", 0),
                    json_bool(row, "draining", false) ? " draining" : "");
    }
}

static void rebalance(struct call *c)
{
    json_t *body = rate_body_new(c, REBALANCE_RATE_MAX);
    if (body && call_is_dry_run(c))
        api_request_named(c, API_GET, "/rebalance", NULL, plan_put);
    else if (body)
        api_request_named(c, API_POST, "/rebalance", json_incref(body), plan_put);
    else if (c->parsed.options_n == 1 && !call_is_dry_run(c) && call_has(c, "--stop"))
        api_request_named(c, API_DELETE, "/rebalance", NULL, NULL);
    else
        call_misused(c);
    json_decref(body);
}

static void zones_list(struct call *c)
{
    api_request_named(c, API_GET, "/cluster/zones", NULL, NULL);
}

const struct command commands_node_control[] = {
    {"cluster", "drain-node", "<name> [--rate N] [--copies] [--stop]",
     "Drain any node, as cluster drain does this one", 1, 4, COMMAND_CHANGES, .run = drain_node,
     .does = "stop/Stopped the drain of {0}{--stop}|drain the node {0}",
     .misuse = "Usage: cluster drain-node <name> [--rate CLIENTS_PER_SECOND] [--copies] | <name> --stop"},
    {"cluster", "rebalance", "[--rate N] [--dry-run] [--stop]",
     "Disconnect the clients that nodes have above their share; --dry-run only counts them", 0, 3,
     COMMAND_CHANGES, .run = rebalance, .does = "stop/Stopped rebalancing{--stop}|rebalance the connections",
     .misuse = "Usage: cluster rebalance [--rate CLIENTS_PER_SECOND] [--dry-run] | --stop"},
    {"cluster", "zones", "", "List the zones, and the partitions that depend on each", 0, 0, COMMAND_LOOKS,
     .run = zones_list},
    {0},
};
