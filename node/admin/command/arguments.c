/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command/arguments.h"

#include "proto/base/check.h"
#include "proto/base/spelling.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

/* ---- the grammar ---- */

const struct grammar_option *grammar_option_find(const struct grammar *g, struct bytes name)
{
    for (uint32_t i = 0; i < g->options_n; i++)
        if (bytes_eq(bytes_str(g->options[i].name), name))
            return &g->options[i];
    return NULL;
}

/* Returns the length of the value at the start of a usage text. Its name may have blanks between < and >. */
static size_t usage_value_length(const char *p)
{
    size_t n = 0;
    while (p[n] && !strchr(" []", p[n]) && strncmp(p + n, "|--", 3) != 0)
        n += p[n] == '<' ? strcspn(p + n, ">") : 1;
    return n;
}

static const char *usage_option_read(struct grammar *g, const char *p)
{
    const size_t n = strcspn(p, " ]|");
    const bool takes_value = p[n] == ' ' && p[n + 1] != '[';
    if (!grammar_option_find(g, bytes_of(p, n))) {
        CHECK(g->options_n < GRAMMAR_OPTIONS_MAX && n < OPTION_NAME_MAX);
        struct grammar_option *o = &g->options[g->options_n++];
        snprintf(o->name, sizeof o->name, "%.*s", (int)n, p);
        o->takes_value = takes_value;
    }
    g->has_options_first |= !g->values_n;
    return takes_value ? p + n + 1 + usage_value_length(p + n + 1) : p + n;
}

static const char *usage_value_read(struct grammar *g, const char *p, bool is_bracketed, bool opens_bracket)
{
    const size_t n = usage_value_length(p);
    const bool is_sent_always = g->values_n < g->words_min && p[n] != '|';
    const bool is_required = !opens_bracket && (is_bracketed || is_sent_always);
    const bool is_file = memmem(p, n, "file>", strlen("file>")) != NULL;
    CHECK(g->values_n < GRAMMAR_VALUES_MAX);
    g->values[g->values_n++] =
        (struct grammar_value){.name = bytes_of(p, n),
                               .is_required = is_required,
                               .is_bracketed = is_bracketed,
                               .is_literal = (is_required || is_sent_always) && !is_file,
                               .is_file = is_file};
    g->is_variadic = p[n - 1] == '.';
    return p + n;
}

void grammar_add(struct grammar *g, const char *usage)
{
    int depth = 0;
    for (const char *p = usage; *p;) {
        depth += (*p == '[') - (*p == ']');
        if (strchr(" []|", *p))
            p++;
        else if (p[0] == '-' && p[1] == '-')
            p = usage_option_read(g, p);
        else
            p = usage_value_read(g, p, depth > 0, p > usage && p[-1] == '[');
    }
}

/* ---- parsing ---- */

struct arguments_parser {
    struct arguments *out;
    const struct grammar *grammar;
    enum arguments_source source;
    bool keeps_literals;
    struct argument_option *open; /* the option whose value is the next word */
};

static void argument_refuse(struct arguments *a, enum arguments_fault fault, const char *word,
                            struct bytes wanted)
{
    if (a->fault)
        return;
    a->fault = fault;
    a->word = word;
    a->wanted = wanted;
}

/* "-", a negative number and the start of a PEM text are no options. */
static bool looks_like_option(const char *word)
{
    return word[0] == '-' && isalpha((unsigned char)word[word[1] == '-' ? 2 : 1]);
}

static bool is_keyword_of(const struct grammar_value *v, const char *word)
{
    const char *name = (const char *)v->name.p;
    for (size_t at = 0, n; islower((unsigned char)*name) && at < v->name.n; at += n + 1) {
        n = strcspn(name + at, "| []");
        if (strlen(word) == n && strncasecmp(name + at, word, n) == 0)
            return true;
    }
    return false;
}

/* Returns true if an optional value was left out, so that the keyword of a later one has taken its place. */
static bool is_misplaced_keyword(const struct grammar *g, uint32_t place, const char *word)
{
    for (uint32_t i = place + 1; i < g->values_n; i++)
        if (g->values[place].is_bracketed && is_keyword_of(&g->values[i], word))
            return true;
    return false;
}

