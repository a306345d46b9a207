/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ACCESS_REVIEW_WALK_H
#define COVEY_CORE_ACCESS_REVIEW_WALK_H

/* Decides when the sessions of a shard are reviewed (review.h): after a change, at intervals, on request, and
 * for a packet that would be denied. It walks the sessions in slices, and has only a few questions to user
 * sources under way, so neither a worker nor a database gets a burst. */

#include "proto/base/bytes.h"

struct conn;
struct reviews;
struct session;
struct shard;

void reviews_init(struct reviews *v);
void reviews_fini(struct reviews *v);
/* Asks vet_ops what has changed, and goes on with the reviews that are due. */
void reviews_tick(struct shard *sh);
/* By MAIL_CALL, with a struct review from vet_ops.review_later. Takes it. */
void reviews_on_answer(struct shard *sh, void *review);

/* Holds all connections against the bans; the first slice of them at once. */
void reviews_on_ban(struct shard *sh);
/* Reviews all connections after a change of a listener's client_attrs or publisher_properties, or of the
 * reserved client ids. */
void reviews_on_attrs(struct shard *sh);

/* The next four make up for a change that a walk would miss. */
void reviews_on_open(const struct conn *c);                      /* it has just got its session */
void reviews_on_detach(struct session *s, const struct conn *c); /* the session has just lost c */
void reviews_on_edge_lost(struct session *s);                    /* its edge will not review it any more */
void reviews_on_load(struct shard *sh);                          /* a partition's sessions are here now */

/* Returns true if user sources may have rights for the session. */
bool review_needs_sources(const struct session *s);
/* Starts a review for a packet. Returns false if too many packets wait already; the review then comes later.
 */
bool review_hurry(struct session *s);

/* A request to read the rows of a user's sessions again. It begins as zeros, except for the name. */
struct refresh {
    struct bytes username; /* p NULL: all users */
    uint32_t place;
    uint32_t clients; /* the connected ones so far */
    bool is_done;
};
/* Takes a slice of the request. `refresh` is a struct refresh; call again until it is done. */
void reviews_refresh(struct shard *sh, void *refresh);

#endif
