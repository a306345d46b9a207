/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rights/acl_line.h"

#include "node/kit/pattern.h"
#include "node/rights/acl_reuse.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/padding.h"
#include "proto/base/textfile.h"
#include "proto/topic/utf8.h"

#include <stdio.h>
#include <stdlib.h>

/* Returns true if the line is `source NAME` or `after_file`. */
static bool heading_parse(struct parser *p, struct bytes line)
{
    const struct bytes source = bytes_str("source ");
    if (is(line, "after_file")) {
        p->is_after_file = true;
        return true;
    }
    if (!bytes_starts(line, source) || line.n > source.n + ACL_SOURCE_NAME_MAX)
        return false;
    p->source = bytes_of(line.p + source.n, line.n - source.n);
    p->source_first = p->acl->n;
    return true;
}

/* Repeats the last rule with its words trimmed, if some have padding: see acl_padding.h. */
static void trimmed_copy_add(struct parser *p, struct bytes *words, uint32_t n)
{
    struct acl *a = p->acl;
    const struct bytes filter = a->rules[a->n - 1].filter;
    uint8_t *levels = mem_alloc(filter.n + 1u);
    bool differs = false;
    for (uint32_t i = 0; i < n; i++) {
        struct bytes trimmed = padding_trim(words[i]);
        if (words[i].p == filter.p && words[i].n == filter.n)
            trimmed = bytes_of(levels, padding_trim_levels(trimmed, levels));
        differs |= trimmed.n && trimmed.n != words[i].n;
        words[i] = trimmed.n ? trimmed : words[i];
    }
    if (!differs) {
        free(levels);
        return;
    }
    a->rules = mem_room(a->rules, a->n, &p->cap, sizeof *a->rules);
    struct acl_rule *r = &a->rules[a->n];
    r[-1].has_padding = true;
    *r = r[-1];
    r->pattern = NULL;
    if (acl_rule_parse(p, r, words, n)) {
        a->trimmed = mem_room(a->trimmed, a->trimmed_n, &p->trimmed_cap, sizeof *a->trimmed);
        a->trimmed[a->trimmed_n++] = levels;
        a->n++;
        p->source_first++; /* the copy takes no number */
    } else {
        pattern_free(r->pattern);
        free(levels);
    }
}

/* Nodes compare their files by the words of each line, so blanks and quotes make no difference. */
static void words_note(struct parser *p, const struct bytes *words, uint32_t n)
{
    if (p->is_made || p->acl->is_own)
        return;
    p->of_words = hash_u64(n, p->of_words);
    for (uint32_t i = 0; i < n; i++)
        p->of_words = hash_bytes(words[i].p, words[i].n, p->of_words);
}

static bool database_line_parse(struct parser *p, struct bytes line)
{
    if (p->has_database_line)
        return acl_fail(p, line, "an ACL has this line only once");
    words_note(p, &line, 1);
    p->has_database_line = true;
    p->database_at = p->acl->n;
    return true;
}

static void why_set(const struct parser *p, struct acl_rule *r)
{
    const struct acl *a = p->acl;
    if (p->source.n)
        snprintf(r->why, sizeof r->why, "Denied by ACL entry %u of the user source %.*s",
                 (unsigned)(a->n - p->source_first + 1), (int)p->source.n, (const char *)p->source.p);
    else if (a->is_own)
        snprintf(r->why, sizeof r->why, "Denied by ACL entry %u of the token", (unsigned)p->line);
    else if (p->is_made)
        snprintf(r->why, sizeof r->why, "Denied by ACL entry %u of the dashboard", (unsigned)p->line);
    else
        snprintf(r->why, sizeof r->why, "Denied by line %u of the ACL", (unsigned)p->line);
}

static bool line_reuse(struct parser *p, struct bytes line)
{
    struct acl *a = p->acl;
    a->rules = mem_room(a->rules, a->n, &p->cap, sizeof *a->rules);
    if (!acl_reuse_copy(p->reuse, a, line))
        return false;
    struct acl_rule *r = &a->rules[a->n++];
    if (r->line != p->line) {
        r->line = p->line;
        why_set(p, r);
    }
    a->names_past |= r->names_past;
    a->has_conditions |= r->qos_left_out || r->retain_left_out;
    return true;
}

