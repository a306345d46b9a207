/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SECRETS_SECRET_BINDING_H
#define COVEY_ADMIN_SECRETS_SECRET_BINDING_H

/* A secret is bound to the address for which it was given (decision 100). This is the one rule for cluster
 * settings, connectors, actions and sources. A path is that of a field within its section or record. The
 * address is every field that is not known to be something else, so it includes proxies, TLS options, and
 * keys that are added later. */

#include "node/admin/kit/json.h"
#include "node/admin/kit/text.h"
#include "node/schema/schema.h"

#define NAMES_FILES "belongs to files of the machine: set it in the configuration file"

bool binding_is_address(const char *path);
bool binding_is_url(const char *path);
/* Whether the field at `path` decides who gets the secret at `secret`. `section` is "" for a record. */
bool binding_binds(const char *section, const char *secret, const char *path);
/* Whether two versions of a section or record differ in their address. */
bool binding_has_moved(const json_t *before, const json_t *after);

/* A request has MASK for each secret that it keeps from `before`, and `after` is its result. Returns false if
 * one of them would go to another address. Then `why` says what to enter again. With a schema, which may be
 * NULL, defaults and unknown keys make no difference. */
bool binding_check(const char *section, const struct schema *schema, const json_t *before,
                   const json_t *request, const json_t *after, struct text *why);

/* Returns the path of the first field of `record` that names a file, a directory or a variable of the
 * machine, or NULL. */
const char *binding_file_find(const struct schema *schema, const json_t *record);

/* The keys of a section "ssl" whose file may hold the private key. Ends with NULL. */
extern const char *const binding_key_files[];
/* A stored connector with this field gets no key that a node uses for itself (decision 126). */
#define FILES_GUARDED "files_guarded"
/* Sets FILES_GUARDED if the connector names such files, unless `before`, which may be NULL, lacks the mark
 * and has the same files and the same address. */
void binding_files_mark(json_t *connector, const json_t *before);

#endif
