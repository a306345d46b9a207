/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_TERMINAL_H
#define COVEY_APP_CLI_TERMINAL_H

/* Standard output, where a person reads it. */

#include "proto/base/bytes.h"

#include <stdio.h>

bool terminal_is_output(void);
/* The stream for a node's answers. It is stdout, unless that is a terminal: there, characters beyond ASCII
 * that would control the terminal or reorder a line become \uXXXX, which means the same in JSON. */
FILE *terminal_answers(void);
/* Writes a text with counts. A terminal gets "1 session" where scripts parse "1 sessions". */
void terminal_counts_write(FILE *out, bool is_terminal, struct bytes text);
/* Prints a line that begins with `head`, and from column `indent` on the text, broken at blanks to the width
 * of the terminal. The text is escaped. */
void terminal_paragraph_print(const char *head, int indent, struct bytes text);
/* Prints a command's name and arguments. A line that the terminal would break is broken between arguments. */
void terminal_usage_print(const char *name, const char *args);

#endif
