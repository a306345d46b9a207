/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_ENDPOINT_H
#define COVEY_CORE_PARTITION_ENDPOINT_H

/* The ends of tunnels, streams and other exchanges between shards. message.h has the operations. */

#include "node/core/roam/peers.h"
#include "node/kit/ptrtab.h"
#include "proto/base/list.h"

/* A link is named by the peer's number. The node itself has the one behind them, which is always up. */
enum { LINK_SELF = PEERS_MAX, LINKS };

/* One end of a tunnel or a stream. Both ends have the same id, which is new with each attempt to open it. */
struct endpoint {
    struct list link;
    uint64_t id; /* 0: closed, and in no table */
    uint32_t hash;
    uint8_t peer; /* the link to the other end */
    uint8_t to;   /* the other end's shard, as in struct shard_frame */
};

struct endpoints {
    struct ptrtab by_id;
    struct list all;
};

#endif
