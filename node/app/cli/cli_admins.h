/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_ADMINS_H
#define COVEY_APP_CLI_ADMINS_H

/* `covey ctl admins` and `devices`, `add` and `passwd`: the password of a user is asked for here and goes to
 * the node as a hash, so that it is in no log, on no socket and in no list of processes. One that stands
 * among the words, as scripts of other brokers have it, is taken and wiped there. */

#include "node/app/cli/cli.h"

struct ctl_line;

struct cli_admins {
    char hash[128];
    uint64_t memory, passes; /* that the hash takes; 0: as for people */
};

/* Replaces the line's second value, which is wiped, with a->hash. Returns what is wrong, or NULL. */
const char *cli_admins_read(struct cli_admins *a, const struct config *conf, struct ctl_line *line);

#endif
