/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CONFIG_SECTION_H
#define COVEY_APP_CONFIG_SECTION_H

/* Cluster settings that have a whole section (node/admin/secrets/setting_section.h), as a source of the
 * configuration. The file and the environment override a listener or a login method key by key, and a bridge,
 * a user source or a shared group as a whole. */

#include "node/app/config/config_build.h"

/* Applies the listeners and login methods of b->stored. A section is JSON's null if a restore has lost a
 * secret of it. */
void config_sections_apply(struct config_build *b);
/* Applies its other sections. Call it after the single keys: a group replaces the member of the same name in
 * the cluster setting `shared_groups`. */
void config_members_apply(struct config_build *b);
/* Notes that the key at `path` has its value from `where`, and not from the stored section above it. */
void config_section_override(struct config_build *b, const char *path, const char *where);
/* Sets a key of the cluster setting `setting`, which is its section or the key itself, unless the node
 * overrides it. */
void config_section_key_set(struct config_build *b, const char *setting, const char *path, const char *text);
/* For admin_conf.key_is_secret. */
bool config_section_key_is_secret(const char *path);

#endif
