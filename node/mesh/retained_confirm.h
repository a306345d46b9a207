/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_MESH_RETAINED_CONFIRM_H
#define COVEY_MESH_RETAINED_CONFIRM_H

/* The publisher of a retained message with QoS 1 or 2 waits until a second disk has it. A RETAINED frame with
 * such a change has a ticket. Each peer commits the frame's changes at once, and answers RETAINED_STORED.
 *
 *     the first peer has stored them                          success
 *     no peer that could answer is reachable                  success: one disk has them
 *     all peers have failed, or forward_ms has passed         failure
 *
 * A peer of a release without this feature counts as unreachable. */

#include "proto/base/bytes.h"
#include "proto/base/list.h"

struct mesh;
struct peer;
struct pending;
struct ticket;

struct retained_confirms {
    struct ticket *next;  /* of the frame that is being filled; NULL: nobody waits for that frame */
    struct list tickets;  /* of frames that are sent, oldest first */
    struct list receipts; /* of peers' frames that the shards are storing */
    uint64_t last_number;
};

void retained_confirms_init(struct retained_confirms *c);
void retained_confirms_fini(struct retained_confirms *c);

/* Takes a reference of a shard's pending, which waits for the frame that is being filled. */
void retained_confirms_add(struct retained_confirms *c, uint32_t shard, struct pending *p);
/* The ticket of the frame that is being filled; 0: it needs none. */
uint64_t retained_confirms_ticket(const struct retained_confirms *c);
/* The frame that was being filled has gone to these peers, a bit each. */
void retained_confirms_on_sent(struct mesh *m, struct retained_confirms *c, uint64_t peers);
/* RETAINED_STORED. False: it is malformed. */
bool retained_confirms_on_answer(struct mesh *m, struct retained_confirms *c, const struct peer *p,
                                 struct bytes body);
/* These peers, a bit each, will not answer the frames that they were sent. */
void retained_confirms_give_up(struct retained_confirms *c, uint64_t peers);
/* Ends the waits that no answer will end. */
void retained_confirms_step(struct mesh *m, struct retained_confirms *c);

/* Answers a peer's ticket when these shards, a bit each, have stored the changes that were just mailed to
 * them. */
void retained_confirms_answer(struct mesh *m, struct retained_confirms *c, const struct peer *p,
                              uint64_t ticket, uint64_t shards);

#endif
