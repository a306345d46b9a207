/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/ctl_line.h"

#include "node/admin/command/listings.h"
#include "proto/base/mem.h"

#include <stdlib.h>

static void line_arguments_parse(struct ctl_line *l, const struct command *m, enum arguments_source source,
                                 const char *const *words, size_t n)
{
    *l = (struct ctl_line){.command = m};
    if (m) {
        l->listing = ctl_listing_of(m);
        command_typed_grammar(&l->grammar, m);
    }
    arguments_parse(&l->args, &l->grammar, source, words, n);
}

static bool is_common_option(const char *word)
{
    return strcmp(word, "--help") == 0 || strcmp(word, "--dry-run") == 0 || strcmp(word, "--yes") == 0;
}

void ctl_line_parse(struct ctl_line *out, enum arguments_source source, const char *const *words, size_t n)
{
    const char *name[2] = {words[0], NULL};
    size_t places[2] = {0}, rest_n = 0;
    uint32_t name_n = 0;
    for (size_t i = 0; i < n && name_n < 2; i++) {
        if (!is_common_option(words[i])) {
            places[name_n] = i;
            name[name_n++] = words[i];
        }
    }
    const struct command *m = command_find(name, name_n);
    const char **rest = mem_alloc(n * sizeof *rest);
    for (size_t i = 0; i < n; i++)
        if (!m || (i != places[0] && (!m->verb || i != places[1])))
            rest[rest_n++] = words[i];
    line_arguments_parse(out, m, source, rest, rest_n);
    if (m && out->args.fault && command_has_name_of(m + 1, m)) { /* the second form is chosen by its option */
        line_arguments_parse(out, m + 1, source, rest, rest_n);
        if (!out->args.options_n)
            line_arguments_parse(out, m, source, rest, rest_n);
    }
    free(rest);
}

bool ctl_line_write(struct ctl_line *l)
{
    const uint32_t own = l->command->verb ? 2 : 1;
    struct arguments read;
    l->words[0] = l->command->group;
    l->words[1] = l->command->verb;
    l->words_n = own + arguments_write(&l->args, &l->grammar, l->words + own);
    l->words[l->words_n] = "--dry-run";
    command_arguments_parse(&read, l->command, l->words, l->words_n);
    return read.fault ||
           (command_find(l->words, l->words_n) == l->command && read.values_n == l->args.values_n &&
            memcmp(read.values, l->args.values, read.values_n * sizeof *read.values) == 0);
}

bool ctl_line_describe(struct text *out, const struct ctl_line *l, enum ctl_tense tense)
{
    struct text phrase = {0};
    const char *p = l->command->does && arguments_format(&phrase, &l->args, l->command->does) ? phrase.p : "";
    const size_t verb_n = strcspn(p, "/ ");
    const bool has_text = tense == CTL_DONE ? p[verb_n] == '/' : verb_n > 0;
    if (has_text && tense == CTL_DONE) {
        text_shown(out, bytes_str(p + verb_n + 1));
    } else if (has_text) {
        text_append(out, bytes_of(p, verb_n));
        text_shown(out, bytes_str(p + strcspn(p, " ")));
    }
    text_fini(&phrase);
    return has_text;
}
