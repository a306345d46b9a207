/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_SALVAGE_HEALING_H
#define COVEY_APP_SALVAGE_HEALING_H

/* When a node of a cluster salvages its own store: after a start that has failed on damage, and when it meets
 * a damaged page while it runs. Its parts stop for that, and start again in the same process. */

#include "node/app/parts.h"

#include <signal.h>

/* Waits for a signal of the set, and returns its number. Returns 0 when the running parts have to stop for a
 * salvage, and -1 if the wait is to be repeated. */
int healing_signal_await(struct parts *p, const sigset_t *set);
/* After the parts have stopped: salvages the store if that is due, and says in *p whether they restart. */
void healing_run(struct parts *p, const struct config *conf);
/* For a node that exits on damage: logs the cause and the command. */
void healing_refusal_log(const struct config *conf, struct log_sink *log);

#endif
