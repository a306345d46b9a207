/* SPDX-License-Identifier: Apache-2.0 */
/* Derives names, grammars, help and the answers to unknown words from the commands' rows. */
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/module.h"
#include "proto/base/check.h"
#include "proto/base/spelling.h"

#include <stdio.h>

const struct command *command_at(size_t i)
{
    modules_each (module)
        for (size_t t = 0; t < MODULE_TABLES_MAX && module->commands[t]; t++)
            for (const struct command *m = module->commands[t]; m->group; m++)
                if (i-- == 0)
                    return m;
    return NULL;
}

const char *command_name(char out[COMMAND_NAME_MAX], const struct command *m)
{
    snprintf(out, COMMAND_NAME_MAX, "%s%s%s", m->group, m->verb ? " " : "", m->verb ? m->verb : "");
    return out;
}

bool command_has_name_of(const struct command *m, const struct command *other)
{
    return m->group && strcmp(m->group, other->group) == 0 &&
           bytes_eq(bytes_str(m->verb), bytes_str(other->verb));
}

bool command_changes(const struct command *m)
{
    return m->flags & (COMMAND_CHANGES | COMMAND_REPLICATES);
}

/* The command that the words name: one with their second word as its verb, else one without verb. Of two with
 * one verb the later one wants more words. */
const struct command *command_find(const char *const *words, uint32_t n)
{
    const struct command *bare = NULL, *named = NULL, *m;
    for (size_t i = 0; (m = command_at(i)); i++) {
        if (strcmp(m->group, words[0]) != 0)
            continue;
        if (!m->verb)
            bare = m;
        else if (n > 1 && strcmp(m->verb, words[1]) == 0 && (!named || n - 2 >= m->args_min))
            named = m;
    }
    return named ? named : bare;
}

static bool is_help(const char *word)
{
    return strcmp(word, "help") == 0 || strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0;
}

bool command_asks_for_help(const char *const *words, uint32_t n)
{
    return n == 0 || is_help(words[0]) || (n == 2 && is_help(words[1]));
}

bool command_is_misused(const char *const *words, uint32_t n)
{
    if (command_asks_for_help(words, n))
        return false;
    const struct command *m = command_find(words, n);
    if (!m)
        return true;
    uint32_t args_n = n - (m->verb ? 2 : 1);
    if (m->flags & COMMAND_JSON && args_n >= 2 && strcmp(words[n - 2], "--json") == 0 &&
        strcmp(words[n - 1], "--all-nodes") == 0)
        args_n -= 2;
    return args_n < m->args_min || args_n > m->args_max;
}

/* ---- grammars ---- */

static void row_grammar(struct grammar *out, const struct command *m)
{
    *out = (struct grammar){.words_min = m->args_min};
    grammar_add(out, m->args);
    if (m->unlisted)
        grammar_add(out, m->unlisted);
    if (m->flags & COMMAND_JSON)
        grammar_add(out, "[--json] [--all-nodes]");
}

void command_typed_grammar(struct grammar *out, const struct command *m)
{
    row_grammar(out, m);
    if (ctl_listing_of(m))
        grammar_add(out, LISTING_OPTIONS);
    if (command_changes(m))
        grammar_add(out, "[--dry-run] [--yes]");
}

void command_arguments_parse(struct arguments *out, const struct command *m, const char *const *words,
                             uint32_t n)
{
    const uint32_t own = m->verb ? 2 : 1;
    struct grammar g;
    row_grammar(&g, m);
    arguments_parse(out, &g, ARGUMENTS_OF_SOCKET, words + own, n - own);
}

/* ---- help and refusals ---- */

void command_usage_put(struct text *out, const struct command *m)
{
    char name[COMMAND_NAME_MAX], left[256];
    snprintf(left, sizeof left, "%s%s%s", command_name(name, m), m->args[0] ? " " : "", m->args);
    text_printf(out, "%-46s # %s\n", left, m->help);
}

