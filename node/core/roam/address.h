/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ADDRESS_H
#define COVEY_CORE_ADDRESS_H

/* A session that has left for another node, while some member of the cluster may still send here alone: it
 * was away when the session moved, or cannot reach the new home. The old place stays an address. It has the
 * subscriptions, and sends on what they catch.
 *
 * What comes from a member that has turned to the new home is passed over: the new home gets it directly.
 * Anything else is stored as for any session, and the arbiter is told that there is something: it knows where
 * the session lives by now, and orders it there. An address serves no client while that home can be reached.
 *
 * It ends when every member has turned, or none has the session any more. Across a restart the store says
 * that it is one (import.h). */

#include "node/core/roam/parcel_i.h"

/* The claimant has stored all below `end`: the session is an address from now on, or again. */
void address_rest(struct shard *sh, struct parcel *p, uint64_t end);
/* This node begins with a session that is one. */
void address_load(struct session *s);
/* Has every member turned to the new home, and does that have all that came here? */
bool address_is_done(const struct parcel *p);
/* More members have turned. */
void address_on_turned(struct shard *sh, struct parcel *p);
/* Nobody sends here any more. */
void address_end(struct shard *sh, struct parcel *p);

/* A message of QoS 1 or 2 for a session that leaves or has left. True: its new home gets it directly. */
bool address_passes(struct shard *sh, struct parcel *pc, const struct publication *p);
/* Did the message come from one of the members, or from where nobody can say? */
bool parcel_is_from(const struct shard *sh, const struct publication *p, uint64_t members);

/* Tells the arbiter when there is something to be sent on. */
void address_step(struct shard *sh, struct parcel *p);
/* parcel_release() for an address. */
void address_release(struct shard *sh, struct session *s, struct parcel_order *o);
/* Now and then, for all that rest. */
void addresses_tick(struct shard *sh);
/* The node may have forgotten who has not turned yet: those whose last home it was ask anew. */
void address_ask_all(struct shard *sh, const struct node_id *home);

#endif
