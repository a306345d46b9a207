/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_PARTS_H
#define COVEY_CORE_PARTITION_PARTS_H

/* A partition that the shard leads, and the parts of it that its sessions use. */

#include <stdint.h>

struct partition;
struct shard;

/* The one that has sessions in the shard. It may be loading or closing, and then it is not serving. */
__attribute__((pure)) struct partition *partition_get(const struct shard *sh, uint32_t number);
__attribute__((pure)) bool partition_is_serving(const struct partition *p);
__attribute__((pure)) struct persist *partition_persist(struct partition *p);
__attribute__((pure)) struct subs *partition_subs(struct partition *p);
__attribute__((pure)) uint64_t partition_time_offset(const struct partition *p);

#endif
