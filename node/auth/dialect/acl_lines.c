/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/dialect/dialect_i.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/base/placeholder.h"
#include "proto/base/textfile.h"
#include "proto/topic/placeholders.h"
#include "proto/topic/topic.h"
#include "proto/topic/utf8.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* Writes the entries of other brokers as lines of Covey's ACL, so that none allows more than it did there. */

void acl_lines_append(struct acl_lines *lines, struct bytes text)
{
    if (lines->n + text.n >= lines->cap) {
        lines->cap = 2 * (lines->n + text.n) + 128;
        lines->p = mem_realloc(lines->p, lines->cap);
    }
    *bytes_put((uint8_t *)lines->p + lines->n, text) = 0;
    lines->n += text.n;
}

void acl_lines_put(struct acl_lines *lines, const char *text)
{
    acl_lines_append(lines, bytes_str(text));
}

static int line_cmp(const void *a, const void *b)
{
    return bytes_cmp(*(const struct bytes *)a, *(const struct bytes *)b);
}

void acl_lines_sort(struct acl_lines *lines, size_t from)
{
    if (lines->n == from)
        return;
    char *copy = mem_dup(lines->p + from, lines->n - from);
    struct text_lines text = {.rest = bytes_of(copy, lines->n - from)};
    struct bytes *v = NULL;
    uint32_t n = 0, cap = 0;
    for (struct bytes line; text_line_next(&text, &line); v[n++] = line)
        v = mem_room(v, n, &cap, sizeof *v);
    for (uint32_t start = 0, end = 0; start < n; start = ++end) {
        while (end < n && bytes_starts(v[end], bytes_str("allow ")))
            end++;
        qsort(v + start, end - start, sizeof *v, line_cmp);
    }
    lines->n = from;
    for (uint32_t i = 0; i < n; i++) {
        acl_lines_append(lines, v[i]);
        acl_lines_put(lines, "\n");
    }
    free(v);
    free(copy);
}

/* Adds the start of a cell, up to the end of a character. */
static void cell_show(struct acl_lines *out, struct bytes cell)
{
    enum { SHOWN_MAX = 60 };
    uint32_t n = cell.n < SHOWN_MAX ? cell.n : SHOWN_MAX;
    while (n && n < cell.n && (cell.p[n] & 0xc0) == 0x80)
        n--;
    acl_lines_append(out, cell.p ? bytes_of(cell.p, n) : bytes_str("NULL"));
    acl_lines_put(out, n < cell.n ? "..." : "");
}

void row_reject(struct lookup *l, const struct acl_entry *e, const char *fmt, ...)
{
    char fault[LOOKUP_WHY_N / 2], why[LOOKUP_WHY_N];
    struct acl_lines name = {0};
    va_list args;
    va_start(args, fmt);
    vsnprintf(fault, sizeof fault, fmt, args);
    va_end(args);
    for (size_t i = 0; i < array_len(e->cells); i++) {
        if (e->cells[i].p) {
            cell_show(&name, e->cells[i]);
            acl_lines_put(&name, ", ");
        }
    }
    cell_show(&name, e->topic);
    snprintf(why, sizeof why,
             e->allows ? "the row (%.100s) is left out: %s" : "the row (%.100s) refuses logins: %s", name.p,
             fault);
    free(name.p);
    if (l->on_unusable)
        l->on_unusable(l, e->allows, why);
    if (!e->allows && !l->has_bad_row)
        memcpy(l->why, why, sizeof why);
    l->has_bad_row |= !e->allows;
}

/* Returns the length of the placeholder of EMQX 5 with which the text begins, or 0. */
static uint32_t dollar_placeholder_n(struct bytes text)
{
    struct placeholder p;
    return placeholder_parse(text, PLACEHOLDERS_OF_ACL & ~(PLACEHOLDERS_SHORT | PLACEHOLDERS_PATH), &p)
               ? p.text.n
               : 0;
}

