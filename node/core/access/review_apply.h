/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ACCESS_REVIEW_APPLY_H
#define COVEY_CORE_ACCESS_REVIEW_APPLY_H

/* What the answer to a review does to a session, its connection and its will. */

#include "node/core/access/review.h"

/* Gives the session and its connection other rights, for all packets and deliveries from now on. Tells those
 * who have a copy: the store, the keeper of the will, or the leader. The caller keeps its reference. */
void own_rights_set(struct session *s, const struct own_rights *rights);
/* Stores the verifier (verifier.h) of a persistent session. NULL changes nothing. */
void session_verifier_set(struct session *s, const char *verifier);
/* Reviews a session without I/O, and applies the answer. Returns false if user sources have to be asked too.
 * The session may end. */
bool review_now(struct session *s);
/* Applies the answer to r->session, if that is still there, and frees r. The session may end. */
void review_end(struct review *r);
/* Ends the connection if its listener has got other client_attrs or publisher_properties, or if its client id
 * has become reserved. */
void review_attrs_settings(struct conn *c);

#endif
