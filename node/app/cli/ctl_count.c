/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/ctl_count.h"

#include "node/app/cli/cli_command.h"
#include "node/app/cli/ctl_line.h"
#include "node/app/cli/ctl_rows.h"
#include "proto/base/check.h"

enum { COUNT_EXAMPLES = 3 };

static json_t *count_words(const struct command *m, const struct arguments *args)
{
    const struct command_question *q = m->question;
    if (q->source[0] != '/')
        return json_pack("[ssss]", m->group, q->source, "--json", "--all-nodes");
    json_t *words = json_pack("[ss]", "api", q->source);
    if (!q->is_whole) {
        json_push(words, json_sprintf("limit=%d", COUNT_EXAMPLES));
        json_push(words, json_sprintf("sort=%s", q->field));
    }
    for (size_t i = 0; i < array_len(q->query) && q->query[i]; i++) {
        struct text pair = {0};
        if (arguments_format(&pair, args, q->query[i]))
            json_push(words, json_string_nocheck(pair.p)); /* the node refuses what is not UTF-8 */
        text_fini(&pair);
    }
    if (q->query_add)
        q->query_add(words, args);
    return words;
}

/* Keeps the rows of a whole list that the command's first value names. */
static void count_rows_filter(json_t *rows, const struct config *conf, const struct ctl_line *line)
{
    const struct command_question *q = line->command->question;
    for (size_t i = json_array_size(rows); i-- > 0;) {
        const json_t *row = json_array_get(rows, i);
        if ((line->args.values_n && !bytes_eq(json_bytes(row, q->field), bytes_str(line->args.values[0]))) ||
            (q->is_local && !bytes_eq(json_bytes(row, "node"), bytes_str(conf->node.name))))
            json_array_remove(rows, i);
    }
}

static void count_put(struct text *out, const struct command_question *q, const json_t *rows, int64_t total)
{
    int64_t count = q->sum[0] ? 0 : total;
    size_t i;
    for (i = 0; i < array_len(q->sum) && q->sum[i]; i++)
        count += json_int(json_array_get(rows, 0), q->sum[i], 0);
    text_printf(out, "%lld", (long long)count);
    for (i = 0; i < json_array_size(rows) && i < COUNT_EXAMPLES; i++) {
        text_add(out, i ? ", " : " (");
        text_escaped(out, json_bytes(json_array_get(rows, i), q->field), ",()");
    }
    text_add(out, !i ? "" : total > (int64_t)i ? ", ...)" : ")");
}

void ctl_count_print(FILE *out, const struct config *conf, const struct ctl_line *line)
{
    const struct command_question *q = line->command->question;
    struct ctl_rows answer;
    struct text t = {0};
    if (!q)
        return;
    if (ctl_rows_ask(&answer, conf, count_words(line->command, &line->args))) {
        json_t *first = json_array_get(answer.values, 0), *page = json_object_get(first, "data");
        json_t *rows = page ? page : json_is_array(first) ? first : answer.values;
        if (q->is_whole)
            count_rows_filter(rows, conf, line);
        const int64_t rows_n = (int64_t)json_array_size(rows);
        count_put(&t, q, rows,
                  q->is_whole ? rows_n : json_int(json_object_get(first, "meta"), "count", rows_n));
    } else {
        text_add(&t, "the node could not count them");
    }
    for (size_t i = 0; i < json_array_size(answer.missing); i++)
        text_printf(&t, "; %s did not answer", json_string_value(json_array_get(answer.missing, i)));
    fprintf(out, "%s: %.*s.\n", q->counted, (int)t.n, t.p);
    text_fini(&t);
    ctl_rows_fini(&answer);
}
