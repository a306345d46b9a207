/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLUSTER_H
#define COVEY_APP_CLUSTER_H

/* From the configuration to what the cluster thread takes. */

#include "cluster/io/cluster_io.h"
#include "node/app/config/config.h"

/* Strings are the configuration's. Node, identity, seed, shards, callback and log are left to the caller. */
void cluster_conf_of(struct cluster_io_conf *out, const struct config *conf);
/* Tells the others that this node goes, and waits until they know it and have the answers to all that they
 * had sent; for max_ms at most. */
void cluster_depart(struct cluster_io *cluster, uint64_t max_ms);

#endif