static void argument_value_take(struct arguments_parser *p, const char *word)
{
    struct arguments *a = p->out;
    const struct grammar *g = p->grammar;
    const bool is_strict = p->source == ARGUMENTS_OF_PERSON && !a->has_separator;
    const bool has_room = a->values_n < (g->is_variadic ? ARGUMENTS_MAX : g->values_n);
    if ((is_strict || !has_room) && !a->has_separator && looks_like_option(word))
        argument_refuse(a, ARGUMENTS_UNKNOWN_OPTION, word,
                        a->values_n < g->values_n ? g->values[a->values_n].name : bytes_str(""));
    else if (!has_room)
        argument_refuse(a, ARGUMENTS_EXTRA, word, bytes_str(""));
    else if (is_strict && is_misplaced_keyword(g, a->values_n, word))
        argument_refuse(a, ARGUMENTS_MISPLACED, word, g->values[a->values_n].name);
    else
        a->values[a->values_n++] = word;
}

/* Returns false if the word is no option of the grammar. */
static bool argument_option_take(struct arguments_parser *p, const char *word)
{
    struct arguments *a = p->out;
    const size_t n = strcspn(word, "=");
    const struct grammar_option *o = grammar_option_find(p->grammar, bytes_of(word, n));
    if (!o || (word[n] && !o->takes_value))
        return false;
    if (strcmp(word, "--yes") == 0) {
        a->is_confirmed = true;
    } else if (a->options_n == ARGUMENTS_MAX) {
        argument_refuse(a, ARGUMENTS_EXTRA, word, bytes_str(""));
    } else {
        struct argument_option *given = &a->options[a->options_n++];
        *given = (struct argument_option){.word = word, .value = word[n] ? word + n + 1 : NULL};
        memcpy(given->name, o->name, sizeof given->name);
        p->open = o->takes_value && !word[n] ? given : NULL;
    }
    return true;
}

static void argument_take(struct arguments_parser *p, const char *word, bool is_last)
{
    struct arguments *a = p->out;
    const struct grammar *g = p->grammar;
    const bool is_typed = p->source != ARGUMENTS_OF_SOCKET, is_person = p->source == ARGUMENTS_OF_PERSON;
    const bool is_literal =
        p->keeps_literals && a->values_n < g->values_n && g->values[a->values_n].is_literal;
    if (is_typed && (strcmp(word, "--help") == 0 || (is_person && strcmp(word, "-h") == 0))) {
        a->wants_help = true;
    } else if (strcmp(word, "--dry-run") == 0 &&
               (is_typed || (!is_literal && grammar_option_find(g, bytes_str(word))))) {
        a->is_dry_run = true;
    } else if (p->open) {
        if (is_person && looks_like_option(word) && word[1] == '-')
            argument_refuse(a, ARGUMENTS_NEEDS_VALUE, p->open->word, bytes_str(""));
        p->open->value = word;
        p->open = NULL;
    } else if (is_typed && strcmp(word, "--") == 0 && (is_person || !is_last)) {
        a->has_separator = true;
    } else if (is_literal || !argument_option_take(p, word)) {
        argument_value_take(p, word);
    }
}

static void arguments_read(struct arguments_parser p, const char *const *words, size_t n)
{
    struct arguments *a = p.out;
    const struct grammar *g = p.grammar;
    *a = (struct arguments){0};
    for (size_t i = 0; i < n; i++) {
        if (a->has_separator)
            argument_value_take(&p, words[i]);
        else
            argument_take(&p, words[i], i + 1 == n);
    }
    const struct grammar_value *next = a->values_n < g->values_n ? &g->values[a->values_n] : NULL;
    const bool is_short = !a->options_n && a->values_n < g->words_min && !(next && next->is_bracketed);
    if (p.open)
        argument_refuse(a, ARGUMENTS_NEEDS_VALUE, p.open->word, bytes_str(""));
    else if (is_short || (next && next->is_required))
        argument_refuse(a, ARGUMENTS_MISSING, "", next ? next->name : bytes_str("an option"));
}

/* Scripts rely on the places of values, so that reading comes first. If it fails, options may stand anywhere.
 */
void arguments_parse(struct arguments *out, const struct grammar *g, enum arguments_source source,
                     const char *const *words, size_t n)
{
    struct arguments_parser p = {.out = out, .grammar = g, .source = source};
    p.keeps_literals = source != ARGUMENTS_OF_PERSON && !g->is_variadic;
    arguments_read(p, words, n);
    if (out->fault && p.keeps_literals) {
        p.keeps_literals = false;
        arguments_read(p, words, n);
    }
}

