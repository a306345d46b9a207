/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SECRETS_REDACT_H
#define COVEY_ADMIN_SECRETS_REDACT_H

/* Keeps the secrets of connectors, actions and sources out of API responses and exports. A response has MASK
 * in place of each secret, and a request that sends MASK back leaves the secret unchanged, as far as
 * secret_binding.h allows. */

#include "node/admin/kit/json.h"

#define MASK          "******"
#define SEALED_PREFIX "$sealed$" /* of an encrypted secret in an export */

/* Which values count as secrets. Each class includes the one before it. */
enum secret_class {
    SECRETS_BY_NAME,   /* for administrators: passwords and tokens, see option_is_secret() */
    SECRETS_IN_EXPORT, /* also the values of headers, and URLs and paths that may carry a credential */
    SECRETS_POSSIBLE,  /* for viewers: every string whose key is not known to be harmless */
};

/* `section` is the name of the map that the key is in. */
bool field_is_secret(const char *section, const char *key, const char *value, enum secret_class class);
/* Returns a copy of the record in which fn() has replaced each secret. A secret for which fn() returns NULL
 * is left out. */
json_t *secrets_map(const json_t *record, enum secret_class class,
                    json_t *(*fn)(void *ctx, const char *secret), void *ctx);
/* Returns a copy of the record with MASK in place of each secret. */
json_t *redact(const json_t *record, enum secret_class class);
/* Returns a copy of the record in which each MASK is replaced by the value in `before`, which may be NULL. */
json_t *unredact(const json_t *record, const json_t *before);

#endif