static uint32_t percent_placeholder_n(struct bytes text)
{
    return bytes_starts(text, bytes_str("%u")) || bytes_starts(text, bytes_str("%c")) ? 2 : 0;
}

/* Returns the length of the placeholder that the other broker fills at this place of the topic, or 0. */
static uint32_t filled_at(const struct acl_entry *e, uint32_t at)
{
    const struct bytes rest = bytes_of(e->topic.p + at, e->topic.n - at);
    if (e->placeholders == TOPIC_DOLLAR)
        return dollar_placeholder_n(rest);
    if (!percent_placeholder_n(rest))
        return 0;
    const bool is_level = (at == 0 || rest.p[-1] == '/') && (rest.n == 2 || rest.p[2] == '/');
    return e->placeholders == TOPIC_PERCENT || (e->placeholders == TOPIC_PERCENT_LEVEL && is_level) ? 2 : 0;
}

/* A lookalike is a placeholder that the other broker does not fill: one of another dialect, or a slip.
 * Returns the length of the lookalike with which the text begins, or 0. Adds the real one to `meant`. */
static uint32_t lookalike_take(struct bytes text, struct acl_lines *meant)
{
    const uint32_t real_n = dollar_placeholder_n(text) + percent_placeholder_n(text);
    const uint32_t near_n = placeholder_near_n(text);
    if (real_n)
        acl_lines_append(meant, bytes_of(text.p, real_n));
    else if (near_n)
        acl_lines_put(meant, text.p[1] == 'u' ? "${username}" : "${clientid}");
    return real_n + near_n;
}

enum topic_reading {
    READING_FILTER, /* it has no lookalike */
    READING_TEXT,   /* it is compared as it stands; it has no wildcard and no real placeholder */
    READING_BOTH,   /* the same, but it was probably meant with placeholders */
    READING_UNUSABLE,
};

/* Decides how a topic is read. With READING_BOTH, `meant` has it with real placeholders. */
static enum topic_reading topic_read(const struct acl_entry *e, struct acl_lines *meant)
{
    bool has_lookalike = false, has_unknown = false, has_pattern = false;
    for (uint32_t at = 0, n; at < e->topic.n; at += n) {
        const struct bytes rest = bytes_of(e->topic.p + at, e->topic.n - at);
        if ((n = filled_at(e, at))) {
            has_pattern = true;
        } else if ((n = lookalike_take(rest, meant))) {
            has_lookalike = true;
        } else {
            has_unknown |= bytes_starts(rest, bytes_str("${"));
            has_pattern |= *rest.p == '+' || *rest.p == '#';
            acl_lines_append(meant, bytes_of(rest.p, n = 1));
        }
    }
    if (!has_lookalike && !has_unknown)
        return READING_FILTER;
    if (has_pattern || (has_unknown && e->placeholders == TOPIC_DOLLAR))
        return READING_UNUSABLE;
    return has_unknown ? READING_TEXT : READING_BOTH;
}

/* A topic leaves room for the $SYS that acl_entry_add() may put before it. */
static const char *topic_fault(struct bytes topic)
{
    struct topic_filter f;
    if (!topic.n || !utf8_is_valid(topic))
        return "is empty, or not UTF-8";
    for (uint32_t i = 0; i < topic.n; i++)
        if (topic.p[i] < ' ')
            return "has a control character";
    if (topic.n > UINT16_MAX - strlen("$SYS") || topic_filter_parse(topic, 0, &f) != TOPIC_OK)
        return "is no topic filter";
    return f.group.n
               ? "begins with $share, $queue or $exclusive; an ACL entry is about the filter behind that"
               : NULL;
}

