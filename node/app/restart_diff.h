/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_RESTART_DIFF_H
#define COVEY_APP_RESTART_DIFF_H

/* Finds the changes of a reload that wait for a restart. A listener that the file removes, disables or moves
 * stays open at its address, so it also keeps its other keys. One that the file adds stays disabled. */

#include "node/app/config/config_load.h"

/* One of the items may be NULL, for "not there". `kept` is the value to pin, or NULL if there is none. */
typedef void restart_diff_fn(void *ctx, const struct config_item *before, const struct config_item *after,
                             const char *kept);

/* The node has started with `boot`, has `now` in force, and would start with `next`. */
void restart_diff(const struct config *boot, const struct config *now, const struct config *next,
                  restart_diff_fn *fn, void *ctx);

#endif
