/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/nodes/command_cluster.h"

#include "node/admin/api_parts.h"
#include "node/admin/command/api_request.h"
#include "node/admin/kit/replication_view.h"
#include "node/admin/nodes/cluster_text.h"
#include "node/admin/nodes/node_control.h"
#include "node/admin/nodes/stop_permit.h"
#include "node/admin/replica/pending.h"
#include "proto/base/clock.h"

#include <stdlib.h>

/* The commands about the other nodes. The cluster thread is asked and answers within a turn of its loop. */

enum { POLL_MS = 100, TELL_MS = 1000, WAIT_S_MAX = 24 * 3600 };

/* ---- status --------------------------------------------------------------------------------------- */

enum format { FORMAT_TEXT, FORMAT_JSON };

static void report_put(struct call *c, enum format format, const struct cluster_report *r)
{
    if (format == FORMAT_JSON)
        json_line_put(&c->out, cluster_json(r));
    else
        cluster_text_put(&c->out, r);
}

/* A node that is alone is all of its cluster. */
static void status_put(struct call *c, enum format format)
{
    const struct admin_conf *conf = &c->env->conf;
    struct mesh_info info;
    struct cluster_report r = {.node = node_conf(conf->node)->name,
                               .cluster = conf->cluster_name,
                               .replication = conf->replication,
                               .mono_ms = mono_ms(),
                               .wall_ms = wall_ms()};
    if (!conf->cluster) {
        report_put(c, format, &r);
    } else if (cluster_info(c, &info)) {
        r.info = &info;
        report_put(c, format, &r);
        free(info.peers);
    }
}

void cluster_status_put(struct call *c)
{
    status_put(c, FORMAT_TEXT);
}

static void status(struct call *c)
{
    status_put(c, call_has(c, "--json") ? FORMAT_JSON : FORMAT_TEXT);
}

static void metrics(struct call *c)
{
    if (c->env->conf.cluster)
        figures_put(c, "cluster.");
    else
        call_fail(c, "This node is not part of a cluster.");
}

/* ---- pending ---------------------------------------------------------------------------------------- */

enum { PENDING_POLL_MS = 5 };

static void asked_count(void *arg, const char *node, enum tables_peer_state state)
{
    (void)node;
    *(uint32_t *)arg += state == TABLES_PEER_ASKED;
}

static void pending_put(void *arg, const char *node, enum tables_peer_state state)
{
    struct call *c = arg;
    text_escaped(&c->out, bytes_str(node), "");
    text_add(&c->out, state == TABLES_PEER_NO_TABLES
                          ? " has no HTTP API, and takes only bans until it is upgraded\n"
                          : " does not answer, and gets the changes when it is back\n");
}

static bool pending_wait(struct call *c)
{
    uint32_t asked = 0;
    if (mono_ms() < c->waiting.until_ms)
        pending_each(c->env, asked_count, &asked);
    if (!asked)
        pending_each(c->env, pending_put, c);
    c->wait_ms = asked ? PENDING_POLL_MS : 0;
    return asked != 0;
}

static void pending(struct call *c)
{
    if (!c->env->conf.cluster)
        return;
    replica_probe(c->env->api->replica, NULL, NULL);
    c->waiting.until_ms = mono_ms() + TABLES_WAIT_MS;
    c->produce = pending_wait;
}

/* ---- leave ---------------------------------------------------------------------------------------- */

static void leave_call(struct mesh *m, void *arg)
{
    (void)arg;
    mesh_leave(m);
}

static void leave(struct call *c)
{
    if (cluster_ask(c, leave_call, NULL))
        text_add(&c->out, "Leave the cluster successfully.\n"
                          "The node serves only clients with clean sessions until it is started again.\n");
}

/* ---- forget --------------------------------------------------------------------------------------- */

static void forget(struct call *c)
{
    API_REQUEST(c, API_DELETE, "/nodes/{node}", .params = {c->args[0]}, .says_not_found = true);
}

/* ---- recover -------------------------------------------------------------------------------------- */

enum { RECOVER_MS = 20000 };

static bool recover_wait(struct call *c)
{
    const struct replication_ops *ops = c->env->conf.replication;
    struct replication_status s;
    ops->status(ops->ctx, &s);
    if (s.state <= REPLICATION_DEGRADED || mono_ms() >= c->waiting.until_ms) {
        c->status = s.state > REPLICATION_DEGRADED;
        replication_text_put(&c->out, ops);
        return false;
    }
    ops->recover(ops->ctx);
    c->wait_ms = POLL_MS;
    return true;
}

