/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/import/pause.h"

#include <stdlib.h>

#include "node/core/roam/forward.h"
#include "node/core/session/pending.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"

/* A waiting client gets no PINGRESP either, and would give up its connection. */
enum { IMPORT_PAUSE_MS_MAX = 10000 };
enum { QOS_BITS_ALL = 7, QOS_BITS_ACKNOWLEDGED = 6 };

static bool is_any_node_importing(const struct peers *peers)
{
    return peers_get(&peers->shards_importing) ||
           peers_get(&peers->importing) & peers_get(&peers->live) & ~peers_get(&peers->absent);
}

/* The QoS levels, a bit each, that wait for imports: those that may reach a partition. A node that has served
 * local sessions keeps QoS 1 and 2 for partitions that have had no leader yet (stream_route()). */
static uint8_t qos_bits_paused(const struct shard *sh)
{
    const struct node *n = sh->node;
    const struct partition_outage *outage = &sh->partitions->outage;
    if (outage->is_local && !outage->has_no_groups) /* without a majority, no import would end */
        return 0;
    if ((uint32_t)__builtin_popcountll(peers_get(&n->peers.partitions_unknown)) < n->conf.partitions.count)
        return QOS_BITS_ALL;
    return sh->partitions->was_local && !outage->has_no_groups ? QOS_BITS_ACKNOWLEDGED : 0;
}

static void publishers_resume(struct shard *sh)
{
    struct import_pause *pause = &sh->partitions->import_pause;
    pause->qos_bits = 0;
    for (uint32_t i = 0; i < pause->waiting_n; i++)
        pending_release(sh, pause->waiting[i], RC_SUCCESS);
    pause->waiting_n = 0;
    forward_resume(sh);
}

void import_pause_update(struct shard *sh)
{
    struct import_pause *pause = &sh->partitions->import_pause;
    if (pause->is_over)
        return;
    const uint8_t qos_bits = is_any_node_importing(&sh->node->peers) ? qos_bits_paused(sh) : 0;
    if (!pause->qos_bits)
        pause->until_ms = sh->now_ms + IMPORT_PAUSE_MS_MAX;
    const bool is_late = qos_bits && sh->now_ms >= pause->until_ms;
    if (is_late && sh->number == 0)
        LOG(sh->node->conf.log, LOG_WARNING,
            "partition import slow what=\"publishers resume, and sessions that are not replicated yet may "
            "get duplicates\"");
    pause->is_over = is_late || (!qos_bits && !peers_get(&sh->node->peers.partitions_unknown));
    if (qos_bits && !pause->is_over)
        pause->qos_bits = qos_bits;
    else if (pause->qos_bits)
        publishers_resume(sh);
}

void import_pause_await(struct shard *sh, struct pending *pending)
{
    struct import_pause *pause = &sh->partitions->import_pause;
    pause->waiting =
        mem_room(pause->waiting, pause->waiting_n, &pause->waiting_cap, sizeof(struct pending *));
    pause->waiting[pause->waiting_n++] = pending;
}

void import_pause_fini(struct shard *sh)
{
    struct import_pause *pause = &sh->partitions->import_pause;
    for (uint32_t i = 0; i < pause->waiting_n; i++)
        pending_drop(pause->waiting[i]);
    free(pause->waiting);
}
