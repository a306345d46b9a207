/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/cli_command.h"

#include "cluster/io/join_token.h"
#include "node/app/cli/caller.h"
#include "node/app/cli/cli_admins.h"
#include "node/app/cli/cli_confirm.h"
#include "node/app/cli/cli_dead_letter.h"
#include "node/app/cli/cli_listing.h"
#include "node/app/cli/ctl.h"
#include "node/app/cli/ctl_answer.h"
#include "node/app/cli/ctl_help.h"
#include "node/app/cli/ctl_line.h"
#include "node/app/cli/ctl_overview.h"
#include "node/app/cli/ctl_rows.h"
#include "node/app/cli/terminal.h"
#include "node/file/filetext.h"
#include "node/io/tls/pem.h"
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

/* ---- words that run no command ---- */

/* Sends the words as they are. With `is_misuse`, a refusal goes to stderr. */
static int verbatim_send(const struct config *conf, const char *const *words, size_t n, bool is_misuse)
{
    char *text;
    int status = 1;
    const enum err e = cli_ctl_text(conf, words, n, &text, &status);
    fputs(text, is_misuse && status == 1 ? stderr : terminal_answers());
    free(text);
    if (e == ERR_CLOSED && strcmp(words[0], "help") == 0)
        return help_offline(conf);
    if (e)
        cli_ctl_fail(conf, e);
    return e ? 1 : status;
}

static int help_run(const struct config *conf, const char *const *words, size_t n)
{
    if (terminal_is_output() && ctl_help_print(words, n))
        return 0;
    const bool is_all = n == 2 && strcmp(words[0], "help") == 0 && strcmp(words[1], "all") == 0;
    return verbatim_send(conf, words, is_all ? 1 : n, false); /* a pipe gets all commands anyway */
}

/* A device may call itself "--help", and scripts show each client that they have listed. */
static bool client_named_help_print(const struct config *conf, const struct command *m,
                                    const char *const *words, size_t n)
{
    char *text = NULL;
    int status = 1;
    const bool is_found = m->flags & COMMAND_CLIENT && !command_changes(m) && n == 3 &&
                          cli_ctl_text(conf, words, n, &text, &status) == OK && !status;
    if (is_found)
        fputs(text, terminal_answers());
    free(text);
    return is_found;
}

static bool is_refused_by_node(const char *const *words, size_t n)
{
    struct arguments read;
    if (command_is_misused(words, (uint32_t)n))
        return true;
    command_arguments_parse(&read, command_find(words, (uint32_t)n), words, (uint32_t)n);
    return read.fault != ARGUMENTS_OK;
}

/* A script gets the node's refusal, whose text is released. The node may also be newer, and know the words.
 */
static int misuse_run(const struct config *conf, const struct ctl_line *line, bool is_person,
                      const char *const *words, size_t n)
{
    const struct command *m = line->command;
    const struct arguments *a = &line->args;
    const bool is_of_option = a->fault == ARGUMENTS_UNKNOWN_OPTION || a->fault == ARGUMENTS_NEEDS_VALUE;
    struct text t = {0};
    if (!is_person && m && m->flags & COMMAND_PASSWORDS && a->values_n) {
        text_add(&t, "covey ctl: too many words\n");
    } else if (!is_person && line->listing && is_of_option) {
        arguments_fault_put(&t, a, &line->grammar);
    } else if (!is_person && !a->is_dry_run && !a->has_separator && is_refused_by_node(words, n)) {
        const bool writes_stdout = m && (m->local == COMMAND_LOCAL_BACKUP || m->local == COMMAND_LOCAL_INIT);
        return verbatim_send(conf, words, n, writes_stdout || command_is_misused(words, (uint32_t)n));
    } else if (!m || (!m->verb && !m->args_max && !is_of_option)) {
        command_misuse_put(&t, words, (uint32_t)n, is_person ? ctl_help_usage_print : command_usage_put);
    } else {
        (is_person ? ctl_help_usage_print : command_usage_put)(&t, m);
        arguments_fault_put(&t, a, &line->grammar);
    }
    fwrite(t.p, 1, t.n, stderr);
    text_fini(&t);
    return 1;
}

/* ---- a command ---- */

/* The paths, hashes and texts that are sent in place of typed values. */
struct replaced_values {
    char files[GRAMMAR_VALUES_MAX][PATH_MAX];
    struct cli_admins password;
    struct filetext texts[GRAMMAR_VALUES_MAX];
};

/* The node may lack the right to read these files, which certbot keeps for root. False: said. */
static bool pem_files_read(struct ctl_line *line, struct replaced_values *out)
{
    for (uint32_t i = 0; i < line->args.values_n; i++) {
        const char *file = line->args.values[i];
        struct pem_fault fault;
        if (!line->grammar.values[i].is_file)
            continue;
        filetext_fini(&out->texts[i]);
        const enum err e = filetext_read(&out->texts[i], file, CTL_REQUEST_BYTES_MAX / 2);
        if (e != OK ||
            (!strstr(out->texts[i].p, "-----BEGIN ") && pem_explain(&fault, file, PEM_CERTIFICATE))) {
            fprintf(stderr, "covey ctl: %s: %s\n", file, e != OK ? filetext_why(e) : fault.text);
            return false;
        }
        line->args.values[i] = out->texts[i].p;
    }
    return true;
}

/* The node works in another folder, so it gets absolute paths; and it gets passwords as hashes. Returns what
 * is wrong, or NULL. */
