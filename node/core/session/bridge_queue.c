/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/session/bridge_queue.h"

#include "node/core/partition/broadcast.h"
#include "node/core/session/persist.h"
#include "node/core/session/session.h"

static struct bytes bridge_queue_name(const struct session *s)
{
    const uint32_t prefix_n = sizeof BRIDGE_ID_PREFIX - 1;
    return bytes_of(s->id + prefix_n, s->id_n - prefix_n);
}

static bool bridge_queue_is_orphaned(const struct session *s)
{
    return s->expiry_s && s->expiry_s < BRIDGE_SESSION_EXPIRY_S;
}

bool bridge_queue_on_offline(struct session *s)
{
    char name[LOG_ESCAPED_MAX];
    if (!bridge_queue_is_orphaned(s))
        return false;
    broadcasts_catch_up(s);
    if (!sendq_unfinished(s->q))
        return true;
    while (s->subs_n) {
        persist_sub_end(s->subs[0]);
        session_sub_del(s, s->subs[0]);
    }
    LOG(s->shard->node->conf.log, LOG_WARNING, "bridge queue orphaned bridge=%s messages=%llu expiry_s=%u",
        log_escape(name, bridge_queue_name(s)), (unsigned long long)sendq_unfinished(s->q), s->expiry_s);
    return false;
}

uint32_t bridge_queue_on_end(const struct session *s)
{
    char name[LOG_ESCAPED_MAX];
    const uint32_t n = (uint32_t)sendq_unfinished(s->q);
    if (n && s->expiry_s)
        LOG(s->shard->node->conf.log, LOG_WARNING, "bridge queue deleted bridge=%s messages=%u why=\"%s\"",
            log_escape(name, bridge_queue_name(s)), n,
            session_is_over(s) ? "no node has run its bridge, and it has expired"
                               : "an operator or local_clean_start has discarded it");
    return n;
}

bool bridge_queues_exist(const struct node *n, uint32_t shard)
{
    return __atomic_load_n(&n->shards[shard]->bridge_queues.n, __ATOMIC_RELAXED) != 0;
}

void bridge_queues_each(struct shard *sh, void (*fn)(void *ctx, const struct bridge_queue_info *info),
                        void *ctx)
{
    for (uint32_t i = 0; i < sh->bridge_queues.n; i++) {
        const struct session *s = sh->bridge_queues.v[i];
        const uint64_t expiry_ms = s->expiry_s * 1000ull;
        struct bridge_queue_info info = {.name = bridge_queue_name(s),
                                         .messages = sendq_unfinished(s->q),
                                         .is_connected = s->conn || s->awaits_edge,
                                         .is_orphaned = bridge_queue_is_orphaned(s)};
        if (!info.is_connected) {
            info.offline_ms = sh->wall_ms > s->since_ms ? sh->wall_ms - s->since_ms : 0;
            info.left_ms = expiry_ms > info.offline_ms ? expiry_ms - info.offline_ms : 0;
        }
        fn(ctx, &info);
    }
}
