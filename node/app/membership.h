/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_MEMBERSHIP_H
#define COVEY_APP_MEMBERSHIP_H

/* The configuration with which a running node starts again when it becomes a member of a cluster, or when
 * that has failed. `running` is the one that it has now, and `env` that of the process. */

#include "node/app/config/config_membership.h"

/* Stores the membership (config_membership.h). NULL: the node cannot use it, and none is stored; *fault then
 * says why, from malloc(). */
struct config *membership_begin(const struct config *running, const char *const *env, const json_t *values,
                                struct bytes secret, char **fault);
/* Removes the membership. NULL: the configuration has errors without it, too. */
struct config *membership_undo(const struct config *running, const char *const *env);

#endif
