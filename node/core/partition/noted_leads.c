/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/noted_leads.h"

#include "node/core/shard_i.h"

void noted_leads_add(struct noted_leads *leads, const struct shard *sh)
{
    const struct partitions *all = sh->partitions;
    for (uint32_t i = 0; all && !all->outage.has_no_groups && i < sh->node->conf.partitions.count; i++) {
        leads->partitions |= 1ull << i;
        if (all->led[i])
            leads->of[i] = (struct noted_lead){.lead = all->led[i]->lead, .shard = sh->number};
    }
}

static bool was_leader(const struct noted_lead *noted, const struct shard *sh)
{
    return noted->lead.epoch && noted->shard == sh->number;
}

struct partition *noted_leads_kept(const struct noted_leads *leads, const struct shard *sh, uint32_t number)
{
    const struct noted_lead *noted = &leads->of[number];
    return was_leader(noted, sh) ? partition_led(sh->partitions, &noted->lead) : NULL;
}

bool noted_leads_have_moved(const struct noted_leads *leads, const struct shard *sh, uint32_t number)
{
    if (!sh->partitions)
        return false;
    const bool is_leader = sh->partitions->led[number];
    return (is_leader || was_leader(&leads->of[number], sh)) && !noted_leads_kept(leads, sh, number);
}
