/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CONFIG_SHOW_H
#define COVEY_APP_CONFIG_SHOW_H

/* The configuration and the table of keys for people to read. What is printed as "key: value" can be put into
 * a configuration file as it is. */

#include "node/app/config/config_load.h"

/* Every value in force and where it came from, one line each. */
void config_show(const struct config *conf, FILE *out);
/* All about one key, or the keys under a section. ERR_NOTFOUND: there is neither; nothing was printed. */
MUST_USE enum err config_explain(const struct config *conf, const char *path, FILE *out);
/* Every key there is: default and meaning, one line each. */
void config_keys_show(FILE *out);
/* A configuration file with every key at its default, commented out. */
void config_default_show(FILE *out);
/* Listeners of all kinds share keys: true when a key before number `at` of config_keys says the same. */
bool config_key_is_said(size_t at);

/* What the key does and when to change it, in sentences; lives in the arena. */
const char *config_key_about(const struct config_key *key, struct config_arena *arena);

/* What may be shown of a value to whoever reads reports: of one that may hold a secret only that it is set.
 */
const char *config_item_shown(const struct config_item *item);
/* Appends the changed fields of an item to a list of node/admin/timeline/change_list.h. One item may be NULL.
 */
void config_item_changes_add(struct json_t *list, const struct config_item *before,
                             const struct config_item *after);

#endif
