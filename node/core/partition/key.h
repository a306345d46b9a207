/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_KEY_H
#define COVEY_CORE_PARTITION_KEY_H

/* The key of the hash that assigns client ids to partitions. A new cluster derives it from cluster.name.
 * Each node stores the key once it has replicas, so that the name may change afterwards. A node without a
 * stored key adopts that of its peers (mesh_conf.restart). */

#include "proto/base/bytes.h"
#include "proto/base/err.h"

struct store_reader;

struct partition_key {
    uint8_t b[16];
};

struct partition_key partition_key_of_name(const char *cluster_name);
uint64_t partition_key_hash(const struct partition_key *key, struct bytes name);
uint32_t partition_of_id(const struct partition_key *key, uint32_t count, struct bytes client_id);
/* Returns the partition that releases up to 0.3.0 choose: they hash the prefix of tenants too. */
uint32_t partition_of_whole_id(const struct partition_key *key, uint32_t count, struct bytes client_id);

/* Release 0.2.0 stored sessions without their key. A sample of them shows whether a key is theirs. */
struct partition_key_sample {
    uint32_t sessions;
    uint32_t misplaced; /* sessions that the key assigns to another partition than the one that has them */
};
void partition_key_sample_add(struct partition_key_sample *sample, const struct partition_key *key,
                              uint32_t count, uint32_t partition, struct store_reader *rows);

#endif
