/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_CONFIRM_H
#define COVEY_APP_CLI_CONFIRM_H

/* The dry run of a command of `covey ctl`, and its question at a terminal. */

struct config;
struct ctl_line;

/* Says what the command would do, and changes nothing. Returns the exit status. */
int cli_dry_run(const struct config *conf, const struct ctl_line *line);
/* At a terminal, shows what the command hits or costs, and asks. Returns true if it is to run. Scripts are
 * never asked. */
bool cli_confirm(const struct config *conf, const struct ctl_line *line);
/* Whether a person can see a question and answer it. */
bool cli_is_at_terminal(void);
/* Reads the answer to a question from stdin. */
bool cli_answer_is_yes(void);

#endif
