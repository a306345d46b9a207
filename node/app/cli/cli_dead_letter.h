/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_DEAD_LETTER_H
#define COVEY_APP_CLI_DEAD_LETTER_H

/* `covey ctl dead_letters show`. A node answers with one piece of the payload at a time, so the command line
 * puts the letter together. A terminal gets text, and a pipe one line of JSON. */

#include <stdbool.h>
#include <stddef.h>

struct config;

/* Returns false if the words are not that command, with a subscription and a number. */
bool cli_dead_letter_run(const struct config *conf, const char *const *words, size_t n, int *status);

#endif
