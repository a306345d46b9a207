/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SECRETS_SETTING_SECTION_H
#define COVEY_ADMIN_SECRETS_SETTING_SECTION_H

/* A cluster setting whose value is a whole section of the configuration, so that its keys change together:
 *
 *     listeners.TYPE.NAME    a member of a module's section, such as bridges.NAME
 *     authentication.jwt     authentication.http     authorization.http
 *
 * Its state (setting_table.h) has two JSON texts. "section" is the section with a mask in place of each
 * secret. "secret" is {PATH: the secret}, and is absent if there is none, or if a restore has lost it. */

#include "node/admin/kit/json.h"
#include "node/admin/kit/text.h"
#include "node/schema/section.h"

enum section_kind { SECTION_NONE, SECTION_LISTENER, SECTION_LOGIN, SECTION_MEMBER };
enum section_kind setting_section_kind(const char *key);
/* Returns the section of a key of the kind SECTION_MEMBER, and else NULL. */
const struct setting_section *setting_member_section(const char *key);
/* Whether the key is `parent`, a dot, and a valid name. */
bool setting_is_member_of(const char *key, const char *parent);
/* The length of the first two parts of a key. A secret and its address share these: "dashboard.oidc". */
size_t setting_section_length(const char *key);

/* A private key is a secret wherever it was pasted. */
bool setting_has_private_key(const json_t *value);

/* Returns the state for an object. A mask in it stands for the secret of the state `before`, which may be
 * NULL. If that has no such secret, or has it for another address, returns NULL and appends the cause to
 * `why`. */
json_t *setting_section_state(const char *key, const json_t *section, const json_t *before,
                              bool (*is_secret)(const char *path), struct text *why);
/* Return the section of a state with its secrets, or with their masks. NULL: it is damaged, or lacks one. */
json_t *setting_section_whole(const json_t *state);
json_t *setting_section_masked(const json_t *state);

#endif
