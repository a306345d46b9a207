/* SPDX-License-Identifier: Apache-2.0 */
/* `covey ctl cluster join` and `cluster hold`. The command line leads a merge through its steps. */
#include "cluster/io/join_token.h"
#include "cluster/io/sockaddr.h"
#include "node/admin/nodes/command_cluster.h"
#include "node/backup/left_out.h"
#include "node/backup/missing_access.h"
#include "node/core/partition/status.h"
#include "node/mesh/mesh.h"
#include "proto/base/clock.h"

#include <stdlib.h>

enum { POLL_MS = 100, JOIN_MS = 5000, RESTART_MS = 20000, HOLD_S_MAX = 24 * 3600 };

/* ---- hold ---- */

static void hold_call(struct mesh *m, void *ms)
{
    mesh_hold(m, *(uint32_t *)ms);
}

/* Status 0 says that the node has been held since the last call, and that nothing moves on it any more. */
void command_hold(struct call *c)
{
    struct mesh_info info;
    uint32_t seconds = 0;
    if (c->args_n + call_has(c, "--stop") != 1 ||
        (c->args_n && !cluster_number_read(c->args[0], HOLD_S_MAX, &seconds))) {
        call_misused(c);
        return;
    }
    uint32_t ms = seconds * 1000;
    if (!cluster_info(c, &info))
        return;
    free(info.peers);
    if (!cluster_ask(c, hold_call, &ms))
        return;
    c->status = ms && (!info.is_held || info.drain_left);
    text_escaped(&c->out, bytes_str(info.self.name), "");
    text_add(&c->out, !ms ? ": serves\n" : c->status ? ": clients or messages are left\n" : ": held\n");
}

/* ---- join ---- */

static void join_call(struct mesh *m, void *arg)
{
    mesh_join(m, arg);
}

static bool is_linked(const struct mesh_info *info, const struct net_addr *addr)
{
    for (uint32_t i = 0; i < info->peers_n; i++)
        if (info->peers[i].is_linked && net_addr_eq(&info->peers[i].member.addr, addr))
            return true;
    return false;
}

static bool is_stranger(const struct mesh_info *info, const struct net_addr *addr)
{
    for (uint32_t i = 0; i < info->strangers_n; i++)
        if (net_addr_eq(&info->strangers[i], addr))
            return true;
    return false;
}

/* NULL: all members are linked. */
static const char *absent_find(const struct mesh_info *info)
{
    for (uint32_t i = 0; i < info->peers_n; i++)
        if (!info->peers[i].is_linked)
            return info->peers[i].member.name;
    return NULL;
}

static void merge_offer(struct call *c, const struct mesh_info *info)
{
    const struct replication_ops *ops = c->env->conf.replication;
    const char *absent = absent_find(info);
    struct replication_status s;
    ops->status(ops->ctx, &s);
    c->status = s.state > REPLICATION_DEGRADED || absent ? 1 : JOIN_NEEDS_MERGE;
    text_add(&c->out, "Both clusters have sessions.\n");
    if (s.state > REPLICATION_DEGRADED) {
        text_add(&c->out, "Those of this one have no quorum, and cannot move. Type the command on a node of "
                          "the other cluster.\n");
    } else if (absent) {
        text_add(&c->out, "To move those of this one, all its nodes must run. Start or forget ");
        text_escaped(&c->out, bytes_str(absent), "");
        text_add(&c->out, ".\n");
    }
}

static bool join_wait(struct call *c)
{
    char text[NET_ADDR_TEXT_N];
    struct mesh_info info;
    if (!cluster_info(c, &info))
        return false;
    const bool is_late = mono_ms() >= c->waiting.until_ms + (info.awaits_merge ? RESTART_MS : 0);
    if (is_linked(&info, &c->waiting.addr) && (is_late || !info.awaits_merge || !absent_find(&info))) {
        text_add(&c->out, JOIN_DONE_TEXT);
        cluster_status_put(c);
    } else if (is_stranger(&info, &c->waiting.addr)) {
        merge_offer(c, &info);
    } else if (is_late) {
        c->status = 1;
        text_printf(&c->out, "No node with the address %s has answered yet; this one goes on trying.\n",
                    net_addr_text(text, &c->waiting.addr));
    } else {
        c->wait_ms = POLL_MS;
        free(info.peers);
        return true;
    }
    free(info.peers);
    return false;
}

