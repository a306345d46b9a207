/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_CONFIRM_H
#define COVEY_APP_CLI_CONFIRM_H

/* Commands of `covey ctl` that one word too few, or a pattern too short, makes far larger than was meant. */

#include <stdbool.h>
#include <stddef.h>

struct config;

/* At a terminal, says how many clients or messages the command hits, and asks. True: it is meant so, or it
 * need not be asked, or there is nobody who could answer: scripts run as they are. A last word --yes of such
 * a command is the answer, and is taken off *n. */
bool cli_confirm(const struct config *conf, const char *const *words, size_t *n);
/* The question itself: says `what` and asks. True also if there is no terminal. */
bool cli_ask(const char *what);
/* Whether a person can see a question and answer it. */
bool cli_is_at_terminal(void);
/* Reads the answer to a question from stdin. */
bool cli_answer_is_yes(void);

#endif
