/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_PROGRESS_H
#define COVEY_APP_CLI_PROGRESS_H

/* The progress of a backup or a restore, on standard error: at a terminal one line that is written anew, and
 * elsewhere a line every few seconds. */

#include "node/backup/transfer.h"

struct progress {
    bool is_terminal, is_shown;
    uint64_t due_ms;
};

void progress_init(struct progress *p);
/* Writes the line if it is due. `doing` ends it, and may be empty. */
void progress_show(struct progress *p, uint64_t bytes, const struct transfer_counts *counts,
                   const char *doing);
/* Clears the line, for other output. */
void progress_end(struct progress *p);
/* The summary of a whole file. */
void progress_summary(FILE *out, const char *verb, uint64_t bytes, const struct transfer_counts *counts);

#endif