static void recover(struct call *c)
{
    const struct replication_ops *ops = c->env->conf.replication;
    struct replication_status s = {0};
    uint32_t empty = 0;
    if (ops)
        ops->status(ops->ctx, &s);
    for (uint32_t i = 0; i < s.partitions_n; i++)
        empty += s.partitions[i].state == REPLICATION_LOST && !s.partitions[i].has_copy;
    const uint32_t lost = replication_count(&s, REPLICATION_LOST);
    if (!lost) {
        call_fail(c, "No partition is lost. A node that is down counts as lost only after cluster forget.");
    } else if (!call_has(c, "--accept-loss")) {
        c->status = 1;
        text_printf(
            &c->out,
            "%u partitions would go on from their longest copy, and may lose their newest messages and "
            "sessions.\n%u partitions have no copy left, and would start empty.\n"
            "To do so: covey ctl cluster recover --accept-loss\n",
            lost - empty, empty);
    } else {
        c->waiting.until_ms = mono_ms() + RECOVER_MS;
        c->produce = recover_wait;
    }
}

/* ---- drain ---------------------------------------------------------------------------------------- */

struct drain_args {
    uint32_t rate;
    uint32_t wait_s;
    bool is_stop, gives_copies;
};

static void drain_left_put(struct call *c, uint64_t left, bool is_needed, const json_t *awaited)
{
    text_printf(&c->out, "left=%llu%s", (unsigned long long)left,
                is_needed ? "; the copies of sessions on this node are still needed" : "");
    if (json_array_size(awaited)) {
        text_add(&c->out, ": it waits for ");
        json_names_put(&c->out, awaited);
    }
    text_add(&c->out, "\n");
}

/* Returns whether the wait goes on. */
static bool drain_look(struct call *c, const struct mesh_info *info, json_t *awaited)
{
    const uint64_t now = mono_ms();
    const bool is_hopeless = !node_has_successor(info), is_needed = !stop_permit_is_valid(c->env, awaited);
    if (info->drain_left == 0 && !is_needed) {
        text_add(&c->out, "All clients and sessions are moved.\n");
        return false;
    }
    if (!info->is_draining || is_hopeless) {
        if (info->is_draining && c->waiting.has_begun_drain)
            (void)node_drain_set(c->env, &(struct node_drain){0});
        call_fail(c, is_hopeless ? "There is no other node that takes clients." : "The drain was stopped.");
        return false;
    }
    if (now >= c->waiting.until_ms) {
        c->status = 1;
        text_add(&c->out, "The time is over; ");
        drain_left_put(c, info->drain_left, is_needed, awaited);
        return false;
    }
    if (now - c->waiting.told_ms >= TELL_MS) {
        c->waiting.told_ms = now;
        drain_left_put(c, info->drain_left, is_needed, awaited);
    }
    c->wait_ms = POLL_MS;
    return true;
}

static bool drain_wait(struct call *c)
{
    struct mesh_info info;
    if (!cluster_info(c, &info))
        return false;
    json_t *awaited = json_array();
    const bool goes_on = drain_look(c, &info, awaited);
    json_decref(awaited);
    free(info.peers);
    return goes_on;
}

bool cluster_number_read(const char *text, unsigned long most, uint32_t *out)
{
    char *end;
    unsigned long v = strtoul(text, &end, 10);
    *out = (uint32_t)v;
    return text[0] >= '0' && text[0] <= '9' && *end == 0 && v >= 1 && v <= most;
}

bool cluster_option_read(const struct call *c, const char *option, unsigned long most, uint32_t *out)
{
    return !call_has(c, option) || cluster_number_read(call_option(c, option), most, out);
}

static bool drain_args_read(const struct call *c, struct drain_args *a)
{
    *a = (struct drain_args){.rate = c->env->conf.drain_rate,
                             .is_stop = call_has(c, "--stop"),
                             .gives_copies = call_has(c, "--copies")};
    return cluster_option_read(c, "--rate", DRAIN_RATE_MAX, &a->rate) &&
           cluster_option_read(c, "--wait", WAIT_S_MAX, &a->wait_s) &&
           (!a->is_stop || c->parsed.options_n == 1);
}

static void drain_begun_put(struct call *c, const struct api_call *result)
{
    const uint32_t delay_ms = (uint32_t)json_int(result->answer, "delay", 0);
    struct drain_args a;
    (void)drain_args_read(c, &a);
    if (delay_ms)
        text_printf(&c->out,
                    "/readyz answers 503 now. The node serves on for %u s, so that load balancers notice.\n",
                    delay_ms / 1000);
    text_printf(&c->out, "Moving %u clients a second to the other nodes%s.\n", a.rate,
                delay_ms ? " after that" : "");
    if (a.wait_s) {
        c->waiting.told_ms = mono_ms();
        c->waiting.until_ms = c->waiting.told_ms + delay_ms + (uint64_t)a.wait_s * 1000;
        c->produce = drain_wait;
    }
}

