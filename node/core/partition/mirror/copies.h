/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_MIRROR_COPIES_H
#define COVEY_CORE_MIRROR_COPIES_H

/* The leader's side of a mirror: it applies a piece to the copies of its owner, and answers after the commit.
 */

struct shard;
struct shard_message;

void copies_on_piece(struct shard *sh, const struct shard_message *m);

#endif
