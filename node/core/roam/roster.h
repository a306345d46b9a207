/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ROSTER_H
#define COVEY_CORE_ROSTER_H

/* The other members of the cluster as this node remembers them over its own restarts, from the first contact
 * until they are forgotten. Each has a number that stays the same as long: a bit in masks of peers.
 *
 * In table META: key: "member/", node id; value: a version byte, the number, flags, be64 epoch, the address,
 * the name. */

#include "node/core/roam/state.h"
#include "proto/base/err.h"

struct node;
struct shard;

/* As of the start of the node: the cluster thread's to go on from. number < PEERS_MAX. */
const struct roster_entry *node_roster(const struct node *n, uint32_t number);
/* The number of a member, which is added when it is not known; PEERS_MAX: there are as many already. Only
 * while the node is being loaded. */
uint32_t roster_number(struct node *n, const struct node_id *id);
MUST_USE enum err roster_load(struct node *n);

/* By MAIL_CALL to shard 0, with a struct roster_entry that is freed: stores it, or deletes it. */
void roster_put(struct shard *sh, void *entry);
void roster_del(struct shard *sh, void *entry);

#endif
