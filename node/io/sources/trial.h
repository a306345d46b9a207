/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_SOURCES_TRIAL_H
#define COVEY_IO_SOURCES_TRIAL_H

/* A login that an operator tries against the user sources, to see each of its steps. */

#include "node/io/sources/source_set.h"

/* Blocks, and ignores the cache. Without a password, all else is checked. Returns the object that
 * POST /user_sources/test answers, which has no password and no hash in it. */
json_t *source_trial_run(struct source_set *set, const struct login *login);

#endif
