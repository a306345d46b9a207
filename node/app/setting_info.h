/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_SETTING_INFO_H
#define COVEY_APP_SETTING_INFO_H

/* Describes a key of the configuration for the admin thread, which does not know the table of keys. */

#include "node/admin/env.h"
#include "node/app/config/config_load.h"

/* `item` is one of `conf`. The result points into both, and into the arena. */
struct admin_setting setting_info(const struct config *conf, const struct config_item *item,
                                  struct config_arena *arena);
/* The steps of all enabled listeners' authentication: a bit for each enum vet_step. */
uint32_t login_methods_of(const struct config *conf);

#endif
