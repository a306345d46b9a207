/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/cli_confirm.h"

#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/settings/setting_cost.h"
#include "node/app/cli/cli_command.h"
#include "node/app/cli/ctl_rows.h"
#include "node/app/cli/prompt.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

bool cli_is_at_terminal(void)
{
    return isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

/* A node that cannot count, such as one of an earlier release, leaves the question without a number. */
static void count_print(const struct config *conf, const struct ctl_question *q, const char *const *words,
                        size_t n)
{
    struct ctl_rows answer;
    struct text t = {0};
    json_t *query = json_pack("[sss]", "api", q->path, "limit=3"), *row;
    size_t i;
    ctl_parameter_add(query, "sort", q->field);
    q->filter_add(query, words, n);
    if (ctl_rows_ask(&answer, conf, query)) {
        const json_t *page = json_array_get(answer.values, 0);
        const int64_t rows = json_int(json_object_get(page, "meta"), "count", 0);
        int64_t count = q->count_fields[0] ? 0 : rows;
        for (i = 0; i < array_len(q->count_fields) && q->count_fields[i]; i++)
            count += json_int(json_array_get(json_object_get(page, "data"), 0), q->count_fields[i], 0);
        text_printf(&t, "%s: %lld", q->counted, (long long)count);
        json_array_foreach (json_object_get(page, "data"), i, row) {
            text_add(&t, i ? ", " : " (");
            text_escaped(&t, json_bytes(row, q->field), ",()");
        }
        text_add(&t, !i ? "" : rows > (int64_t)i ? ", ...)" : ")");
        json_array_foreach (answer.missing, i, row)
            text_printf(&t, "; %s did not answer", json_string_value(row));
        fprintf(stderr, "%.*s.\n", (int)t.n, t.p);
    }
    text_fini(&t);
    ctl_rows_fini(&answer);
}

bool cli_answer_is_yes(void)
{
    char line[16];
    return prompt_line(stdin, line, sizeof line) > 0 && (strcmp(line, "y") == 0 || strcmp(line, "yes") == 0);
}

bool cli_ask(const char *what)
{
    if (!cli_is_at_terminal())
        return true;
    fprintf(stderr, "%s Go on? [y/N] ", what);
    if (cli_answer_is_yes())
        return true;
    fprintf(stderr, "Nothing was changed.\n");
    return false;
}

/* A change that the node refuses is sent all the same, so that the refusal is printed as in a script. */
static bool cost_confirm(const struct config *conf, const struct command *m, const char *const *words,
                         size_t *n)
{
    const size_t needed = 1u + (m->verb != NULL) + m->args_min;
    const char *option = *n > needed ? words[*n - 1] : "";
    if (strcmp(option, "--yes") == 0) {
        --*n;
        return true;
    }
    if (*n < needed || strcmp(option, "--dry-run") == 0 || !cli_is_at_terminal() ||
        command_asks_for_help(words, (uint32_t)*n))
        return true;
    const char **dry_run = mem_alloc((*n + 1) * sizeof *dry_run);
    char *text;
    int status = 1;
    memcpy(dry_run, words, *n * sizeof *dry_run);
    dry_run[*n] = "--dry-run";
    const bool has_cost = cli_ctl_text(conf, dry_run, *n + 1, &text, &status) == OK && status == 0 &&
                          strstr(text, "\n" SETTING_COST);
    if (has_cost)
        fputs(text, stderr);
    free(text);
    free(dry_run);
    return !has_cost || cli_ask("This changes the setting on all nodes.");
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
static bool drain_confirm(const struct config *conf, const char *const *words, size_t *n)
{
    const bool is_sure = strcmp(words[*n - 1], "--yes") == 0;
    *n -= is_sure;
    if (!cli_is_at_terminal() || strcmp(words[*n - 1], "--stop") == 0 ||
        command_asks_for_help(words, (uint32_t)*n) || !is_last_serving_node(conf))
        return true;
    fputs("Warning: no other node takes clients. No device can connect while this node is drained.\n",
          stderr);
    return is_sure || cli_ask("This drains the last serving node.");
}

bool cli_confirm(const struct config *conf, const char *const *words, size_t *n)
{
    const struct ctl_question *q = ctl_question_find(words, *n);
    const struct command *m = command_find(words, (uint32_t)*n);
    if (m && m->flags & COMMAND_COSTS)
        return cost_confirm(conf, m, words, n);
    if (*n > 1 && strcmp(words[0], "cluster") == 0 && strcmp(words[1], "drain") == 0)
        return drain_confirm(conf, words, n);
    if (!q)
        return true;
    if (*n > q->words_min && strcmp(words[*n - 1], "--yes") == 0 && strcmp(words[*n - 2], "--reason") != 0) {
        --*n;
        return true;
    }
    if (!cli_is_at_terminal() || (q->words_max && *n > q->words_max) ||
        command_is_misused(words, (uint32_t)*n))
        return true;
    count_print(conf, q, words, *n);
    return cli_ask(q->effect);
}
