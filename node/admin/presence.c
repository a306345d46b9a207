/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/presence.h"

#include "node/admin/kit/ask.h"
#include "node/core/partition/state.h"
#include "node/core/partition/status.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "proto/base/clock.h"

struct question {
    struct bytes client_id;
    unsigned bits;
};

static void on_question(struct shard *sh, void *arg)
{
    struct question *q = arg;
    const struct session *s = session_find_any(sh, q->client_id);
    q->bits |= (sh->partitions->led[node_partition(sh->node, q->client_id)] ? PRESENCE_LEADER : 0U) |
               (session_find_proxy(sh, q->client_id) ? PRESENCE_EDGE : 0U) |
               (s && s->conn ? PRESENCE_ATTACHED : 0U);
}

unsigned presence_get(const struct admin_env *env, struct bytes client_id)
{
    struct question q = {client_id, 0};
    if (!env->conf.replication || !node_conf(env->conf.node)->partitions.count)
        return PRESENCE_CERTAIN;
    const uint32_t home = node_home(env->conf.node, client_id);
    const uint32_t of_partition = node_partition_shard(env->conf.node, client_id);
    shard_ask(env->conf.io, home, on_question, &q);
    if (of_partition != home)
        shard_ask(env->conf.io, of_partition, on_question, &q);
    const uint32_t of_former = node_former_partition_shard(env->conf.node, client_id);
    if (of_former != home && of_former != of_partition)
        shard_ask(env->conf.io, of_former, on_question, &q);
    return q.bits;
}

unsigned presence_confirm(const struct admin_env *env, struct bytes client_id, unsigned before)
{
    const unsigned after = presence_get(env, client_id);
    return (before & after) | ((before | after) & PRESENCE_EDGE);
}

bool presence_expects_leader(const struct admin_env *env, uint64_t since_ms)
{
    const struct replication_ops *ops = env->conf.replication;
    struct replication_status status;
    if (!ops || mono_ms() - since_ms >= PRESENCE_WAIT_MS_MAX)
        return false;
    ops->status(ops->ctx, &status);
    return status.state <= REPLICATION_UNAVAILABLE; /* in the other states, no leader is about to come */
}

bool presence_is_unsettled(const struct admin_env *env, unsigned all, uint64_t since_ms)
{
    return !(all & PRESENCE_ATTACHED) && all != PRESENCE_LEADER && presence_expects_leader(env, since_ms);
}