/* Which side gives way is decided when the nodes meet, so only the records of this side can be named. */
static void join_preview(struct call *c)
{
    struct text own = {0};
    if (!c->env->conf.cluster) {
        call_fail(c, "This node is not part of a cluster.");
        return;
    }
    left_out_describe(c->env, &own);
    text_add(&c->out,
             "Of two clusters that have never been one, one gives up its users, API keys, ACL entries, "
             "bans, rules and connectors:\nthe one without a chosen dashboard password, else the "
             "one without records, else the smaller one, else the one that has started later.\nIts nodes "
             "save them as "
             "left-out-*.export in their data directories, for covey ctl import.\n");
    text_add(&c->out, own.n ? "This side would give up:\n" : "This side has nothing to give up.\n");
    text_append(&c->out, bytes_of(own.p, own.n));
    text_add(&c->out,
             "All sessions are kept. If both clusters have some, all nodes of this one disconnect their "
             "clients and\nstart again. Otherwise the nodes of a cluster without sessions start again.\n");
    text_fini(&own);
}

struct merging {
    const struct net_addr *stranger;
    enum err e;
};

static void merge_call(struct mesh *m, void *arg)
{
    struct merging *g = arg;
    g->e = mesh_merge(m, g->stranger);
}

static void merge(struct call *c)
{
    struct merging g = {&c->waiting.addr, OK};
    if (cluster_ask(c, merge_call, &g) && g.e != OK)
        call_fail(c, g.e == ERR_AGAIN ? "The node is not held."
                                      : "No node of another cluster has this address.");
}

/* Fails the call on a node that has left, since that dials nobody. */
static bool has_left_check(struct call *c)
{
    struct mesh_info info = {0};
    cluster_view_info(c->env->conf.cluster, &info);
    free(info.peers);
    if (info.self.state == MEMBER_LEFT)
        call_fail(c, "This node has left the cluster. Restart it, and it is a member again.");
    return info.self.state == MEMBER_LEFT;
}

/* Fails the call on a restored node that lacks its access control, since other nodes would serve its data. */
static bool awaits_access_check(struct call *c)
{
    const bool awaits = missing_access_is_awaited(c->env);
    if (awaits)
        call_fail(c,
                  "This restored node cannot join: it lacks the access control of its backup, and the "
                  "cluster would serve its data without it.\n"
                  "Set the keys that covey ctl health names, here and on the cluster's nodes, and reload.\n"
                  "To join without them, delete the file " RESTORED_ACCESS_FILE " in the data directory.");
    return awaits;
}

/* Names are left to the configuration: a name server that does not answer would hold up everything here. */
void command_join(struct call *c)
{
    if (has_left_check(c) || awaits_access_check(c))
        return;
    if (strstr(c->args[0], JOIN_TOKEN_PREFIX)) {
        command_join_by_token(c);
    } else if (!net_addr_parse(&c->waiting.addr, c->args[0], 0) || net_addr_is_any(&c->waiting.addr)) {
        call_fail(c, "The address must be IP:PORT such as 10.0.0.1:7946; names go into "
                     "cluster.static.seeds of the configuration.");
    } else if (call_is_dry_run(c)) {
        join_preview(c);
    } else if (call_has(c, JOIN_MERGE_WORD)) {
        merge(c);
    } else if (c->args_n > 1 || c->parsed.options_n) {
        call_misused(c);
    } else if (cluster_ask(c, join_call, &c->waiting.addr)) {
        text_add(&c->out,
                 "Of two clusters that have never been one, the users, API keys and bans of the smaller "
                 "one are left out;\nits logs name them.\n");
        c->waiting.until_ms = mono_ms() + JOIN_MS;
        c->produce = join_wait;
    }
}
