/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_WATCH_H
#define COVEY_ADMIN_WATCH_H

/* Runs the tick of each module once a second, and ends the alarms that none of them has raised. */

#include "node/admin/env.h"

struct watch;

struct watch *watch_new(struct admin_env *env);
void watch_free(struct watch *w); /* NULL is fine */
/* Runs the tick of each module now. */
void watch_check(struct admin_env *env);

#endif
