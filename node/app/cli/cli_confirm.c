/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/cli_confirm.h"

#include "node/admin/settings/setting_cost.h"
#include "node/app/cli/caller.h"
#include "node/app/cli/cli_command.h"
#include "node/app/cli/ctl.h"
#include "node/app/cli/ctl_answer.h"
#include "node/app/cli/ctl_count.h"
#include "node/app/cli/ctl_line.h"
#include "node/app/cli/ctl_rows.h"
#include "node/app/cli/prompt.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

bool cli_is_at_terminal(void)
{
    return isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

bool cli_answer_is_yes(void)
{
    char line[16];
    return prompt_line(stdin, line, sizeof line) > 0 && (strcmp(line, "y") == 0 || strcmp(line, "yes") == 0);
}

static bool is_last_serving_node(const struct config *conf)
{
    json_t *cluster = ctl_api_get(conf, "/cluster"), *member;
    const json_t *members = json_object_get(cluster, "members");
    bool is_last = json_array_size(members) > 0;
    size_t i;
    json_array_foreach (members, i, member)
        is_last &=
            !bytes_eq(json_bytes(member, "link"), bytes_str("up")) || json_bool(member, "draining", false);
    json_decref(cluster);
    return is_last;
}

/* Scripts drain the last node before it stops, so only a person is warned. */
static bool last_node_warn(const struct config *conf, const struct ctl_line *line)
{
    const bool is_last = line->command->local == COMMAND_LOCAL_DRAIN &&
                         !arguments_option(&line->args, "--stop") && is_last_serving_node(conf);
    if (is_last)
        fputs("Warning: no other node takes clients. No device can connect while this node is drained.\n",
              stderr);
    return is_last;
}

/* A node of an earlier release could take --dry-run for a value, and make the change. So the option goes only
 * to a node whose help shows it for this command. No node has a dry run of --stop, or of a join by token. */
static bool node_has_dry_run(const struct config *conf, const struct ctl_line *line)
{
    const struct command *m = line->command;
    char name[COMMAND_NAME_MAX], *text;
    int status = 1;
    bool has = false;
    if (!strstr(m->args, "[--dry-run]") || arguments_option(&line->args, "--stop") ||
        cli_cluster_has_token(line))
        return false;
    const size_t n = strlen(command_name(name, m));
    if (cli_ctl_text(conf, (const char *const[]){"help", m->group}, 2, &text, &status) == OK && !status)
        for (char *rest = text, *row; !has && (row = strsep(&rest, "\n"));)
            has = strncmp(row, name, n) == 0 && row[n] == ' ' && strstr(row, "[--dry-run]");
    free(text);
    return has;
}

static void intent_print(FILE *out, const char *before, const struct ctl_line *line, const char *after)
{
    char name[COMMAND_NAME_MAX];
    struct text t = {0};
    if (!ctl_line_describe(&t, line, CTL_TO_DO))
        text_printf(&t, "run %s", command_name(name, line->command));
    fprintf(out, "%s %.*s.%s", before, (int)t.n, t.p, after);
    text_fini(&t);
}

int cli_dry_run(const struct config *conf, const struct ctl_line *line)
{
    int status;
    if (node_has_dry_run(conf, line))
        return ctl_answer_print(conf, line);
    const enum err e =
        ctl_call(conf->node.ctl_socket, (const char *const[]){"ping"}, 1, CTL_SILENCE_MAX_MS, NULL, &status);
    if (e) {
        cli_ctl_fail(conf, e);
        return 1;
    }
    last_node_warn(conf, line);
    intent_print(stdout, "Would", line, "\n");
    ctl_count_print(stdout, conf, line);
    puts("Nothing was changed. The node has not checked the values.");
    return 0;
}

/* Prints the node's dry run if it names a cost, and returns whether it does. That of a join has only costs.
 */
static bool preview_print(const struct config *conf, const struct ctl_line *line)
{
    char *text = NULL;
    int status = 1;
    const bool has_cost = node_has_dry_run(conf, line) &&
                          cli_ctl_text(conf, line->words, line->words_n + 1, &text, &status) == OK &&
                          !status &&
                          (line->command->flags & COMMAND_COSTS
                               ? strstr(text, SETTING_COST) || strstr(text, SETTING_COST_UNKNOWN)
                               : *text);
    if (has_cost)
        fputs(text, stderr);
    free(text);
    return has_cost;
}

bool cli_confirm(const struct config *conf, const struct ctl_line *line)
{
    const struct command *m = line->command;
    /* A script is also told what a join gives up. */
    bool asks = m->local == COMMAND_LOCAL_JOIN && !line->args.options_n && preview_print(conf, line);
    if (!cli_is_at_terminal() || caller_is_script())
        return true;
    asks |= last_node_warn(conf, line);
    if (line->args.is_confirmed)
        return true;
    asks |= m->flags & COMMAND_COSTS && preview_print(conf, line);
    if (!asks && !m->question)
        return true;
    ctl_count_print(stderr, conf, line);
    intent_print(stderr, "This will", line, " Go on? [y/N] ");
    if (cli_answer_is_yes())
        return true;
    fputs("Nothing was changed.\n", stderr);
    return false;
}
