/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_DEAD_LETTER_H
#define COVEY_APP_CLI_DEAD_LETTER_H

/* `covey ctl dead_letters show`. A node answers with one piece of the payload at a time, so the command line
 * puts the letter together. A terminal gets text, and a pipe one line of JSON. */

struct arguments;
struct config;

/* Returns false if the id is no number. */
bool cli_dead_letter_run(const struct config *conf, const struct arguments *args, int *status);

#endif
