/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/replica/version.h"

json_t *api_version_json(uint64_t version)
{
    return json_sprintf("%llx", (unsigned long long)version);
}

bool api_version_check(struct api_call *c, uint64_t version)
{
    const json_t *named = json_object_get(c->query, "version");
    json_t *current = named ? api_version_json(version) : NULL;
    const bool is_stale = named && !json_equal(named, current);
    json_decref(current);
    if (is_stale)
        api_fail(c, 409, "CONFLICT",
                 "This has changed since you read it. Open it again, and repeat your change.");
    return !is_stale;
}
