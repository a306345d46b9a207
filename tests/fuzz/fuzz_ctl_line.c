/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/ctl_line.h"

#include "node/app/modules.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Parses the input, with a blank after each word, as a command line of `covey ctl`. --help and --dry-run must
 * never be missed, and the node must read the values that were typed. */

enum { WORDS_MAX = 2 * ARGUMENTS_MAX };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void sent_words_check(const struct ctl_line *l)
{
    struct arguments read;
    command_arguments_parse(&read, l->command, l->words, l->words_n);
    for (uint32_t i = 0; !read.fault && i < l->args.values_n; i++)
        CHECK(strcmp(read.values[i], l->args.values[i]) == 0);
    command_arguments_parse(&read, l->command, l->words, l->words_n + 1);
    CHECK(read.fault || read.is_dry_run || !strstr(l->command->args, "[--dry-run]"));
}

static void line_check(enum arguments_source source, const char *const *words, size_t n)
{
    struct ctl_line l;
    struct text said = {0};
    ctl_line_parse(&l, source, words, n);
    for (size_t i = 0; i < n && strcmp(words[i], "--") != 0; i++) {
        CHECK(l.args.wants_help || strcmp(words[i], "--help") != 0);
        CHECK(l.args.is_dry_run || strcmp(words[i], "--dry-run") != 0);
    }
    arguments_fault_put(&said, &l.args, &l.grammar);
    if (l.command && !l.args.fault) {
        if (l.command->flags & COMMAND_PASSWORDS && l.args.values_n == 1)
            l.args.values[l.args.values_n++] = "hash";
        CHECK(ctl_line_describe(&said, &l, CTL_TO_DO) == command_changes(l.command));
        ctl_line_describe(&said, &l, CTL_DONE);
        if (ctl_line_write(&l))
            sent_words_check(&l);
    }
    text_fini(&said);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = mem_dup(data, size), *rest = text;
    const char *words[WORDS_MAX];
    size_t n = 0;
    modules_set(covey_modules);
    while (n < WORDS_MAX && rest)
        words[n++] = strsep(&rest, " ");
    line_check(ARGUMENTS_OF_PERSON, words, n);
    line_check(ARGUMENTS_OF_SCRIPT, words, n);
    free(text);
    return 0;
}
