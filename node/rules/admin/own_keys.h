/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_ADMIN_OWN_KEYS_H
#define COVEY_RULES_ADMIN_OWN_KEYS_H

/* The private keys that a node uses for itself: those of its listeners and its dashboard, and of the bridges,
 * user sources, ExHook servers and connectors in its configuration. No connector from the API may present one
 * (decision 126). A key is known by the path of its file and by the hash of its public key, so links and
 * copies are found too. */

#include "node/admin/kit/json.h"

struct admin_setting;

/* Returns where the settings have their keys: a new array of {"file": PATH} and {"text": PEM}. */
json_t *own_keys_list(const struct admin_setting *settings, size_t n);
/* Reads the keys of such a list. Returns a new object whose names identify them, and which has no secret. */
json_t *own_keys_identify(const json_t *list);
/* Returns the name of the field in the connector's "ssl" that leads to one of these keys, or NULL. */
const char *own_keys_field_find(const json_t *identities, const json_t *connector);
/* Returns a new {id: record} in which no guarded connector has one of the listed keys. Such a connector
 * cannot connect, so its messages wait. Adds {id: field} to `withheld` for each. */
json_t *own_keys_withhold(const json_t *list, const json_t *connectors, json_t *withheld);

#endif
