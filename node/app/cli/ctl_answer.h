/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_CTL_ANSWER_H
#define COVEY_APP_CLI_CTL_ANSWER_H

/* Sends a command and prints the node's answer. A pipe gets the node's text. A terminal gets a sentence in
 * place of "ok". */

struct config;
struct ctl_line;

/* Returns the exit status. */
int ctl_answer_print(const struct config *conf, const struct ctl_line *line);

#endif
