/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/cli_command.h"

#include "node/admin/command.h"
#include "node/admin/settings/setting_try.h"
#include "node/app/cli/cli_admins.h"
#include "node/app/cli/cli_confirm.h"
#include "node/app/cli/cli_dead_letter.h"
#include "node/app/cli/cli_listing.h"
#include "node/app/cli/ctl.h"
#include "node/app/cli/ctl_help.h"
#include "node/app/cli/ctl_overview.h"
#include "node/app/cli/ctl_rows.h"
#include "node/app/cli/terminal.h"
#include "node/backup/origin.h"
#include "node/users/device_command.h"
#include "node/users/switch_file.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int help_offline(const struct config *conf)
{
    struct text out = {0};
    const struct command *m;
    printf("Node '%s' is not running. When it runs, these commands ask it or change something in it:\n\n",
           conf->node.name);
    for (size_t i = 0; (m = command_at(i)); i++)
        command_usage_put(&out, m);
    fwrite(out.p, 1, out.n, stdout);
    text_fini(&out);
    return 0;
}

void cli_ctl_fail(const struct config *conf, enum err e)
{
    switch (e) {
    case ERR_DENIED:
        fprintf(stderr, "%s: no right to talk to the node\n", conf->node.ctl_socket);
        break;
    case ERR_INVALID:
        fprintf(stderr, "covey ctl: too many words, or an empty one\n");
        break;
    case ERR_IO:
        fprintf(stderr, "Node '%s' broke off its answer.\n", conf->node.name);
        break;
    default:
        cli_say_not_responding(conf);
        fprintf(stderr, "Nobody answers at %s. Another node: covey --config FILE ctl ...\n",
                conf->node.ctl_socket);
    }
}

enum err cli_ctl_text(const struct config *conf, const char *const *words, size_t n, char **text, int *status)
{
    size_t size = 0;
    FILE *answer = open_memstream(text, &size);
    CHECK(answer);
    const enum err e = ctl_call(conf->node.ctl_socket, words, n, CTL_SILENCE_MAX_MS, answer, status);
    CHECK(fclose(answer) == 0);
    return e;
}

enum { FILES_MAX = 2 }; /* of export and import: the backup and its passphrase */

/* The node works in another folder: files of export and import are named from the root for it. False: a name
 * is too long. */
static bool files_absolute(const char **words, size_t n, char out[FILES_MAX][PATH_MAX])
{
    size_t verb = strcmp(words[0], "data") == 0 || strcmp(words[0], "devices") == 0;
    size_t files_n = strcmp(words[0], "devices") == 0 ? 1 : FILES_MAX;
    char here[PATH_MAX];
    if (verb == n || (strcmp(words[verb], "export") != 0 && strcmp(words[verb], "import") != 0))
        return true;
    for (size_t i = 0; i < files_n && verb + 1 + i < n; i++) {
        const char **word = &words[verb + 1 + i];
        if (!**word || **word == '/')
            continue;
        if (!getcwd(here, sizeof here) || snprintf(out[i], PATH_MAX, "%s/%s", here, *word) >= PATH_MAX)
            return false;
        *word = out[i];
    }
    return true;
}

/* What is sent for the words that were given: own, or what admins has of them. NULL: said. */
static const char *const *words_sent(const struct config *conf, const char **own, size_t *n,
                                     struct cli_admins *admins, char files[FILES_MAX][PATH_MAX])
{
    const char *fault = NULL;
    if (cli_admins_concerns(own, *n)) {
        fault = cli_admins_read(admins, conf, own, *n);
        *n = admins->n;
        own = admins->words;
    } else if (!files_absolute(own, *n, files)) {
        fault = "the name of the file is too long";
    }
    if (fault)
        fprintf(stderr, "covey ctl: %s\n", fault);
    return fault ? NULL : own;
}

/* Asks the node a second question, and writes the answer to stderr behind `heading`: scripts read stdout. A
 * node of an earlier release does not know the question, and nothing is written. */
static bool aside_print(const struct config *conf, const char *const *words, size_t n, const char *heading)
{
    char *text;
    int status = 1;
    const bool has_text = cli_ctl_text(conf, words, n, &text, &status) == OK && status == 0 && *text;
    if (has_text)
        fprintf(stderr, "%s%s", heading, text);
    free(text);
    return has_text;
}

static bool is_join(const char *const *words, size_t n)
{
    return n == 3 && strcmp(words[0], "cluster") == 0 && strcmp(words[1], "join") == 0 &&
           !command_asks_for_help(words, (uint32_t)n);
}

static bool join_confirm(const struct config *conf, const char *const *words)
{
    const char *const preview[] = {words[0], words[1], words[2], "--dry-run"};
    return !aside_print(conf, preview, array_len(preview), "") || cli_ask("This joins the two clusters.");
}

static void pending_print(const struct config *conf, const char *const *words, size_t n)
{
    static const char *const pending[] = {"cluster", "pending"};
    const struct command *m = command_find(words, (uint32_t)n);
    if (m && m->flags & COMMAND_REPLICATES && strcmp(words[n - 1], "--dry-run") != 0)
        aside_print(conf, pending, array_len(pending), "Warning: the change has not reached all nodes.\n");
}

/* The node's answer to words that are no command goes to stderr. The node has the last word on that: it may
 * be of another version. */
static enum err misuse_send(const struct config *conf, const char *const *words, size_t n, int *status)
{
    char *text;
    const enum err e = cli_ctl_text(conf, words, n, &text, status);
    fputs(text, *status == 1 ? stderr : stdout);
    free(text);
    return e;
}

