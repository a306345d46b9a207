/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_CTL_HELP_H
#define COVEY_APP_CLI_CTL_HELP_H

/* The help of `covey ctl` at a terminal: the subjects on one screen, and the commands of one of them on
 * request. It needs no node. */

#include <stddef.h>

struct command;
struct text;

/* Prints the help that the words ask for. Returns false, having printed nothing, if they ask for none, or
 * for that of an unknown command. */
bool ctl_help_print(const char *const *words, size_t n);
/* Prints the forms of one command, and its further options; also into a pipe. */
void ctl_help_command_print(const struct command *m);
/* A command_usage_fn that prints to the terminal at once, and leaves the text as it is. */
void ctl_help_usage_print(struct text *unused, const struct command *m);

#endif
