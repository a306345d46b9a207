/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/ctl_answer.h"

#include "node/app/cli/cli_command.h"
#include "node/app/cli/ctl.h"
#include "node/app/cli/ctl_line.h"
#include "node/app/cli/ctl_rows.h"
#include "node/app/cli/terminal.h"
#include "node/users/device_command.h"
#include "node/users/switch_file.h"
#include "proto/base/check.h"

#include <unistd.h>

struct answer_filter {
    const struct config *conf;
    const struct command *command;
    bool is_terminal;
    struct text pending; /* what is not printed yet */
    struct text done;    /* the sentence for "ok" and "stored"; empty: none */
    bool has_said_done;
};

static void done_print(struct answer_filter *f)
{
    fprintf(terminal_answers(), "%.*s.\n", (int)f->done.n, f->done.p);
    f->has_said_done = true;
}

/* The node advises scripts to edit its file, in two lines; the second begins with the name of a switch. That
 * switch is the easier way, unless the configuration sets its key to false. */
static void switch_advice_print(const struct config *conf, const char *text, const char *advice)
{
    const char *second = advice + strcspn(advice, "\n") + 1;
    const enum device_switch s = switch_find(bytes_of(second, strcspn(second, ":")));
    if (s == SWITCHES ||
        (s == SWITCH_AUTHENTICATION ? conf->auth.database : conf->authorization.database) == CONFIG_NO)
        fputs(text, terminal_answers());
    else
        fprintf(terminal_answers(), "%.*s%sTo use them on all nodes, run:\ncovey ctl devices switch %s on\n",
                (int)(advice - text), text, device_unused_text, switch_name(s));
}

/* Scripts parse the released phrases of `covey ctl acl`. A terminal gets the words of the manual. */
static const struct {
    const char *released, *shown;
} acl_phrases[] = {
    {"no rule fits", "no entry matches"},
    {" by rule ", " by entry "},
    {" of the dashboard: ", " of the built-in database: "},
    {"  dashboard: ", "  built-in: "},
    {"refused  rule", "refused  entry"},
};

/* An entry's own names and topics stay as they are: those with blanks are in quotes. */
static void acl_line_print(const char *text)
{
    for (size_t i = 0; i < array_len(acl_phrases); i++) {
        const char *at = strstr(text, acl_phrases[i].released);
        if (!at || at > text + strcspn(text, "\""))
            continue;
        fprintf(terminal_answers(), "%.*s%s", (int)(at - text), text, acl_phrases[i].shown);
        text = at + strlen(acl_phrases[i].released);
    }
    fputs(text, terminal_answers());
}

/* Other answers may show payloads. */
static bool has_counts(const struct command *m)
{
    return command_changes(m) || strcmp(m->group, "why") == 0 || strcmp(m->group, "cluster") == 0 ||
           strcmp(m->group, "alarms") == 0;
}

static void answer_line_print(struct answer_filter *f)
{
    *text_room(&f->pending, 1) = 0;
    const char *text = f->pending.p, *advice = f->is_terminal ? strstr(text, device_unused_text) : NULL;
    const bool is_json = *text == '{' || *text == '[';
    if (advice && strchr(advice, '\n') == text + f->pending.n - 1)
        return; /* the second line of the advice follows */
    if (advice) {
        switch_advice_print(f->conf, text, advice);
    } else if (f->command->warning && bytes_starts(bytes_str(text), bytes_str(f->command->warning))) {
        if (isatty(STDERR_FILENO) || !(f->command->flags & COMMAND_WARNS_PERSON))
            fputs(text, stderr);
    } else if (f->done.n && (strcmp(text, "ok\n") == 0 || strcmp(text, "stored\n") == 0)) {
        done_print(f);
    } else if (f->is_terminal && !is_json && strcmp(f->command->group, "acl") == 0) {
        acl_line_print(text);
    } else if (!is_json && has_counts(f->command)) {
        terminal_counts_write(terminal_answers(), f->is_terminal, bytes_str(text));
    } else {
        fputs(text, terminal_answers());
    }
    fflush(terminal_answers());
    f->pending.n = 0;
}

static ssize_t answer_filter_write(void *filter, const char *p, size_t n)
{
    struct answer_filter *f = filter;
    for (size_t i = 0; i < n; i++) {
        text_append(&f->pending, bytes_of(p + i, 1));
        if (p[i] == '\n')
            answer_line_print(f);
    }
    return (ssize_t)n;
}

int ctl_answer_print(const struct config *conf, const struct ctl_line *line)
{
    const struct command *m = line->command;
    const bool is_dry_run = line->args.is_dry_run;
    struct answer_filter f = {.conf = conf, .command = m, .is_terminal = terminal_is_output()};
    int status = 1;
    if (f.is_terminal && !is_dry_run)
        ctl_line_describe(&f.done, line, CTL_DONE);
    const bool is_filtered = f.is_terminal || m->warning;
    FILE *out =
        is_filtered ? fopencookie(&f, "w", (cookie_io_functions_t){.write = answer_filter_write}) : stdout;
    CHECK(out);
    const enum err e = ctl_call(conf->node.ctl_socket, line->words, line->words_n + is_dry_run,
                                m->flags & COMMAND_MAY_PAUSE ? -1 : CTL_SILENCE_MAX_MS, out, &status);
    if (is_filtered)
        fclose(out);
    if (f.pending.n)
        fwrite(f.pending.p, 1, f.pending.n, terminal_answers());
    if (e)
        cli_ctl_fail(conf, e);
    else if (!status && f.done.n && !f.has_said_done)
        done_print(&f);
    text_fini(&f.pending);
    text_fini(&f.done);
    return e ? 1 : status;
}
