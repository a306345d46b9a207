/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_CTL_LINE_H
#define COVEY_APP_CLI_CTL_LINE_H

/* A parsed command line of `covey ctl`: the command's row, its arguments, and the words for the node. No I/O.
 */

#include "node/admin/command.h"

struct ctl_line {
    const struct command *command;     /* NULL: the words name none */
    const struct ctl_listing *listing; /* NULL: the command has none */
    struct grammar grammar;            /* with the options that only the command line knows */
    struct arguments args;
    const char *words[2 + ARGUMENTS_WORDS_MAX + 1]; /* see ctl_line_write() */
    uint32_t words_n;
};

/* n is at least 1. The words must outlive the line. */
void ctl_line_parse(struct ctl_line *out, enum arguments_source source, const char *const *words, size_t n);
/* Fills l->words. "--dry-run" follows them, so a dry run sends one word more. Returns false if the node would
 * take one of the values for an option. */
bool ctl_line_write(struct ctl_line *l);

enum ctl_tense { CTL_TO_DO, CTL_DONE };
/* Appends "delete the rule r" or "Deleted the rule r". Returns false if the row has no such text. */
bool ctl_line_describe(struct text *out, const struct ctl_line *l, enum ctl_tense tense);

#endif
