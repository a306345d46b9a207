/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_LOGINS_H
#define COVEY_ADMIN_LOGINS_H

/* Logins outlive the process: who looks at the dashboard while the node is started again need not log in. The
 * file `logins` of the data directory has what tokens_items() tells, so no token stands in it, only hashes.
 * In a cluster it has only the logins that have ended, since a node that was away may still hold them valid.
 * The other nodes know the rest. */

#include "node/admin/env.h"
#include "node/admin/login/tokens.h"

struct event_base;
struct logins;

/* Reads them into t. All that is given outlives it. */
struct logins *logins_new(const struct admin_conf *conf, struct tokens *t, struct event_base *base);
/* In the loop's thread, when it has ended; who waits is called. NULL is fine. */
void logins_free(struct logins *l);
/* Stores what t has by now, beside the loop. True: done(arg) is called in the loop when the disk has it, or
 * when that has failed, which the log says. False: that is already so. done may be NULL, and so may l. */
bool logins_write(struct logins *l, void (*done)(void *arg), void *arg);

#endif
