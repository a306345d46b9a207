/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CONFIG_STORED_H
#define COVEY_APP_CONFIG_STORED_H

/* The cluster settings (node/admin/settings/setting_table.h) as a source of the configuration. They rank
 * above the defaults, and below the file and the environment.
 *
 * A setting that the node cannot use is left out, so it never keeps the node from starting. If that setting
 * is about access, the node refuses the clients that it would concern. */

#include "node/app/config/config_build.h"

/* Returns why the key cannot be a cluster setting, or NULL. */
const char *config_key_read_only(const struct config_key *key);
/* Whether the cluster setting decides about the clients of all listeners. */
bool config_setting_controls_access(const char *key);

/* Sets the keys that still have their defaults. Needs the data directory. */
void config_stored_apply(struct config_build *b);
/* Reports that a listener lacks something that the cluster could supply. That is an error, except on a new or
 * restored node (SETTING_AWAITED_FILE). There the listener is incomplete, and a later reload opens it. */
void config_stored_need(struct config_build *b, const struct config_item *item, const char *message);
/* Whether a cluster setting has come, gone or failed, which need not change a value. */
bool config_stored_differ(const struct config *before, const struct config *after);
/* Loads a configuration that has failed with all of `values`, with as many of them as it can take. `values`
 * is NULL if their file is damaged. Returns NULL if the configuration fails without them, too. */
struct config *config_stored_salvage(const struct config_source *source, const json_t *values,
                                     struct config_report *report);

#endif
