/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/acl_digests.h"

#include "node/core/access/gate_i.h"
#include "node/core/roam/roster.h"
#include "node/core/shard_i.h"
#include "proto/rpc/version.h"

/* A change of all nodes, as by `reload --all-nodes`, reaches each of them within this time. */
enum { SETTLE_MS = 5000 };
enum { REPEAT_MS = SETTLE_MS + WHEEL_TICK_MS };

/* These bits of a digest stand for a node's configuration. They leave out the entries of the built-in
 * database, which all nodes get in time. The digest of 0.4.0 has no such part. */
static const uint64_t digest_config_bits = UINT32_MAX;

static uint64_t digest_with_settings(const struct shard *sh, uint64_t of_acl, uint64_t features)
{
    const uint64_t of_sources = features & RPC_FEATURE_RIGHTS ? sh->reviews.changes.acl_sources : 0;
    const uint64_t of_grantors = rpc_features_have_0_5(features) ? gate_grantors(&sh->gate) : 0;
    return (of_acl + of_sources + of_grantors) << 3 | (uint64_t)gate_asks_others(&sh->gate) << 2 |
           (uint64_t)sh->settings->acl_lets_unmatched << 1 | 1;
}

/* Equal on two nodes whose ACLs give a client the same verdicts. features: of the link to the other node,
 * since release 0.3.0 leaves out the user sources, and 0.4.0 the kind of grantor. */
static uint64_t own_digest(const struct shard *sh, uint64_t features)
{
    const struct acl_digests d = acl_digests(sh->gate.is_stand_in ? NULL : sh->gate.acl);
    if (!rpc_features_have_0_5(features))
        return digest_with_settings(sh, d.of_bytes, features);
    return (digest_with_settings(sh, d.of_entries, features) & ~digest_config_bits) |
           (digest_with_settings(sh, d.of_file, features) & digest_config_bits);
}

static bool heard_config_is(const struct peer_acl *a, uint64_t digest)
{
    const uint64_t bits = rpc_features_have_0_5(a->features) ? digest_config_bits : UINT64_MAX;
    return (a->heard & bits) == (digest & bits);
}

/* The digest is repeated as long as the configurations differ. */
static void digest_tell(struct shard *sh, uint32_t peer)
{
    struct partitions *all = sh->partitions;
    if (sh->number != 0 || !link_has_verdicts(all, peer))
        return;
    struct peer_acl *a = &all->acl_digests[peer];
    const uint64_t digest = own_digest(sh, all->links[peer].features);
    const bool is_repeat_due = a->heard && !heard_config_is(a, digest) && sh->now_ms >= a->repeat_ms;
    if (a->told == digest && !is_repeat_due)
        return;
    a->told = digest;
    if (sh->now_ms >= a->repeat_ms)
        a->repeat_ms = sh->now_ms + REPEAT_MS;
    SEND_TO_NODE(sh, peer, acl_digest, .digest = digest);
}

/* After a restart, only the roster's flag counts until the peer's digest comes. */
static bool config_differs(const struct shard *sh, uint32_t peer)
{
    const struct peer_acl *a = &sh->partitions->acl_digests[peer];
    return peers_has_other_acl(&sh->node->peers, peer) &&
           !(a->heard && heard_config_is(a, own_digest(sh, a->features)));
}

static void config_differs_set(struct shard *sh, uint32_t peer, bool differs)
{
    if (sh->number == 0)
        peers_bit_set(&sh->node->peers.other_acl, peer, differs);
}

static void own_change_note(struct shard *sh)
{
    struct own_acl *own = &sh->partitions->own_acl;
    const uint64_t config = own_digest(sh, RPC_FEATURES) & digest_config_bits;
    if (own->config && own->config != config)
        own->settled_ms = sh->now_ms + SETTLE_MS;
    own->config = config;
}

void acl_digests_tick(struct shard *sh)
{
    own_change_note(sh);
    for (uint32_t peer = 0; sh->number == 0 && peer < PEERS_MAX; peer++) {
        config_differs_set(sh, peer, config_differs(sh, peer));
        digest_tell(sh, peer);
    }
}

/* Until this node's change has settled, a peer with another configuration may only have missed it. A peer
 * that runs on is noticed when it repeats its digest, which release 0.4.0 does not do. */
void acl_digests_on_message(struct shard *sh, const struct shard_message *m)
{
    struct peer_acl *a = &sh->partitions->acl_digests[m->peer];
    const bool is_new = !heard_config_is(a, m->acl_digest.digest);
    a->heard = m->acl_digest.digest;
    a->features = sh->partitions->links[m->peer].features;
    const bool differs = !heard_config_is(a, own_digest(sh, a->features));
    if (is_new)
        a->repeat_ms = sh->now_ms + REPEAT_MS;
    own_change_note(sh);
    if (!differs || sh->now_ms >= sh->partitions->own_acl.settled_ms || !rpc_features_have_0_5(a->features))
        config_differs_set(sh, m->peer, differs);
    digest_tell(sh, m->peer);
}

void acl_digests_on_break(struct shard *sh, uint32_t peer, bool is_other_member)
{
    struct peer_acl *a = &sh->partitions->acl_digests[peer];
    a->told = 0;
    if (!is_other_member)
        return;
    *a = (struct peer_acl){0};
    config_differs_set(sh, peer, false);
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
    return a->heard == own_digest(sh, a->features);
}

/* Only the roster knows a member that has had no link since this node's start. */
bool acl_config_differs_on(const struct shard *sh, uint64_t member)
{
    uint32_t peer = link_of(sh->partitions, member);
    for (uint32_t i = 0; peer == LINKS && i < PEERS_MAX; i++)
        if (!sh->partitions->links[i].member && partition_member(&node_roster(sh->node, i)->id) == member)
            peer = i;
    return peer < PEERS_MAX && config_differs(sh, peer);
}
