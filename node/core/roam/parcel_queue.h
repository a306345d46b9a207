/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARCEL_QUEUE_H
#define COVEY_CORE_PARCEL_QUEUE_H

/* What becomes of the queue and the packet ids that are here, when the session leaves, comes back, or meets
 * another copy of itself. */

#include "node/core/roam/parcel_i.h"

/* Another node has what is below `end`: it is over here. The session has no connection. */
void parcel_give_up(struct session *s, uint64_t end);
/* Another node has what is here from `from` on below `end`, but for what is in flight on a connection of
 * ours, and sends it under other numbers. keeps_begun: the client goes on with the packet ids of here. */
void parcel_hand(struct session *s, uint64_t from, uint64_t end, bool keeps_begun);
/* The holder keeps the session. What has come of it is to come once more, if it comes at all, unless the
 * client has gone on with it here. */
void parcel_called_off(struct shard *sh, struct parcel *p);

/* Our session comes back: of messages below p->in.back_below only those that come are still to be sent.
 * Settles those before seq. */
void parcel_back_until(struct parcel *p, uint64_t seq);
/* The message itself, which is ours. */
void parcel_back_one(struct parcel *p, const struct parcel_message *m);

/* Its client is here, with a new session. */
void parcel_begin_anew(struct session *s);
/* It has gone on with another copy of the session. What it may have received here with QoS 2 does not come
 * again, but it still waits for the PUBREL: until then it would take another message with that id for the
 * same. */
void parcel_ids_release(struct session *s);
/* Of QoS 2 messages that the client has sent where it was last, and not released: be16 each. */
void parcel_ids_take(struct session *s, struct bytes ids);
/* All that the client has had elsewhere is known: of what is here below p->in.caught_below that is done. */
void parcel_doubles_drop(struct parcel *p);
/* The rest of the session does not come. Its client may have ids of that in use: nothing else gets them. */
void parcel_ids_skip(struct parcel *p);
/* What waits here gets no packet id that the client has in use for what has come. */
void parcel_go_behind(struct parcel *p);

#endif
