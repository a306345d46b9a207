/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/progress.h"

#include "node/app/cli/terminal.h"
#include "proto/base/clock.h"

#include <unistd.h>

enum { TERMINAL_EVERY_MS = 200, LOG_EVERY_MS = 5000 };

void progress_init(struct progress *p)
{
    *p = (struct progress){.is_terminal = isatty(STDERR_FILENO)};
    p->due_ms = p->is_terminal ? 0 : mono_ms() + LOG_EVERY_MS;
}

void progress_show(struct progress *p, uint64_t bytes, const struct transfer_counts *counts,
                   const char *doing)
{
    if (mono_ms() < p->due_ms)
        return;
    p->due_ms = mono_ms() + (p->is_terminal ? TERMINAL_EVERY_MS : LOG_EVERY_MS);
    p->is_shown = p->is_terminal;
    fprintf(stderr, "%s%.1f MB, %llu sessions, %llu messages%s%s%s", p->is_terminal ? "\r\033[K" : "",
            (double)bytes / 1e6, transfer_sessions(counts),
            (unsigned long long)counts->tally.messages + counts->of[DUMP_RETAINED] + counts->of[DUMP_DELAYED],
            *doing ? "; " : "", doing, p->is_terminal ? "" : "\n");
}

void progress_end(struct progress *p)
{
    if (p->is_shown)
        fputs("\r\033[K", stderr);
    p->is_shown = false;
}

void progress_summary(FILE *out, const char *verb, uint64_t bytes, const struct transfer_counts *counts)
{
    struct text line = {0};
    char start[64];
    snprintf(start, sizeof start, "%s %.1f MB", verb, (double)bytes / 1e6);
    transfer_counts_put(&line, start, counts);
    terminal_counts_write(out, isatty(fileno(out)), bytes_of(line.p, line.n));
    text_fini(&line);
}
