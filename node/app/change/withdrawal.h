/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CHANGE_WITHDRAWAL_H
#define COVEY_APP_CHANGE_WITHDRAWAL_H

#include "node/app/generation.h"

struct admin_env;

/* Whether an edit of the configuration file may come into force although another file is broken. It has to
 * change access, name the same files, and give nothing to a known client or a stranger. */
bool edit_only_withdraws(const struct admin_env *env, const struct generation *now,
                         const struct generation *next);

#endif