/* A node is drained before it stops, so the command also works on the last one. */
static void drain(struct call *c)
{
    const char *path = "/nodes/{node}/drain", *self = node_conf(c->env->conf.node)->name;
    struct drain_args a;
    c->waiting.has_begun_drain = node_drain_state(c->env) == NODE_SERVING;
    if (!drain_args_read(c, &a))
        call_misused(c);
    else if (a.is_stop)
        API_REQUEST(c, API_DELETE, path, .params = {self}, .is_local = true);
    else
        API_REQUEST(
            c, API_POST, path, .params = {self}, .is_local = true, .put = drain_begun_put,
            .body = json_pack("{si sb sb}", "rate", (int)a.rate, "copies", a.gives_copies, "force", true));
}

const struct command commands_cluster[] = {
    {"cluster", "status", "[--json|--verbose]", "Show all nodes, and the links of this one to them", 0, 1,
     COMMAND_LOOKS, .run = status, .local = COMMAND_LOCAL_NODES},
    {"cluster", "metrics", "", "Show what was counted between this node and the others", 0, 0, COMMAND_ROWS,
     .run = metrics},
    {"cluster", "pending", "",
     "List the nodes that may lack this node's changes of users, ACL entries, bans and rules", 0, 0,
     COMMAND_LOOKS, .run = pending},
    {"cluster", "local-sessions", "", "Count this node's persistent sessions that are not replicated yet", 0,
     0, COMMAND_ROWS, .run = command_local_sessions},
    {"cluster", "init", "[--address IP] [--name NAME] [--ttl DURATION] [--share|--no-share]",
     "Make this node the first of a cluster, and print a command with which others join", 0, 4,
     COMMAND_CHANGES, .run = command_init,
     .does = "restart this node as the first of a cluster, unless it is in one, and print a join token",
     .local = COMMAND_LOCAL_INIT,
     .misuse = "Usage: covey cluster init [--address IP[:PORT]] [--name NAME] [--ttl DURATION] "
               "[--share|--no-share]"},
    {"cluster", "token", "[<ttl>] [--json]",
     "Print a command with which new nodes join; it expires after 1h, or after <ttl>", 0, 2, COMMAND_CHANGES,
     .run = command_token, .does = "make a join token", .misuse = JOIN_TTL_TEXT},
    {"cluster", "join", "<ip:port> [--dry-run]",
     "Join the cluster of another node; --dry-run only names what would be given up", 1, 6, COMMAND_CHANGES,
     .run = command_join, .does = "join the other node's cluster", .local = COMMAND_LOCAL_JOIN,
     .unlisted = "[<rest of a token>...] [--address IP] [--name NAME] [" JOIN_MERGE_WORD "]"},
    {"cluster", "hold", "<seconds>|--stop [--all-nodes]",
     "Disconnect all clients and take no messages, as cluster join does while it moves sessions", 1, 2,
     COMMAND_CHANGES | COMMAND_NODES | COMMAND_NEEDS_ALL, .run = command_hold,
     .does = "disconnect all clients, and take no messages for {0} s|take clients and messages again"},
    {"cluster", "leave", "", "Take this node out of the cluster until it is started again", 0, 0,
     COMMAND_CHANGES, .run = leave, .does = "take this node out of the cluster"},
    {"cluster", "forget", "<name|id>", "Take out a dead node that will not come back", 1, 1, COMMAND_CHANGES,
     .run = forget, .does = "remove/Removed the node {0} from the cluster",
     COMMAND_ASKS("Nodes of this name", "/nodes", "node", .is_whole = true)},
    {"cluster", "force-leave", "<name|id>", "Same as cluster forget", 1, 1, COMMAND_CHANGES, .run = forget,
     .does = "remove/Removed the node {0} from the cluster",
     COMMAND_ASKS("Nodes of this name", "/nodes", "node", .is_whole = true)},
    {"cluster", "recover", "[--accept-loss]", "Recover sessions that have lost their quorum permanently", 0,
     1, COMMAND_CHANGES, .run = recover,
     .does =
         "recover the lost partitions, without what no replica has{--accept-loss}|count the lost partitions"},
    {"cluster", "drain", "[--rate N] [--wait SECONDS] [--copies] [--stop]",
     "Move all clients to the other nodes, before maintenance; with --copies, its replicas too", 0, 5,
     COMMAND_CHANGES, .run = drain, .does = "stop/Stopped the drain of this node{--stop}|drain this node",
     .local = COMMAND_LOCAL_DRAIN,
     .misuse = "Usage: cluster drain [--rate CLIENTS_PER_SECOND] [--wait SECONDS] [--copies] | --stop"},
    {0},
};
