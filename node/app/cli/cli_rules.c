/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/cli_command.h"

#include "node/rules/admin/rules_env.h"
#include "node/rules/editor/editor.h"
#include "node/rules/sql/case.h"
#include "node/rules/sql/json_read.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* covey rules: the language of rules, without a node. */

/* A case a line, an answer a line; empty lines have none. */
static int eval(void)
{
    struct arena arena = {0};
    char *line = NULL;
    size_t cap = 0;
    ssize_t n;
    while ((n = getline(&line, &cap, stdin)) >= 0) {
        struct rule_env env = rules_env();
        struct bytes text = bytes_of(line, (size_t)n);
        if (bytes_starts(text, bytes_str("\xef\xbb\xbf"))) /* of an editor */
            text = bytes_of(text.p + 3, text.n - 3);
        if (strspn((const char *)text.p, " \t\r\n") >= text.n)
            continue;
        struct bytes answer = case_run(&arena, text, &env);
        printf("%.*s\n", (int)answer.n, (const char *)answer.p);
        arena_reset(&arena);
    }
    free(line);
    arena_fini(&arena);
    return 0;
}

static int functions(void)
{
    char usage[100];
    for (const struct function_group *g = function_groups; g->name; g++) {
        for (const struct rule_function *f = g->functions; f->name; f++) {
            function_usage(f, usage, sizeof usage);
            printf("%-46s %s\n", usage, f->help);
        }
    }
    return 0;
}

/* As POST /api/v5/NAME of a node: the body from standard input; the status, then the answer. */
static int call(const char *name)
{
    struct arena arena = {0};
    struct value body = value_undefined();
    struct rule_env env = rules_env();
    struct bytes answer;
    char *text = NULL;
    size_t cap = 0;
    ssize_t n = getdelim(&text, &cap, 0, stdin);
    if (n > 0 && !json_read(&arena, bytes_of(text, (size_t)n), &body))
        fprintf(stderr, "covey rules: standard input is no JSON\n");
    int status = editor_call(&arena, bytes_str(name), &body, &env, &answer);
    printf("%d %.*s\n", status, (int)answer.n, (const char *)answer.p);
    free(text);
    arena_fini(&arena);
    return status != 200;
}

int cli_rules(const struct cli *cli)
{
    if (cli->args_n == 2 && strcmp(cli->args[0], "call") == 0)
        return call(cli->args[1]);
    if (cli->args_n == 1 && strcmp(cli->args[0], "eval") == 0)
        return eval();
    if (cli->args_n == 1 && strcmp(cli->args[0], "functions") == 0)
        return functions();
    fprintf(stderr, "covey rules: eval, functions or call NAME? \"covey help rules\" says more\n");
    return 1;
}
