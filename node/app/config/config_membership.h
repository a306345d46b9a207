/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CONFIG_MEMBERSHIP_H
#define COVEY_APP_CONFIG_MEMBERSHIP_H

/* The settings that `covey cluster init` and `covey cluster join` have chosen for this node, as a source of
 * the configuration. It ranks above the defaults, and below the file and the environment.
 *
 * The data directory is the one place where every node may write. Its file `cluster_membership` has
 * {KEY: value}, and `cluster_secret` the secret. */

#include "node/app/config/config_build.h"
#include "proto/base/bytes.h"

/* Sets the keys that still have their defaults. Needs the data directory. A damaged file is an error: without
 * it, the node would leave its cluster. */
void config_membership_apply(struct config_build *b);
/* Sets the keys that the node has copied at its join (node/admin/nodes/access_copy.h). They rank below the
 * cluster settings too, so that every other source can replace them. A damaged index is an error. */
void config_access_copy_apply(struct config_build *b);
/* `secret` is the text of a secret file; empty: none is stored. A node that gets a seed joins others, and is
 * marked as awaiting their access control. False: errno says why. */
bool config_membership_write(const char *data_dir, const json_t *values, struct bytes secret);
void config_membership_remove(const char *data_dir);

#endif
