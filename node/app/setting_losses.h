/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_SETTING_LOSSES_H
#define COVEY_APP_SETTING_LOSSES_H

/* Compares the configuration in force with the one that other cluster settings would give. */

#include "node/app/config/config_load.h"

struct io;

/* Returns the "listeners" and "addresses" of admin_conf.settings_losses. */
struct json_t *setting_losses(const struct config *now, const struct config *next, struct io *io);

#endif
