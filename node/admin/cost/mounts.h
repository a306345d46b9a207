/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_COST_MOUNTS_H
#define COVEY_ADMIN_COST_MOUNTS_H

/* A listener that gets another mountpoint moves the topics of its clients. This finds who is left at the old
 * ones. */

#include "node/admin/cost/state.h"

/* Finds such listeners, and counts the rules and histories that lose their messages. */
void mounts_judge(struct trial *t);
/* Returns true if a whole filter matches messages of such a listener now, and no longer after the change.
 * `reader` is the subscriber's listener, or NULL. */
bool mounts_starve(struct trial *t, struct bytes filter, const struct settings *reader);
/* Counts the retained messages that their clients no longer see. */
void mounts_retained_count(struct trial *t);

#endif
