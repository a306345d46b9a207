/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SETTINGS_DRIFT_H
#define COVEY_ADMIN_SETTINGS_DRIFT_H

/* Finds configuration drift: keys and files that have to be the same on all nodes, and are not. A session
 * runs on any node, so such a difference makes the cluster treat equal clients differently.
 *
 * GET /configs/diff asks every node for the digests of its values, and groups the nodes by them. The digests
 * never leave the cluster, because they would let a viewer test guesses of a secret. */

#include "node/admin/api_call.h"

struct drift;

extern const struct alarm_help drift_alarms[];

struct drift *drift_new(struct api *api);
/* Returns that of the module of settings. */
struct drift *drift_of(const struct admin_env *env);
void drift_free(struct drift *d); /* after peers_stop() */
/* Raises the alarms, and compares again when that is due. Call it between alarms_begin() and alarms_end(). */
void drift_alarms_check(struct drift *d, uint64_t wall_ms);

/* The `run` of GET /configs/diff: a node's part. */
void drift_digests_list(struct api_call *c);
/* Whether a node without this value lacks no access control: it only allows anonymous clients, or has
 * histories without readers. */
bool drift_restricts_nobody(const char *key, struct bytes value);
/* For a `merge` of those parts. Returns {KEY: a member that has it} of the keys that decide on access, and in
 * which this node agrees with no member that has set them. NULL: no member has answered, other than those
 * that await access control themselves. */
json_t *drift_access_lacks(const struct api_call *c);

#endif
