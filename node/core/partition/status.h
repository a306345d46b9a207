/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_STATUS_H
#define COVEY_CORE_PARTITION_STATUS_H

/* The state of the replicated partitions, for operators. */

#include "cluster/core/member.h"
#include "node/core/partition/conf.h"
#include "node/core/roam/peers.h"

/* The first four are in the order of their gravity. */
enum replication_state {
    REPLICATION_SAFE,        /* the loss of any node would be survived */
    REPLICATION_DEGRADED,    /* copies are missing */
    REPLICATION_UNAVAILABLE, /* there is no leader now */
    REPLICATION_LOST,        /* there can be no leader until an operator accepts a loss */
    REPLICATION_UNFOUNDED,   /* too few nodes have met */
    REPLICATION_UPGRADING,   /* a node of an older release is a member */
};

enum { REPLICATION_COPIES = 3, REPLICATION_NODES_MAX = PEERS_MAX + 1 };

struct replication_status {
    enum replication_state state; /* the gravest of the partitions, if there are any */
    uint32_t expect;              /* the size of the cluster */
    bool awaits_leaders;          /* it refuses without a majority, and has reached none since its start */
    uint32_t nodes_n, partitions_n;
    struct replication_node {
        char name[MEMBER_NAME_MAX];
        uint32_t leads, copies;
    } nodes[REPLICATION_NODES_MAX];
    struct partition_status {
        enum replication_state state;
        uint8_t leader; /* in nodes; nodes_n: none */
        uint8_t copies_n;
        uint8_t copies[2 * REPLICATION_COPIES + 2]; /* in nodes: the voters that run and have the partition */
    } partitions[PARTITIONS_MAX];
};

/* Any thread. */
struct replication_ops {
    void *ctx;
    void (*status)(void *ctx, struct replication_status *out);
    /* Each lost partition goes on from its longest copy, or empty. */
    void (*recover)(void *ctx);
};

#endif
