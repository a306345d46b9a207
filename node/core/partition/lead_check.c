/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/lead_check.h"

#include "node/core/partition/state.h"
#include "node/core/shard_i.h"

bool partition_lead_check(struct partition *p)
{
    if (p->lead_check.stored == shard_link_changes(p->shard) || !peers_members(&p->shard->node->peers))
        return true;
    p->lead_check.is_awaited = p->must_commit = true;
    p->persist.urgent = 1;
    return false;
}
