/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_CLIENT_ID_H
#define COVEY_CORE_CLIENT_ID_H

/* A listener may take the client id from the user name or the certificate (settings.id_from). A client
 * without that name is refused: with an id of its own choice it could have another user's. */

#include "node/core/settings.h"
#include "proto/mqtt/packet.h"

struct identity;
struct node;

/* The client id of a CONNECT at such a listener, as a view of k or identity, which may be NULL. False: there
 * is none, and *f has the refusal. */
bool client_id_derive(const struct settings *set, const struct identity *identity, const struct connect *k,
                      struct bytes *id, struct fault *f);
/* Copies the body of *n bytes that k was decoded from, with another client id. Sets *n. From malloc(). */
uint8_t *client_id_replace(const uint8_t *body, uint32_t *n, const struct connect *k, struct bytes id);
/* The home shard of a connection at such a listener, by its `first` bytes.
 * Returns `otherwise` for a packet that will be refused. */
uint32_t client_id_home(const struct node *node, const struct settings *set, const struct identity *identity,
                        struct bytes first, uint32_t otherwise);

#endif