/* The filter is `start` and then the entry's topic. Without either, the line is about every topic. */
static void line_put(struct acl_lines *out, const struct acl_entry *e, bool is_eq, const char *start)
{
    acl_lines_put(out, e->allows ? "allow" : "deny");
    acl_lines_put(out, " all ");
    acl_lines_put(out, e->action);
    if (e->topic.n || *start) {
        acl_lines_put(out, is_eq ? " eq \"" : " \"");
        acl_lines_put(out, start);
        for (uint32_t i = 0; i < e->topic.n; i++) {
            acl_lines_put(out, e->topic.p[i] == '"' || e->topic.p[i] == '\\' ? "\\" : "");
            acl_lines_append(out, bytes_of(e->topic.p + i, 1));
        }
        acl_lines_put(out, "\"");
    }
    acl_lines_put(out, e->conditions ? e->conditions : "");
    acl_lines_put(out, "\n");
}

void acl_rest_add(struct acl_lines *out, struct acl_entry e)
{
    e.action = "all";
    line_put(out, &e, false, "");
}

/* Mosquitto asks go-auth about a shared subscription with its prefix, and never about a message with one.
 * Covey's ACL is about the filter behind the group. Returns false if the entry can match nothing. */
static bool share_prefix_cut(struct acl_entry *e)
{
    const struct bytes prefix = bytes_str("$share/");
    struct bytes group;
    uint32_t at = prefix.n;
    if (!bytes_starts(e->topic, prefix) || !topic_level_next(e->topic, &at, &group))
        return true;
    if (cell_is(e->topic, "$share/#"))
        e->topic = group;
    else if (group.n && !cell_is(group, "#") && at < e->topic.n)
        e->topic = bytes_of(e->topic.p + at, e->topic.n - at);
    return strcmp(e->action, "subscribe_only") == 0;
}

static void entry_put(const struct dialect *d, struct acl_lines *out, struct acl_entry e, bool is_eq)
{
    is_eq |= cell_is(e.topic, "eq"); /* before a condition, the parser would take it for the keyword */
    /* In an ACL of EMQX, a wildcard at the start may also match $SYS. A denial keeps that reach. */
    const bool reaches_sys = !e.allows || (d->wildcards_match_sys && strcmp(e.action, "publish") != 0);
    const bool is_wide = reaches_sys && !is_eq && (e.topic.p[0] == '#' || e.topic.p[0] == '+');
    if (is_wide && !e.allows && e.topic.p[0] == '#' && !(e.conditions && *e.conditions))
        e.topic.n = 0;
    line_put(out, &e, is_eq, "");
    if (is_wide && e.topic.n) {
        const bool is_all = e.topic.p[0] == '#';
        e.action = e.allows && strcmp(e.action, "all") == 0 ? "subscribe" : e.action;
        e.topic = bytes_of(e.topic.p + !is_all, e.topic.n - !is_all);
        line_put(out, &e, false, is_all ? "$SYS/" : "$SYS");
    }
}

/* A denial with two readings holds in both, since it would otherwise deny nothing. */
void acl_entry_add(struct lookup *l, struct acl_lines *out, struct acl_entry e)
{
    const struct acl_entry as_stored = e;
    struct acl_lines meant = {0};
    if (l->dialect->kind == DIALECT_GO_AUTH && !share_prefix_cut(&e))
        return;
    const bool is_eq = e.knows_eq && bytes_starts(e.topic, bytes_str("eq "));
    if (is_eq)
        e.topic = bytes_of(e.topic.p + 3, e.topic.n - 3);
    const char *fault = topic_fault(e.topic);
    const enum topic_reading reading = fault   ? READING_UNUSABLE
                                       : is_eq ? READING_TEXT
                                               : topic_read(&e, &meant);
    if (reading == READING_UNUSABLE)
        row_reject(l, &as_stored, "the topic %s",
                   fault ? fault : "has a placeholder that this dialect does not fill");
    else
        entry_put(l->dialect, out, e, reading != READING_FILTER);
    e.topic = bytes_of(meant.p, meant.n);
    if (reading == READING_BOTH && !e.allows && !topic_fault(e.topic))
        entry_put(l->dialect, out, e, false);
    free(meant.p);
}
