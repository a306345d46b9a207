/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CHANGE_LOGINS_H
#define COVEY_APP_CHANGE_LOGINS_H

/* Tries the server of a login method or a user source, with a client that nobody has. */

#include "node/app/config/config_load.h"

/* Implements admin_conf.settings_try. `boot` and `env` are those of the node. Blocks for a few seconds, and
 * may be called in any thread. */
char *setting_trial_run(const struct config *boot, const char *const *env, const struct json_t *stored,
                        const char *key);

#endif