/* ---- the result ---- */

static const struct argument_option *argument_option_find(const struct arguments *a, struct bytes name)
{
    for (uint32_t i = a->options_n; i-- > 0;)
        if (bytes_eq(bytes_str(a->options[i].name), name))
            return &a->options[i];
    return NULL;
}

const char *arguments_option(const struct arguments *a, const char *name)
{
    const struct argument_option *o = argument_option_find(a, bytes_str(name));
    return !o ? NULL : o->value ? o->value : o->name;
}

uint32_t arguments_write(const struct arguments *a, const struct grammar *g, const char **words)
{
    uint32_t n = 0;
    for (uint32_t i = 0; !g->has_options_first && i < a->values_n; i++)
        words[n++] = a->values[i];
    for (const struct argument_option *o = a->options; o < a->options + a->options_n; o++) {
        /* The socket takes no empty word, so "--name=" stays one. */
        const bool is_one_word = !o->value || (!*o->value && strchr(o->word, '='));
        words[n++] = is_one_word ? o->word : o->name;
        if (!is_one_word)
            words[n++] = o->value;
    }
    for (uint32_t i = 0; g->has_options_first && i < a->values_n; i++)
        words[n++] = a->values[i];
    return n;
}

static void option_advice_put(struct text *out, const struct arguments *a, const struct grammar *g)
{
    for (uint32_t i = 0; i < g->options_n; i++) {
        if (spelling_distance(bytes_str(g->options[i].name), bytes_str(a->word), 1) <= 1) {
            text_printf(out, "; did you mean \"%s\"?\n", g->options[i].name);
            return;
        }
    }
    if (a->wanted.n)
        text_printf(out, ". To give it as %.*s, write -- before it.\n", (int)a->wanted.n, a->wanted.p);
    else
        text_add(out, ". \"covey help ctl\" lists all.\n");
}

void arguments_fault_put(struct text *out, const struct arguments *a, const struct grammar *g)
{
    switch (a->fault) {
    case ARGUMENTS_OK:
        break;
    case ARGUMENTS_MISSING:
        text_printf(out, "A word is missing: %.*s.\n", (int)a->wanted.n, a->wanted.p);
        break;
    case ARGUMENTS_EXTRA:
        text_add(out, "The word \"");
        text_escaped(out, bytes_str(a->word), "");
        text_add(out, "\" is not known here.\n");
        break;
    case ARGUMENTS_UNKNOWN_OPTION:
        text_add(out, "There is no option \"");
        text_escaped(out, bytes_str(a->word), "");
        text_add(out, "\"");
        option_advice_put(out, a, g);
        break;
    case ARGUMENTS_NEEDS_VALUE:
        text_printf(out, "%s needs a value.\n", a->word);
        break;
    case ARGUMENTS_MISPLACED:
        text_printf(out,
                    "\"%s\" would become the %.*s. To leave that out, write - in its place.\n"
                    "If you mean it so, write -- before it.\n",
                    a->word, (int)a->wanted.n, a->wanted.p);
        break;
    }
}

/* ---- patterns ---- */

static bool placeholder_put(struct text *out, const struct arguments *a, struct bytes name)
{
    const struct argument_option *o = argument_option_find(a, name);
    const uint32_t place = (uint32_t)(name.p[0] - '0');
    if (name.p[0] == '*')
        for (uint32_t i = 0; i < a->values_n; i++)
            text_printf(out, "%s%s", i ? " " : "", a->values[i]);
    else if (o)
        text_printf(out, "%s", o->value ? o->value : "");
    else if (place < a->values_n)
        text_printf(out, "%s", a->values[place]);
    else
        return false;
    return true;
}

bool arguments_format(struct text *out, const struct arguments *a, const char *pattern)
{
    const size_t start = out->n;
    bool fits = true;
    for (const char *p = pattern; *p && !(*p == '|' && fits); p++) {
        const char *end = *p == '{' ? strchr(p, '}') : NULL;
        if (*p == '|') {
            out->n = start;
            fits = true;
        } else if (end) {
            fits &= placeholder_put(out, a, bytes_of(p + 1, (size_t)(end - p - 1)));
            p = end;
        } else {
            text_append(out, bytes_of(p, 1));
        }
    }
    if (!fits)
        out->n = start;
    *text_room(out, 1) = 0;
    return fits;
}
