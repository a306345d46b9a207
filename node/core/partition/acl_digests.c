/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/acl_digests.h"

#include "node/core/access/gate.h"
#include "node/core/shard_i.h"

void acl_digests_tick(struct shard *sh)
{
    struct partitions *all = sh->partitions;
    for (uint32_t peer = 0; sh->number == 0 && peer < PEERS_MAX; peer++) {
        const uint64_t digest = gate_digest(sh, all->links[peer].features);
        if (all->acl_digests[peer].told == digest || !link_has_verdicts(all, peer))
            continue;
        all->acl_digests[peer].told = digest;
        SEND_TO_NODE(sh, peer, acl_digest, .digest = digest);
    }
}

void acl_digests_on_message(struct shard *sh, const struct shard_message *m)
{
    sh->partitions->acl_digests[m->peer].heard = m->acl_digest.digest;
    sh->partitions->acl_digests[m->peer].features = sh->partitions->links[m->peer].features;
}

void acl_digests_on_break(struct shard *sh, uint32_t peer, bool is_other_member)
{
    sh->partitions->acl_digests[peer].told = 0;
    if (is_other_member)
        sh->partitions->acl_digests[peer].heard = 0;
}

bool acl_is_shared_with(const struct shard *sh, uint64_t member)
{
    const struct partitions *all = sh->partitions;
    for (uint32_t peer = 0; peer < LINKS; peer++)
        if (all->links[peer].member == member)
            return peer == LINK_SELF ||
                   all->acl_digests[peer].heard == gate_digest(sh, all->acl_digests[peer].features);
    return false;
}
