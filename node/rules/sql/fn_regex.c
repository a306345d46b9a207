/* SPDX-License-Identifier: Apache-2.0 */
#define PCRE2_CODE_UNIT_WIDTH 8
#include "node/rules/sql/budget.h"
#include "node/rules/sql/utf8.h"

#include <ctype.h>
#include <pcre2.h>

/* SQL functions with regular expressions (PCRE2).
 *
 * PCRE2's match limit starts anew at each position of the string and ignores repeats of one character, so
 * it does not bound the time. PCRE2 therefore calls on_item() before each item of the expression, and that
 * counts the work. */

enum { MATCH_STEPS_MAX = 100000, MATCH_DEPTH_MAX = 1000 };
enum { WORK_COMPILED_BYTE = 100, WORK_MATCH = 100, WORK_ITEM = 25, WORK_SCANNED_BYTE = 3 };

/* A compiled expression and the string that it is matched against. */
struct pattern {
    struct eval *eval;
    pcre2_code *code;
    pcre2_match_data *data;
    pcre2_match_context *limits;
    struct bytes expression, text;
    bool is_utf8;           /* PCRE2 need not validate the text */
    uint32_t rescan_shift;  /* a search may read the rest of the text, at 1 unit for 2^shift bytes */
    size_t position;        /* the offset in the text before the last item */
    uint64_t work_per_byte; /* the rate of the last item */
};

/* Returns how many bytes an item may read and then fail, which no later position reveals: the count of a
 * repeat such as a{500}, or the length of a back reference. */
static uint64_t item_lookahead(struct bytes item, const pcre2_callout_block *at)
{
    const uint8_t *brace = item.n ? memrchr(item.p, '{', item.n) : NULL;
    const uint64_t left = at->subject_length - at->current_position;
    uint64_t count = 0, longest = 1;
    for (const uint8_t *c = brace ? brace + 1 : NULL; c && c < item.p + item.n && isdigit(*c) && count < left;
         c++)
        count = count * 10 + (uint64_t)(*c - '0');
    const bool is_reference =
        bytes_starts(item, bytes_str("(?P=")) ||
        (item.n > 1 && item.p[0] == '\\' && (isdigit(item.p[1]) || item.p[1] == 'g' || item.p[1] == 'k'));
    for (size_t i = 1; is_reference && i < at->capture_top; i++)
        if (at->offset_vector[2 * i + 1] - at->offset_vector[2 * i] > longest)
            longest = at->offset_vector[2 * i + 1] - at->offset_vector[2 * i];
    const uint64_t most = (count ? count : 1) * longest;
    return most < left ? most : left;
}

static int on_item(pcre2_callout_block *at, void *arg)
{
    struct pattern *p = arg;
    const struct bytes item = bytes_of(p->expression.p + at->pattern_position, at->next_item_length);
    const size_t now = at->current_position;
    const bool is_skip = at->callout_flags & PCRE2_CALLOUT_STARTMATCH; /* to the next possible start */
    const uint64_t moved = now > p->position ? now - p->position : is_skip ? 0 : p->position - now;
    uint64_t work = WORK_ITEM + at->capture_top + item.n + moved * p->work_per_byte;
    p->position = now;
    p->work_per_byte = WORK_SCANNED_BYTE + item.n / 8; /* a class is searched range by range */
    work += item_lookahead(item, at) * p->work_per_byte;
    return eval_spend(p->eval, work) ? 0 : PCRE2_ERROR_CALLOUT;
}

static void pattern_end(struct pattern *p)
{
    pcre2_match_context_free(p->limits);
    pcre2_match_data_free(p->data);
    pcre2_code_free(p->code);
}

/* Before each search PCRE2 may look through the whole text for both cases of a letter that the match must
 * contain. */
static bool may_seek_both_cases(const struct pattern *p)
{
    uint32_t first = 0, last = 0;
    pcre2_pattern_info(p->code, PCRE2_INFO_FIRSTCODEUNIT, &first);
    pcre2_pattern_info(p->code, PCRE2_INFO_LASTCODEUNIT, &last);
    return (isalpha((int)first) || isalpha((int)last)) &&
           (memmem(p->expression.p, p->expression.n, "(?", 2) ||
            memchr(p->expression.p, '[', p->expression.n));
}

static bool pattern_begin(struct eval *e, struct pattern *p, const struct value *args)
{
    int fault;
    PCRE2_SIZE at;
    size_t size = 0;
    *p = (struct pattern){.eval = e, .expression = value_bytes(&args[1]), .text = value_bytes(&args[0])};
    if (!eval_spend(e, (uint64_t)p->expression.n * WORK_COMPILED_BYTE))
        return false;
    /* With PCRE2_MATCH_INVALID_UTF each search validates the rest of the text again. */
    p->is_utf8 = utf8_is_well_formed(p->text) &&
                 !memmem(p->expression.p, p->expression.n, "\\C", 2); /* which can split a character */
    p->code = pcre2_compile(p->expression.p, p->expression.n,
                            PCRE2_UTF | PCRE2_AUTO_CALLOUT | (p->is_utf8 ? 0 : PCRE2_MATCH_INVALID_UTF),
                            &fault, &at, NULL);
    if (!p->code)
        return eval_fail(e, "a regular expression with a mistake at its character %zu", at + 1);
    pcre2_pattern_info(p->code, PCRE2_INFO_SIZE, &size);
    e->arena->work += size * 4;
    p->rescan_shift = !p->is_utf8 ? 0 : may_seek_both_cases(p) ? 6 : 32;
    p->data = pcre2_match_data_create_from_pattern(p->code, NULL);
    p->limits = pcre2_match_context_create(NULL);
    pcre2_set_match_limit(p->limits, MATCH_STEPS_MAX);
    pcre2_set_depth_limit(p->limits, MATCH_DEPTH_MAX);
    pcre2_set_callout(p->limits, on_item, p);
    return true;
}

