/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/cli_confirm.h"

#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/app/cli/ctl_rows.h"
#include "node/app/cli/prompt.h"
#include "proto/base/check.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

static bool is_at_terminal(void)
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

bool cli_ask(const char *what)
{
    char line[16];
    if (!is_at_terminal())
        return true;
    fprintf(stderr, "%s Go on? [y/N] ", what);
    if (prompt_line(stdin, line, sizeof line) > 0 && (strcmp(line, "y") == 0 || strcmp(line, "yes") == 0))
        return true;
    fprintf(stderr, "Nothing was changed.\n");
    return false;
}

bool cli_confirm(const struct config *conf, const char *const *words, size_t *n)
{
    const struct ctl_question *q = ctl_question_find(words, *n);
    if (!q)
        return true;
    if (*n > q->words_min && strcmp(words[*n - 1], "--yes") == 0 && strcmp(words[*n - 2], "--reason") != 0) {
        --*n;
        return true;
    }
    if (!is_at_terminal() || (q->words_max && *n > q->words_max) || command_is_misused(words, (uint32_t)*n))
        return true;
    count_print(conf, q, words, *n);
    return cli_ask(q->effect);
}
