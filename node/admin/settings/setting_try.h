/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SETTINGS_SETTING_TRY_H
#define COVEY_ADMIN_SETTINGS_SETTING_TRY_H

/* The step of a call that tries a login method or a user source before it is saved. */

#include "node/admin/api_call.h"

/* The prefix of a warning in the answer of `covey ctl config set`, which writes that line to stderr. */
#define SETTING_WARNING "Warning: "

/* Starts the trial of `key` with this state, if the key names a server. Then returns true, and wakes the call
 * when *warning is set: to a sentence from malloc(), or to NULL if all is well. */
bool setting_try_begin(struct api_call *c, const char *key, const json_t *state, char **warning);

#endif
