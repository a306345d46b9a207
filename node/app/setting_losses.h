/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_SETTING_LOSSES_H
#define COVEY_APP_SETTING_LOSSES_H

/* Compares the configuration in force with the one that other cluster settings would give. */

#include "node/app/config/config_load.h"

struct io;

/* Returns the configuration that these settings and switches would give, or NULL. */
struct config *setting_config_load(const struct config *now, const char *const *env,
                                   const struct json_t *stored, const struct json_t *switches);
/* Implements admin_conf.settings_losses. `env` is that of the node. */
struct json_t *setting_losses(const struct config *now, struct io *io, const char *const *env,
                              const struct json_t *stored);

#endif
