/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_LIBRAFT_TYPES_H
#define COVEY_CLUSTER_RAFT_LIBRAFT_TYPES_H

/* A group's configurations and entries as libraft takes them. For consensus.c only. */

#include "cluster/raft/config.h"

#include <raft.h>

/* The caller closes a configuration, or gives it to the library. */
struct raft_configuration libraft_configuration(const struct group_config *config);
struct raft_configuration libraft_configuration_decode(struct bytes data);
/* The library reads the data of configurations only. The caller frees buf.base. */
struct raft_entry libraft_entry(uint64_t term, uint32_t kind, struct bytes data);

#endif