static bool line_parse(struct parser *p, struct bytes line)
{
    struct acl *a = p->acl;
    struct bytes words[WORDS_MAX];
    uint32_t n;
    if (!utf8_is_valid(line))
        return acl_fail(p, bytes_of(NULL, 0), "not UTF-8");
    while (line.n && is_blank(line.p[0]))
        line = bytes_of(line.p + 1, line.n - 1);
    if (line.n == 0 || line.p[0] == '#' || (a->is_own && heading_parse(p, line)))
        return true;
    if (!a->is_own && is(line, "built_in_database"))
        return database_line_parse(p, line);
    a->rules = mem_room(a->rules, a->n, &p->cap, sizeof *a->rules);
    struct acl_rule *r = &a->rules[a->n];
    *r = (struct acl_rule){
        .line = p->line, .text = line, .is_made = p->is_made, .is_after_file = p->is_after_file};
    if (!acl_words_split(p, line, words, &n) || !acl_rule_parse(p, r, words, n)) {
        pattern_free(r->pattern);
        return false;
    }
    words_note(p, words, n);
    why_set(p, r);
    r->has_padding = has_padding(r->name) || has_padding(r->filter) || has_padding(r->listener);
    a->n++;
    if (r->effect == ACL_DENY)
        trimmed_copy_add(p, words, n);
    return true;
}

static bool lines_parse(struct parser *p, struct bytes text)
{
    struct text_lines lines = {.rest = text};
    struct bytes line;
    while (text_line_next(&lines, &line)) {
        p->line = lines.number;
        if (lines.is_cut)
            return acl_fail(p, bytes_of(NULL, 0), "the last line has no newline: the file is not whole");
        if (!(p->reuse && p->is_made && line_reuse(p, line)) && !line_parse(p, line))
            return false;
    }
    return true;
}

static struct acl_digests digests_of(const struct acl *a, uint64_t of_words)
{
    const uint64_t of_file = hash_u64(2u * a->no_match + (a->made_n != 0), of_words);
    return (struct acl_digests){.of_bytes = hash_bytes(a->text, a->text_n, a->no_match),
                                .of_entries = hash_bytes(a->text, a->made_n, of_file),
                                .of_file = of_file};
}

/* Takes a, which has no rules yet. */
static struct acl *parse(struct acl *a, struct bytes made, struct bytes text, struct acl_reuse *reuse,
                         struct acl_fault *fault)
{
    uint32_t n = made.n + text.n;
    a->text = mem_alloc(n + 1u);
    bytes_put(bytes_put((uint8_t *)a->text, made), text);
    a->made_n = made.n;
    a->text_n = n;
    a->unquoted = mem_alloc(n + 1u);
    struct parser p = {.acl = a, .fault = fault, .reuse = reuse, .is_made = true, .free = a->unquoted};
    bool is_good = lines_parse(&p, bytes_of(a->text, made.n));
    p.is_made = false;
    if (!is_good || !lines_parse(&p, acl_text(a))) {
        acl_unref(a);
        return NULL;
    }
    a->digests = digests_of(a, p.of_words);
    acl_made_move(a, p.database_at);
    acl_order_make(a, reuse);
    return a;
}

static struct acl *acl_new(enum acl_effect no_match)
{
    struct acl *a = mem_zalloc(sizeof *a);
    a->refs = 1;
    a->no_match = no_match;
    return a;
}

struct acl *acl_parse(struct bytes text, enum acl_effect no_match, struct acl_fault *fault)
{
    return parse(acl_new(no_match), bytes_of(NULL, 0), text, NULL, fault);
}

struct acl *acl_parse_joined(struct bytes made, struct bytes text, enum acl_effect no_match,
                             struct acl_fault *fault)
{
    return parse(acl_new(no_match), made, text, NULL, fault);
}

struct acl *acl_parse_changed(const struct acl *former, struct bytes made, struct acl_fault *fault)
{
    struct acl_reuse reuse;
    acl_reuse_init(&reuse, former, made);
    struct acl *a = parse(acl_new(former->no_match), made, acl_text(former), &reuse, fault);
    acl_reuse_fini(&reuse);
    return a;
}

struct acl *acl_parse_own(struct bytes text, bool is_whole, struct acl_fault *fault)
{
    struct acl *a = acl_shared_find(text, !is_whole);
    if (a)
        return a;
    a = acl_new(ACL_DENY);
    a->is_own = true;
    a->is_partial = !is_whole;
    a = parse(a, bytes_of(NULL, 0), text, NULL, fault);
    return a ? acl_shared_add(a) : NULL;
}
