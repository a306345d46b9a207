/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/gate_digest.h"

#include "node/core/access/gate_i.h"
#include "node/core/shard_i.h"
#include "proto/rpc/version.h"

/* The bits of a digest that stand for the configuration. */
static const uint64_t config_mask = UINT32_MAX;

static uint64_t with_settings(const struct shard *sh, uint64_t of_acl, uint64_t features)
{
    const uint64_t of_sources = features & RPC_FEATURE_RIGHTS ? sh->reviews.changes.acl_sources : 0;
    const uint64_t of_grantors = rpc_features_have_0_5(features) ? gate_grantors(&sh->gate) : 0;
    return (of_acl + of_sources + of_grantors) << 3 | (uint64_t)gate_asks_others(&sh->gate) << 2 |
           (uint64_t)sh->settings->acl_lets_unmatched << 1 | 1;
}

uint64_t gate_digest(const struct shard *sh, uint64_t features)
{
    const struct acl *acl = sh->gate.is_stand_in ? NULL : sh->gate.acl;
    const uint64_t whole = with_settings(sh, acl ? acl_digest(acl) : 0, features);
    if (!rpc_features_have_0_5(features))
        return whole;
    return (whole & ~config_mask) |
           (with_settings(sh, acl ? acl_digest_of_file(acl) : 0, features) & config_mask);
}

uint64_t gate_digest_config(uint64_t digest, uint64_t features)
{
    return rpc_features_have_0_5(features) ? digest & config_mask : digest;
}