/* Finds the next match from offset `at`, where a character starts. *n is the number of groups including the
 * whole match, or 0 for no match. Returns false if a limit is exceeded. */
static bool pattern_next(struct eval *e, struct pattern *p, size_t at, uint32_t flags, int *n)
{
    *n = 0;
    if (!eval_spend(e, WORK_MATCH + ((uint64_t)(p->text.n - at) >> p->rescan_shift)))
        return false;
    *n = pcre2_match(p->code, p->text.p, p->text.n, at, flags | (p->is_utf8 ? PCRE2_NO_UTF_CHECK : 0),
                     p->data, p->limits);
    if (*n == PCRE2_ERROR_NOMATCH)
        *n = 0;
    return *n >= 0 || (*n != PCRE2_ERROR_CALLOUT && eval_fail(e, "a regular expression that takes too long"));
}

static struct bytes group(const struct pattern *p, int i)
{
    const PCRE2_SIZE *v = pcre2_get_ovector_pointer(p->data);
    if (v[2 * i] == PCRE2_UNSET)
        return bytes_of(NULL, 0);
    return bytes_of(p->text.p + v[2 * i], v[2 * i + 1] - v[2 * i]);
}

static bool regex_match(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    struct pattern p;
    int groups = 0;
    (void)n;
    if (!pattern_begin(e, &p, args))
        return false;
    bool ok = pattern_next(e, &p, 0, 0, &groups);
    pattern_end(&p);
    *out = value_bool(groups > 0);
    return ok;
}

static bool regex_extract(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    struct pattern p;
    int groups = 0;
    (void)n;
    if (!pattern_begin(e, &p, args))
        return false;
    bool ok = pattern_next(e, &p, 0, 0, &groups);
    struct value *v = arena_alloc(e->arena, sizeof *v * (size_t)(groups > 0 ? groups : 1));
    for (int i = 1; i < groups; i++)
        v[i - 1] = value_text(group(&p, i));
    *out = value_list(v, groups > 1 ? (uint32_t)groups - 1 : 0);
    pattern_end(&p);
    return ok;
}

/* Writes the replacement, in which & is the match, \1 is a group, and \& and \\ are literal. */
static void replacement_put(struct writer *w, const struct pattern *p, struct bytes by, int groups)
{
    w->arena->work += (uint64_t)by.n * 8;
    for (uint32_t i = 0; i < by.n && w->n <= RULE_BYTES_MAX; i++) {
        bool is_escape = by.p[i] == '\\' && i + 1 < by.n;
        uint8_t c = by.p[i + is_escape];
        i += is_escape;
        if (is_escape && c >= '0' && c <= '9')
            write_bytes(w, c - '0' < groups ? group(p, c - '0') : bytes_of(NULL, 0));
        else if (!is_escape && c == '&')
            write_bytes(w, group(p, 0));
        else
            write_bytes(w, bytes_of(&c, 1));
    }
}

static bool replaced(struct eval *e, struct pattern *p, struct bytes by, struct writer *w)
{
    size_t at = 0, done = 0;
    uint32_t flags = 0;
    for (int groups = 1; at <= p->text.n && w->n <= RULE_BYTES_MAX;) {
        if (!pattern_next(e, p, at, flags, &groups))
            return false;
        if (!groups && !flags)
            break;
        if (!groups) { /* only an empty match is possible here: advance by one character */
            flags = 0;
            at += at < p->text.n ? utf8_step(p->text.p + at, p->text.n - (uint32_t)at) : 1;
            continue;
        }
        struct bytes all = group(p, 0);
        size_t from = all.n ? (size_t)(all.p - p->text.p) : pcre2_get_ovector_pointer(p->data)[0];
        write_bytes(w, bytes_of(p->text.p + done, from - done));
        replacement_put(w, p, by, groups);
        at = done = from + all.n;
        flags = all.n ? 0 : PCRE2_NOTEMPTY_ATSTART | PCRE2_ANCHORED;
    }
    write_bytes(w, bytes_of(p->text.p + done, p->text.n - done));
    return w->n <= RULE_BYTES_MAX || eval_fail(e, "the text is too long");
}

static bool regex_replace(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    struct writer w = {.arena = e->arena};
    struct pattern p;
    (void)n;
    if (!pattern_begin(e, &p, args))
        return false;
    bool ok = replaced(e, &p, value_bytes(&args[2]), &w);
    pattern_end(&p);
    *out = value_text(writer_bytes(&w));
    return ok;
}

const struct rule_function functions_regex[] = {
    {"regex_match", "tt", regex_match, "true if the regular expression matches: (string, expression)"},
    {"regex_replace", "ttt", regex_replace,
     "the string with each match replaced: (string, expression, new); & is the match, \\1 a group"},
    {"regex_extract", "tt", regex_extract, "the capture groups of the first match: (string, expression)"},
    {0},
};
