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
    bool is_json = c->args_n && strcmp(c->args[0], "--json") == 0;
    if (c->args_n && !is_json && !call_has(c, "--verbose"))
        call_fail(c, "Usage: cluster status [--json|--verbose]");
    else
        status_put(c, is_json ? FORMAT_JSON : FORMAT_TEXT);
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
    if (c->args_n && strcmp(c->args[0], "--accept-loss") != 0) {
        call_fail(c, "Usage: cluster recover [--accept-loss]");
    } else if (!lost) {
        call_fail(c, "No partition is lost. A node that is down counts as lost only after cluster forget.");
    } else if (!c->args_n) {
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

static bool drain_args_read(const struct call *c, struct drain_args *a)
{
    *a = (struct drain_args){.rate = c->env->conf.drain_rate};
    for (uint32_t i = 0; i < c->args_n; i++) {
        const char *word = c->args[i], *value = i + 1 < c->args_n ? c->args[i + 1] : "";
        if (strcmp(word, "--stop") == 0) {
            a->is_stop = true;
            continue;
        }
        if (strcmp(word, "--copies") == 0) {
            a->gives_copies = true;
            continue;
        }
        bool ok = (strcmp(word, "--rate") == 0 && cluster_number_read(value, DRAIN_RATE_MAX, &a->rate)) ||
                  (strcmp(word, "--wait") == 0 && cluster_number_read(value, WAIT_S_MAX, &a->wait_s));
        if (!ok)
            return false;
        i++;
    }
    return !a->is_stop || c->args_n == 1;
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
        call_fail(c, "Usage: cluster drain [--rate CLIENTS_PER_SECOND] [--wait SECONDS] [--copies] | --stop");
    else if (a.is_stop)
        API_REQUEST(c, API_DELETE, path, .params = {self}, .is_local = true);
    else
        API_REQUEST(
            c, API_POST, path, .params = {self}, .is_local = true, .put = drain_begun_put,
            .body = json_pack("{si sb sb}", "rate", (int)a.rate, "copies", a.gives_copies, "force", true));
}

const struct command commands_cluster[] = {
    {"cluster", "status", "[--json|--verbose]", "Show all nodes, and the links of this one to them", 0, 1,
     COMMAND_LOOKS, status},
    {"cluster", "metrics", "", "Show what was counted between this node and the others", 0, 0, COMMAND_ROWS,
     metrics},
    {"cluster", "pending", "",
     "List the nodes that may lack this node's changes of users, ACL entries, bans and rules", 0, 0,
     COMMAND_LOOKS, pending},
    {"cluster", "local-sessions", "", "Count this node's persistent sessions that are not replicated yet", 0,
     0, COMMAND_ROWS, command_local_sessions},
    {"cluster", "init", "[--address IP] [--name NAME]",
     "Make this node the first of a cluster, and print a command with which others join", 0, 4,
     COMMAND_CHANGES, command_init},
    {"cluster", "token", "[<ttl>] [--json]",
     "Print a command with which new nodes join; it expires after 1h, or after <ttl>", 0, 2, COMMAND_CHANGES,
     command_token},
    {"cluster", "join", "<ip:port> [--dry-run]",
     "Join the cluster of another node; --dry-run only names what would be given up", 1, 6, COMMAND_CHANGES,
     command_join},
    {"cluster", "hold", "<seconds>|--stop [--all-nodes]",
     "Disconnect all clients and take no messages, as cluster join does while it moves sessions", 1, 2,
     COMMAND_CHANGES | COMMAND_NODES | COMMAND_NEEDS_ALL, command_hold},
    {"cluster", "leave", "", "Take this node out of the cluster until it is started again", 0, 0,
     COMMAND_CHANGES, leave},
    {"cluster", "forget", "<name|id>", "Take out a dead node that will not come back", 1, 1, COMMAND_CHANGES,
     forget},
    {"cluster", "force-leave", "<name|id>", "Same as cluster forget", 1, 1, COMMAND_CHANGES, forget},
    {"cluster", "recover", "[--accept-loss]", "Recover sessions that have lost their quorum permanently", 0,
     1, COMMAND_CHANGES, recover},
    {"cluster", "drain", "[--rate N] [--wait SECONDS] [--copies] [--stop]",
     "Move all clients to the other nodes, before maintenance; with --copies, its replicas too", 0, 5,
     COMMAND_CHANGES, drain},
    {0},
};