/* Returns how the warnings in the command's answer begin; NULL: the answer is printed as it comes. */
static const char *warning_prefix(const char *const *words, size_t n)
{
    if (n > 1 && strcmp(words[0], "config") == 0 && strcmp(words[1], "set") == 0)
        return SETTING_WARNING;
    if (n > 1 && strcmp(words[0], "acl") == 0 && strcmp(words[1], "add") == 0)
        return device_entry_warning;
    const bool is_backup = n > 1 && strcmp(words[0], "backups") == 0 && strcmp(words[1], "create") == 0;
    return is_backup && !terminal_is_output() ? BACKUP_ACCESS_WARNING : NULL;
}

/* The lines of the answer that begin with `warning` go to stderr. A script gets only the warnings about
 * settings: the others would change the released output of a command that has succeeded. */
static enum err warned_send(const struct config *conf, const char *const *words, size_t n,
                            const char *warning, int *status)
{
    char *text;
    const enum err e = cli_ctl_text(conf, words, n, &text, status);
    for (const char *line = text, *end; *line; line = end) {
        end = line + strcspn(line, "\n");
        end += *end == '\n';
        FILE *out = strncmp(line, warning, strlen(warning)) == 0 ? stderr : terminal_answers();
        if (out != stderr || isatty(STDERR_FILENO) || strcmp(warning, SETTING_WARNING) == 0)
            fwrite(line, 1, (size_t)(end - line), out);
        fflush(out);
    }
    free(text);
    return e;
}

/* -1: no limit. */
static int silence_max_ms(const char *const *words, size_t n)
{
    const struct command *m = command_find(words, (uint32_t)n);
    return m && m->flags & COMMAND_MAY_PAUSE ? -1 : CTL_SILENCE_MAX_MS;
}

/* Returns the switch that a terminal is advised to turn on if the command adds something unused, or SWITCHES.
 * A switch has no effect while the configuration sets its key to false. */
static enum device_switch switch_to_advise(const struct config *conf, const char *const *words, size_t n)
{
    if (!terminal_is_output() || n < 2 || strcmp(words[1], "add") != 0)
        return SWITCHES;
    if (strcmp(words[0], "devices") == 0 && conf->auth.database != CONFIG_NO)
        return SWITCH_AUTHENTICATION;
    if (strcmp(words[0], "acl") == 0 && conf->authorization.database != CONFIG_NO)
        return SWITCH_AUTHORIZATION;
    return SWITCHES;
}

/* Prints the answer with `devices switch` in place of the node's advice to edit its file. The node keeps that
 * advice, because it is part of the released output for scripts. */
static enum err advised_send(const struct config *conf, const char *const *words, size_t n,
                             enum device_switch s, int *status)
{
    char *text;
    FILE *out = terminal_answers();
    const enum err e = cli_ctl_text(conf, words, n, &text, status);
    const char *unused = *status == 0 ? strstr(text, device_unused_text) : NULL;
    fwrite(text, 1, unused ? (size_t)(unused - text) : strlen(text), out);
    if (unused)
        fprintf(out, "%sTo use them on all nodes, run:\ncovey ctl devices switch %s on\n", device_unused_text,
                switch_name(s));
    fflush(out);
    free(text);
    return e;
}

static enum err command_send(const struct config *conf, const char *const *words, size_t n, int *status)
{
    const char *warning = warning_prefix(words, n);
    const enum device_switch advised = switch_to_advise(conf, words, n);
    if (command_is_misused(words, (uint32_t)n))
        return misuse_send(conf, words, n, status);
    if (advised != SWITCHES)
        return advised_send(conf, words, n, advised, status);
    if (warning)
        return warned_send(conf, words, n, warning, status);
    return ctl_call(conf->node.ctl_socket, words, n, silence_max_ms(words, n), terminal_answers(), status);
}

static int words_run(const struct config *conf, const char *const *words, size_t n)
{
    int status = 1;
    if (terminal_is_output() && ctl_help_print(words, n))
        return 0;
    if (terminal_is_output() && ctl_overview_print(conf, words, n, &status))
        return status;
    if (n == 2 && strcmp(words[0], "help") == 0 && strcmp(words[1], "all") == 0)
        n = 1; /* a pipe gets all commands anyway */
    if (strcmp(words[0], "backup") == 0 && !command_is_misused(words, (uint32_t)n) &&
        !command_asks_for_help(words, (uint32_t)n))
        return cli_backup(conf, words + 1, n - 1);
    if (cli_listing_run(conf, words, n, &status) || cli_cluster_setup_run(conf, words, n, &status) ||
        cli_dead_letter_run(conf, words, n, &status))
        return status;
    if (is_join(words, n))
        return join_confirm(conf, words) ? cli_join(conf, words[2]) : 1;
    size_t sent_n = n;
    if (!cli_confirm(conf, words, &sent_n))
        return 1;
    CHECK(sent_n <= n);
    const enum err e = command_send(conf, words, sent_n, &status);
    if (e == ERR_CLOSED && strcmp(words[0], "help") == 0)
        return help_offline(conf);
    if (e)
        cli_ctl_fail(conf, e);
    else if (status == 0)
        pending_print(conf, words, sent_n);
    return e ? 1 : status;
}

int cli_ctl(const struct cli *cli)
{
    static const char *const help[] = {"help"};
    char files[FILES_MAX][PATH_MAX];
    struct cli_admins admins;
    const char **own = cli->args_n ? mem_dup(cli->args, cli->args_n * sizeof *own) : NULL;
    size_t n = own ? cli->args_n : 1;
    struct config *conf = cli_config_load(cli, CONFIG_ERRORS_IGNORED);
    const char *const *words = conf && own ? words_sent(conf, own, &n, &admins, files) : help;
    const int status = conf && words ? words_run(conf, words, n) : 1;
    config_free(conf);
    free(own);
    return status;
}
