/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_STORE_METER_H
#define COVEY_IO_STORE_METER_H

/* Measures the space of the node's stores for its shards. */

#include "node/core/store_space.h"

struct replication_ops;
struct store;

struct store_meter {
    struct store *store;
    const struct replication_ops *replication; /* NULL: a single node */
    const char *data_dir;
    uint64_t map_bytes_max;
};

/* The meter and its objects outlive the shards. */
struct store_space_ops store_meter_ops(struct store_meter *meter);

#endif