static const char *values_replace(const struct config *conf, struct ctl_line *line,
                                  struct replaced_values *out)
{
    char here[PATH_MAX];
    for (uint32_t i = 0; i < line->args.values_n && i < line->grammar.values_n; i++) {
        const char **value = &line->args.values[i];
        if (!line->grammar.values[i].is_file || line->command->local || !**value || **value == '/')
            continue;
        if (!getcwd(here, sizeof here) ||
            snprintf(out->files[i], PATH_MAX, "%s/%s", here, *value) >= PATH_MAX)
            return "the name of the file is too long";
        *value = out->files[i];
    }
    return line->command->flags & COMMAND_PASSWORDS ? cli_admins_read(&out->password, conf, line) : NULL;
}

/* Returns false, having printed nothing, if the node is to run the command. */
static bool local_run(const struct config *conf, const struct ctl_line *line, int *status)
{
    const enum command_local local = line->command->local;
    const bool is_plain = !line->args.options_n;
    if ((local == COMMAND_LOCAL_HEALTH || local == COMMAND_LOCAL_NODES) && is_plain && terminal_is_output() &&
        ctl_overview_print(conf, local == COMMAND_LOCAL_HEALTH, status))
        return true;
    if (local == COMMAND_LOCAL_DEAD_LETTER)
        return cli_dead_letter_run(conf, &line->args, status);
    if (local == COMMAND_LOCAL_BACKUP)
        *status = cli_backup(conf, &line->args);
    else if (local == COMMAND_LOCAL_INIT)
        *status = cli_cluster_init(conf, &line->args);
    else if (cli_cluster_has_token(line))
        *status = cli_cluster_join(conf, &line->args);
    else if (local == COMMAND_LOCAL_JOIN && is_plain && line->args.values_n == 1)
        *status = cli_join(conf, line->args.values[0]);
    else
        return line->listing && cli_listing_run(conf, line, status);
    return true;
}

/* A node of an earlier release does not know the question, and nothing is printed. */
static void pending_print(const struct config *conf)
{
    char *text;
    int status = 1;
    if (cli_ctl_text(conf, (const char *const[]){"cluster", "pending"}, 2, &text, &status) == OK && !status &&
        *text)
        fprintf(stderr, "Warning: the change has not reached all nodes.\n%s", text);
    free(text);
}

static int parsed_line_run(const struct config *conf, struct ctl_line *line, bool is_console)
{
    static struct replaced_values replaced;
    int status = 1;
    line->args.is_dry_run &= command_changes(line->command);
    const char *fault = is_console ? NULL : values_replace(conf, line, &replaced);
    if (!fault && line->command->flags & COMMAND_SENDS_PEM && !pem_files_read(line, &replaced))
        return 1;
    if (!fault && !ctl_line_write(line) && !line->listing && !line->command->local)
        fault = "the node would take one of these values for an option";
    if (fault) {
        fprintf(stderr, "covey ctl: %s\n", fault);
        return 1;
    }
    if (line->args.is_dry_run)
        return cli_dry_run(conf, line);
    if (!cli_confirm(conf, line))
        return 1;
    if (!is_console && local_run(conf, line, &status))
        return status;
    if (command_is_misused(line->words, line->words_n))
        return verbatim_send(conf, line->words, line->words_n, true);
    status = ctl_answer_print(conf, line);
    if (!status && line->command->flags & COMMAND_REPLICATES)
        pending_print(conf);
    return status;
}

int cli_ctl_run(const struct config *conf, enum cli_ctl_entry entry, const char *const *words, size_t n)
{
    const bool is_person = cli_is_at_terminal() && terminal_is_output() && !caller_is_script();
    struct ctl_line line;
    ctl_line_parse(&line, is_person ? ARGUMENTS_OF_PERSON : ARGUMENTS_OF_SCRIPT, words, n);
    const struct command *m = line.command;
    const bool has_file = line.args.values_n && line.grammar.values[0].is_file;
    if (command_asks_for_help(words, (uint32_t)n) && (is_person || !has_file || m->local))
        return help_run(conf, words, n);
    if (line.args.wants_help && !m)
        return help_run(conf, (const char *const[]){"help", words[0]}, 2);
    if (line.args.wants_help) {
        if (is_person || !client_named_help_print(conf, m, words, n))
            ctl_help_command_print(m);
        return 0;
    }
    if (entry == CLI_CTL_CLUSTER && m && m->local == COMMAND_LOCAL_JOIN && !cli_cluster_has_token(&line)) {
        fprintf(stderr, "%s\n", join_token_why(ERR_NOTFOUND));
        return 1;
    }
    if (!m || line.args.fault)
        return misuse_run(conf, &line, is_person, words, n);
    return parsed_line_run(conf, &line, entry == CLI_CTL_CONSOLE);
}

int cli_ctl_enter(const struct cli *cli, enum cli_ctl_entry entry)
{
    const char **words = mem_alloc((cli->args_n + 3) * sizeof *words);
    size_t n = 0;
    if (entry == CLI_CTL_CLUSTER)
        words[n++] = "cluster";
    if (!cli->args_n)
        words[n++] = "help";
    if (cli->is_dry_run)
        words[n++] = "--dry-run";
    for (size_t i = 0; i < cli->args_n; i++)
        words[n++] = cli->args[i];
    struct config *conf = cli_config_load(cli, CONFIG_ERRORS_IGNORED);
    const int status = conf ? cli_ctl_run(conf, entry, words, n) : 1;
    config_free(conf);
    free(words);
    return status;
}

int cli_ctl(const struct cli *cli)
{
    return cli_ctl_enter(cli, CLI_CTL_SHELL);
}