/* One line a command of the group, or of all groups when it is NULL. */
static bool group_usage_put(struct text *out, const char *group, command_usage_fn *put)
{
    bool found = false;
    const struct command *m;
    for (size_t i = 0; (m = command_at(i)); i++) {
        if (group && strcmp(m->group, group) != 0)
            continue;
        put(out, m);
        found = true;
    }
    return found;
}

/* Whether the word begins as the name does, or is the name with a slip of the fingers. */
static bool is_near(const char *name, const char *word)
{
    const size_t n = strlen(name), word_n = strlen(word);
    const unsigned slips = n > 5 ? 2 : 1;
    return word_n > 0 && (strncmp(name, word, n < word_n ? n : word_n) == 0 ||
                          spelling_distance(bytes_str(name), bytes_str(word), slips) <= slips);
}

/* Whether the word is near the group's name, or is another name of what the group is about. */
static bool is_meant(const char *group, const char *word)
{
    static const char *const others[][2] = {
        {"user", "devices"},       {"user", "admins"},       {"password", "devices"}, {"password", "admins"},
        {"connection", "clients"}, {"retained", "retainer"}, {"authz", "acl"},        {"key", "api_keys"},
        {"metrics", "broker"},     {"stats", "broker"}};
    bool is = is_near(group, word);
    for (size_t i = 0; i < array_len(others) && !is; i++)
        is = strcmp(others[i][1], group) == 0 && strncmp(word, others[i][0], strlen(others[i][0])) == 0;
    return is;
}

/* Prints the error after the commands that may have been meant, because those can fill a terminal. */
static void unknown_put(struct text *out, const char *word, command_usage_fn *put)
{
    const struct command *m;
    const char *last = "";
    struct text meant = {0};
    for (size_t i = 0; (m = command_at(i)); i++) {
        if (strcmp(m->group, last) != 0 && is_meant(m->group, word)) {
            group_usage_put(out, m->group, put);
            text_printf(&meant, "%s\"%s\"", meant.n ? " or " : "; did you mean ", m->group);
        }
        last = m->group;
    }
    text_add(out, "There is no command \"");
    text_escaped(out, bytes_str(word), "");
    if (meant.n)
        text_printf(out, "\"%.*s?\n", (int)meant.n, meant.p);
    else
        text_add(out, "\". \"covey ctl help\" lists all.\n");
    text_fini(&meant);
}

/* Names the word that is wrong in a call of a known group. m: the command that the words name, or NULL. */
static void wrong_word_put(struct text *out, const char *const *words, uint32_t n, const struct command *m)
{
    const uint32_t at = m ? (m->verb ? 2u : 1u) + m->args_max : 1;
    const struct command *other, *meant = NULL;
    if (at >= n) {
        text_add(out, "A word is missing.\n");
        return;
    }
    for (size_t i = 0; at == 1 && !meant && (other = command_at(i)); i++)
        if (other->verb && strcmp(other->group, words[0]) == 0 && is_near(other->verb, words[1]))
            meant = other;
    text_add(out, "The word \"");
    text_escaped(out, bytes_str(words[at]), "");
    text_add(out, "\" is not known here");
    if (meant)
        text_printf(out, "; did you mean \"%s %s\"?\n", meant->group, meant->verb);
    else
        text_add(out, ".\n");
}

bool command_help_put(struct text *out, const char *const *words, uint32_t n)
{
    const char *group = n < 2 ? NULL : words[is_help(words[0])];
    const bool is_known = group_usage_put(out, group, command_usage_put);
    if (group && !is_known)
        unknown_put(out, group, command_usage_put);
    return is_known && n;
}

void command_misuse_put(struct text *out, const char *const *words, uint32_t n, command_usage_fn *put)
{
    if (group_usage_put(out, words[0], put))
        wrong_word_put(out, words, n, command_find(words, n));
    else
        unknown_put(out, words[0], put);
}
