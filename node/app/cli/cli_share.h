/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_SHARE_H
#define COVEY_APP_CLI_SHARE_H

/* The part of `covey cluster init` that makes the node's own listeners, bridges and histories cluster
 * settings. */

struct config;

enum share_choice {
    SHARE_HISTORIES, /* only histories without a list of readers; the next two include them */
    SHARE_OFFERED,   /* a terminal is asked; a script only gets a hint */
    SHARE_YES,
    SHARE_NO,
};

/* Writes to stderr. False: a setting was to be shared, and is not. */
bool cli_share_run(const struct config *conf, enum share_choice choice);

#endif
