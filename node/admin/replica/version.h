/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_REPLICA_VERSION_H
#define COVEY_ADMIN_REPLICA_VERSION_H

/* A change may name the version that its caller has read, so that it overwrites nobody else's change. A
 * record that does not exist has the version 0. */

#include "node/admin/api_call.h"

#define API_VERSION_FIELD \
    API_MAY("version", STRING, "The version that was read, or 0 for none: the call is refused if it is stale")

json_t *api_version_json(uint64_t version);
/* Returns false, and refuses the call with 409 CONFLICT, if its query names another version. */
bool api_version_check(struct api_call *c, uint64_t version);

#endif
