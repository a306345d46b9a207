/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/settings/section_cost.h"

#include "node/admin/cost/rows.h"
#include "node/admin/module.h"
#include "node/admin/settings/cost_count.h"
#include "node/schema/section.h"

#include <stdio.h>

enum { COST_KIND_WORDS_MAX = 4096 };

char cost_kind_words[COST_KIND_WORDS_MAX] = COST_KIND_WORDS;

static void kinds_after(const char *after,
                        void (*fn)(void *ctx, const struct setting_section *s, size_t kind), void *ctx)
{
    sections_each (s)
        for (size_t kind = 0; s->costs && s->costs[kind].name; kind++)
            if (bytes_eq(bytes_str(s->costs[kind].after), bytes_str(after))) {
                fn(ctx, s, kind);
                kinds_after(s->costs[kind].name, fn, ctx);
            }
}

static void kind_word_add(char *words, const char *word)
{
    const size_t n = strlen(words);
    snprintf(words + n, COST_KIND_WORDS_MAX - n, "%s%s", n ? "|" : "", word);
}

static void on_kind_word(void *words, const struct setting_section *s, size_t kind)
{
    kind_word_add(words, s->costs[kind].name);
}

void cost_kind_words_fill(void)
{
    cost_kind_words[0] = 0;
    for (enum cost_kind kind = 0; kind < COST_KINDS; kind++) {
        kind_word_add(cost_kind_words, cost_kind_name(kind));
        kinds_after(cost_kind_name(kind), on_kind_word, cost_kind_words);
    }
    kinds_after(NULL, on_kind_word, cost_kind_words);
    kind_word_add(cost_kind_words, ROW_KIND_WORDS);
}

void section_costs_merge(json_t *sum, json_t *reports, const json_t *counts)
{
    const char *name;
    json_t *n;
    sections_each (s) {
        for (const struct section_cost *kind = s->costs; kind && kind->name; kind++)
            json_object_foreach (json_object_get(counts, kind->name), name, n)
                change_cost_add(sum, kind->name, bytes_str(name), (uint64_t)json_integer_value(n));
        if (!s->report)
            continue;
        if (!json_object_get(reports, s->report_name))
            json_put(reports, s->report_name, json_object());
        json_object_update(json_object_get(reports, s->report_name), json_object_get(counts, s->report_name));
    }
}

struct section_rows {
    json_t *rows;
    const json_t *counts;
};

static void on_kind_rows(void *ctx, const struct setting_section *s, size_t kind)
{
    const struct section_rows *list = ctx;
    const char *name;
    json_t *n;
    json_object_foreach (json_object_get(list->counts, s->costs[kind].name), name, n)
        json_push(list->rows, json_pack("{ss ss sO so}", "kind", s->costs[kind].name, "name", name, "count",
                                        n, "text", s->cost_text(kind, name, json_integer_value(n))));
}

void section_cost_rows_add(json_t *rows, const json_t *counts, const char *after)
{
    kinds_after(after, on_kind_rows, &(struct section_rows){rows, counts});
}
