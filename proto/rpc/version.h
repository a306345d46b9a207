/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RPC_VERSION_H
#define COVEY_RPC_VERSION_H

#include <stdbool.h>
#include <stdint.h>

/* The protocol between nodes. Two nodes speak the highest version that both know; a node knows its own and
 * the one before, so that a cluster can be upgraded node by node. Within a version, features tell what may be
 * used: an opcode that the other side might not know is only sent when its feature bit is set on both.
 *
 * COVEY_RPC_VERSION and _MIN may be set from outside to build nodes of other versions for tests. */

#ifndef COVEY_RPC_VERSION
#define COVEY_RPC_VERSION 2
#endif
#ifndef COVEY_RPC_VERSION_MIN
#define COVEY_RPC_VERSION_MIN 1
#endif

enum { RPC_VERSION = COVEY_RPC_VERSION, RPC_VERSION_MIN = COVEY_RPC_VERSION_MIN };

/* Version 2 brought these. Releases without partitions use the bits 0, 9 and 10 for moving sessions. */
#define RPC_FEATURE_RETAINED_DIGESTS (1ull << 1)  /* RETAINED_DIGESTS and what follows from it */
#define RPC_FEATURE_ADMIN            (1ull << 2)  /* ADMIN */
#define RPC_FEATURE_BANS             (1ull << 4)  /* BANS */
#define RPC_FEATURE_CLAIM_AGAIN      (1ull << 6)  /* RELEASED with a stamp: the CONNECT claims above it */
#define RPC_FEATURE_WILLS            (1ull << 7)  /* WILL */
#define RPC_FEATURE_COMMANDS         (1ull << 8)  /* COMMAND */
#define RPC_FEATURE_PARTITIONS       (1ull << 11) /* SHARD_FRAME, and Raft on the cluster's port */
#define RPC_FEATURE_RETAINED_STORED  (1ull << 12) /* RETAINED_STORED */
#define RPC_FEATURE_VERDICTS                                                      \
    (1ull << 13) /* the shard messages JUDGED to CLOCK, and RESIGNING to INJECTED \
                  */
#define RPC_FEATURE_JOB_RESULTS       (1ull << 14) /* JOB_DECLINED and JOB_REJECTED between shards */
#define RPC_FEATURE_JOB_KEYS          (1ull << 15) /* backlogs pass on QoS 0, by MESSAGE_JOB_QOS0 */
#define RPC_FEATURE_FORMAT_2          (1ull << 16) /* reads blobs, pieces and a journal */
#define RPC_FEATURE_RIGHTS            (1ull << 17) /* the shard message RIGHTS */
#define RPC_FEATURE_SLICES            (1ull << 18) /* ROUTES_DIGEST to ROUTES_END between shards; stored broadcasts */
#define RPC_FEATURE_RETAINED_SNAPSHOT (1ull << 20) /* RETAINED_WANT with is_snapshot */
#define RPC_FEATURE_FORMAT_3          (1ull << 21) /* reads the file of a journal */
#define RPC_FEATURE_CLIENT_ATTRS      (1ull << 22) /* attributes, tenants and publisher properties */
#define RPC_FEATURE_HISTORIES         (1ull << 23) /* stored histories, and their shard messages */
#define RPC_FEATURE_WILL_QUERIES      (1ull << 24) /* WILL with ASK to NOTED */
#define RPC_FEATURE_STORED_REPLAYS    (1ull << 25) /* stores which retained messages a session still gets */
#define RPC_FEATURE_VERIFIERS         (1ull << 26) /* the shard message VERIFY */
#define RPC_FEATURE_OWNER_KINDS       (1ull << 27) /* tells tenants and histories from clients with such ids */
#define RPC_FEATURE_SHARED_PAYLOADS   (1ull << 30) /* SHARED_PUBLISH to SPOOL, and SPOOLED */
#define RPC_FEATURE_BLOB_PARTS        (1ull << 31) /* the shard messages BLOB_PART to PACKET_PART */
#define RPC_FEATURES                                                                                        \
    (RPC_VERSION >= 2 ? RPC_FEATURE_RETAINED_DIGESTS | RPC_FEATURE_ADMIN | RPC_FEATURE_BANS |               \
                            RPC_FEATURE_CLAIM_AGAIN | RPC_FEATURE_WILLS | RPC_FEATURE_COMMANDS |            \
                            RPC_FEATURE_PARTITIONS | RPC_FEATURE_RETAINED_STORED | RPC_FEATURE_VERDICTS |   \
                            RPC_FEATURE_JOB_RESULTS | RPC_FEATURE_JOB_KEYS | RPC_FEATURE_FORMAT_2 |         \
                            RPC_FEATURE_RIGHTS | RPC_FEATURE_SLICES | RPC_FEATURE_RETAINED_SNAPSHOT |       \
                            RPC_FEATURE_FORMAT_3 | RPC_FEATURE_CLIENT_ATTRS | RPC_FEATURE_HISTORIES |       \
                            RPC_FEATURE_WILL_QUERIES | RPC_FEATURE_STORED_REPLAYS | RPC_FEATURE_VERIFIERS | \
                            RPC_FEATURE_OWNER_KINDS | RPC_FEATURE_SHARED_PAYLOADS | RPC_FEATURE_BLOB_PARTS  \
                      : 0)

static inline bool rpc_features_have_0_4(uint64_t features)
{
    return !(~features & (RPC_FEATURE_FORMAT_3 | RPC_FEATURE_CLIENT_ATTRS | RPC_FEATURE_HISTORIES));
}

static inline bool rpc_features_have_0_5(uint64_t features)
{
    return features & RPC_FEATURE_BLOB_PARTS;
}

/* Release 0.4.0 would give a tenant's session, or a history, to any client that comes with its id. */
static inline bool rpc_features_trust_prefixes(uint64_t features)
{
    return rpc_features_have_0_4(features) && !(features & RPC_FEATURE_OWNER_KINDS);
}

#endif
