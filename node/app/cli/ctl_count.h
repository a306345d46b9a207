/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_CTL_COUNT_H
#define COVEY_APP_CLI_CTL_COUNT_H

/* Counts what a command would hit, as its row's `question` describes. It only reads from the node. */

#include <stdio.h>

struct config;
struct ctl_line;

/* Prints a line such as "Connected clients: 4 (a, b, c, ...).", if the row has a question. */
void ctl_count_print(FILE *out, const struct config *conf, const struct ctl_line *line);

#endif
