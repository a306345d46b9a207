/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ACCESS_REVIEW_DENIAL_H
#define COVEY_CORE_ACCESS_REVIEW_DENIAL_H

/* A PUBLISH or SUBSCRIBE that the ACL would deny waits until the client's rows have been read again (late.h).
 * So a new row holds at its first use. A client that is denied all the time waits only now and then. */

struct conn;
struct match;
struct own_rights;
struct publish;
struct session;
struct shard;
struct subscribe;

/* These two return true if the packet waits, and is to be fed again. They come before all other checks that
 * make a packet wait. */
bool review_holds_publish(struct conn *c, const struct publish *p, const struct match *match);
bool review_holds_subscribe(struct conn *c, const struct subscribe *sub);

/* Returns true if a packet of the session's client waits. */
bool review_denial_waits(const struct session *s);
/* The review for the packet has found these rights, which the session is about to get. */
void review_denial_end(struct session *s, const struct own_rights *found);
/* Lets the packets go on that have waited too long. */
void review_denials_tick(struct shard *sh);

#endif
