/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/acl_digests.h"

#include "node/core/access/gate_digest.h"
#include "node/core/shard_i.h"

static void digest_tell(struct shard *sh, uint32_t peer)
{
    struct partitions *all = sh->partitions;
    if (sh->number != 0 || !link_has_verdicts(all, peer))
        return;
    const uint64_t digest = gate_digest(sh, all->links[peer].features);
    if (all->acl_digests[peer].told == digest)
        return;
    all->acl_digests[peer].told = digest;
    SEND_TO_NODE(sh, peer, acl_digest, .digest = digest);
}

static bool heard_config_is(const struct peer_acl *a, uint64_t digest)
{
    return gate_digest_config(a->heard, a->features) == gate_digest_config(digest, a->features);
}

static bool config_differs(const struct shard *sh, const struct peer_acl *a)
{
    return a->had_other_config && !heard_config_is(a, gate_digest(sh, a->features));
}

void acl_digests_tick(struct shard *sh)
{
    for (uint32_t peer = 0; peer < PEERS_MAX; peer++) {
        struct peer_acl *a = &sh->partitions->acl_digests[peer];
        a->had_other_config = config_differs(sh, a);
        digest_tell(sh, peer);
    }
}

/* A node answers a new configuration with its own digest. So the sender learns whether this node runs on with
 * another one. A node that is down does not answer, and has only missed the change. */
void acl_digests_on_message(struct shard *sh, const struct shard_message *m)
{
    struct peer_acl *a = &sh->partitions->acl_digests[m->peer];
    if (!heard_config_is(a, m->acl_digest.digest))
        a->told = 0;
    a->heard = m->acl_digest.digest;
    a->features = sh->partitions->links[m->peer].features;
    a->had_other_config = !heard_config_is(a, gate_digest(sh, a->features));
    digest_tell(sh, m->peer);
}

void acl_digests_on_break(struct shard *sh, uint32_t peer, bool is_other_member)
{
    struct peer_acl *a = &sh->partitions->acl_digests[peer];
    a->told = 0;
    if (is_other_member)
        *a = (struct peer_acl){0};
}

/* Returns LINKS if this node has no link for the member. */
static uint32_t link_of(const struct partitions *all, uint64_t member)
{
    uint32_t peer = 0;
    while (peer < LINKS && all->links[peer].member != member)
        peer++;
    return peer;
}

bool acl_is_shared_with(const struct shard *sh, uint64_t member)
{
    const uint32_t peer = link_of(sh->partitions, member);
    if (peer >= PEERS_MAX)
        return peer == LINK_SELF;
    const struct peer_acl *a = &sh->partitions->acl_digests[peer];
    return a->heard == gate_digest(sh, a->features);
}

bool acl_config_differs_on(const struct shard *sh, uint64_t member)
{
    const uint32_t peer = link_of(sh->partitions, member);
    return peer < PEERS_MAX && config_differs(sh, &sh->partitions->acl_digests[peer]);
}
