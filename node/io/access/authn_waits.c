/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/access/authn_waits.h"

#include "node/io/access/authn_i.h"
#include "node/io/access/authn_plugins.h"
#include "node/io/access/jwks.h"

struct authn_waits authn_waits(struct authn *a)
{
    return (struct authn_waits){.sources = hook_pools_load(&a->sources.sets),
                                .http = hook_pools_load(&a->http),
                                .passwords = pool_load(a->passwords),
                                .jwks = jwks_waiting(a->jwks),
                                .plugins = authn_plugins_waiting()};
}
