/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_ACL_DIGESTS_H
#define COVEY_CORE_PARTITION_ACL_DIGESTS_H

/* Whether another node has the same ACL as this one. A leader may drop a message for a client only by an ACL
 * that the client's node has too, and a will only if that node is not configured otherwise. So each node
 * tells the others a digest of its own ACL. */

#include "node/core/partition/message.h"

/* Tells the digest to the nodes that do not have it. */
void acl_digests_tick(struct shard *sh);
void acl_digests_on_message(struct shard *sh, const struct shard_message *m);
/* Frames of this link may be lost, or another node has it now. */
void acl_digests_on_break(struct shard *sh, uint32_t peer, bool is_other_member);
/* As far as this node has last heard. False: it has heard nothing. */
bool acl_is_shared_with(const struct shard *sh, uint64_t member);
/* Returns true if that node was last seen with another ACL file, other user sources or other settings for
 * them. A change that it has missed while it was unreachable does not count, nor does the built-in database.
 * The roster keeps the answer over a restart. */
bool acl_config_differs_on(const struct shard *sh, uint64_t member);

#endif
