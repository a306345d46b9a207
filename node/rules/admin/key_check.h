/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_ADMIN_KEY_CHECK_H
#define COVEY_RULES_ADMIN_KEY_CHECK_H

/* Decides whether the API accepts the client certificate of a connector. Its files must hold no key that this
 * node or a reachable one uses for itself (own_keys.h), and all those nodes must understand its PEM texts. */

#include "node/admin/api_call.h"

struct peer_request;

/* Returns false after it has replied 400, or while it asks the other nodes. If none of them objects, the
 * call's route runs again, and then this returns true. */
bool key_check_passes(struct api_call *c, const json_t *connector);
/* Answers the question of another node. Returns false for any other request. */
bool key_check_serve(struct admin_env *env, const struct peer_request *r);

#endif
