/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/client_id.h"

#include "node/auth/jwt.h"
#include "node/core/node.h"
#include "node/rights/identity.h"
#include "proto/base/mem.h"
#include "proto/mqtt/props.h"

#include <sodium.h>
#include <stdlib.h>

/* The user name that the transport has proven, if the listener admits clients by it; else p is NULL. */
static struct bytes proven_name(const struct settings *set, const struct identity *identity)
{
    for (uint32_t i = 0; identity && i < set->vet.n; i++)
        if (set->vet.step[i] == (identity->is_psk ? VET_PSK : VET_CERTIFICATE))
            return identity->user;
    return bytes_of(NULL, 0);
}

bool client_id_derive(const struct settings *set, const struct identity *identity, const struct connect *k,
                      struct bytes *id, struct fault *f)
{
    if (set->id_from == ID_FROM_CERTIFICATE) {
        *id = identity ? identity->client_id : bytes_of(NULL, 0);
        return id->n || fault_set(f, RC_NOT_AUTHORIZED,
                                  "This listener takes the Client Identifier from a certificate with a name");
    }
    *id = proven_name(set, identity);
    if (id->n)
        return true;
    *id = k->username;
    if (!k->has_username)
        return fault_set(f, RC_NOT_AUTHORIZED,
                         "This listener takes the Client Identifier from the User Name, and there is none");
    /* A client id is shown everywhere, and a token is a secret. */
    return (id->n && jwt_name_shown(*id).p == id->p) ||
           fault_set(f, RC_CLIENT_ID_NOT_VALID,
                     "The User Name becomes the Client Identifier, and must not be empty or a token");
}

uint8_t *client_id_replace(const uint8_t *body, uint32_t *n, const struct connect *k, struct bytes id)
{
    const uint8_t *end = k->client_id.p + k->client_id.n;
    const struct bytes before = bytes_of(body, (size_t)(k->client_id.p - body) - 2);
    const struct bytes behind = bytes_of(end, (size_t)(body + *n - end));
    *n = before.n + 2 + id.n + behind.n;
    uint8_t *copy = mem_alloc(*n);
    bytes_put(bytes_put(be16_put(bytes_put(copy, before), (uint16_t)id.n), id), behind);
    return copy;
}

uint32_t client_id_home(const struct node *node, const struct settings *set, const struct identity *identity,
                        struct bytes first, uint32_t otherwise)
{
    struct frame frame;
    struct connect k;
    struct fault f;
    struct bytes id;
    if (frame_peek(first.p, first.n, &frame) != FRAME_OK || first.n - frame.header_n < frame.body_n)
        return otherwise;
    uint8_t *body = mem_dup(first.p + frame.header_n, frame.body_n); /* decoding reorders properties */
    const bool has_id =
        decode_connect(body, frame.body_n, &k, &f) && client_id_derive(set, identity, &k, &id, &f);
    const uint32_t home = has_id ? node_home(node, id) : otherwise;
    sodium_memzero(body, frame.body_n);
    free(body);
    return home;
}
