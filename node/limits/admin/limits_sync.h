/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_LIMITS_ADMIN_LIMITS_SYNC_H
#define COVEY_LIMITS_ADMIN_LIMITS_SYNC_H

/* Makes the limits for users and addresses hold for the cluster. While a limit is set, this node asks each
 * linked node for its report (node/limits/report.h) twice a second, by a call between the admin threads:
 *
 *     {"limits": 3}   ---->   the newest version of reports that it reads
 *                     <----   the report, which is binary
 *
 * A node of an older version may answer otherwise. It counts as empty and is asked less often.
 */

#include "node/admin/peers.h"

struct limits_sync;

struct limits_sync *limits_sync_new(struct admin_env *env, struct peers *peers);
/* After peers_stop(). NULL is fine. */
void limits_sync_free(struct limits_sync *s);

/* Answers the request of another node by calling done, before it returns. */
void limits_sync_serve(const struct admin_env *env, int64_t version,
                       void (*done)(void *arg, struct bytes answer), void *arg);

#endif
