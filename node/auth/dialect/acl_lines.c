/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/dialect/dialect_i.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/base/placeholder.h"
#include "proto/topic/topic.h"
#include "proto/topic/utf8.h"

/* Writes the entries of other brokers as lines of Covey's ACL, so that none allows more than it did there. */

static void lines_append(struct acl_lines *lines, struct bytes text)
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
    lines_append(lines, bytes_str(text));
}

/* Returns the length of the placeholder that the other broker fills at this place of the topic, or 0. */
static size_t filled_at(const struct acl_entry *e, uint32_t at)
{
    static const char *const names[] = {"${username}", "${clientid}", "${cert_common_name}"};
    const struct bytes rest = bytes_of(e->topic.p + at, e->topic.n - at);
    for (size_t i = 0; e->placeholders == TOPIC_DOLLAR && i < array_len(names); i++)
        if (bytes_starts(rest, bytes_str(names[i])))
            return strlen(names[i]);
    if (!bytes_starts(rest, bytes_str("%u")) && !bytes_starts(rest, bytes_str("%c")))
        return 0;
    const bool is_level = (at == 0 || rest.p[-1] == '/') && (rest.n == 2 || rest.p[2] == '/');
    return e->placeholders == TOPIC_PERCENT || (e->placeholders == TOPIC_PERCENT_LEVEL && is_level) ? 2 : 0;
}

/* A topic may have text that only Covey would take for a placeholder. Then it is compared as it stands, which
 * is possible if it has no wildcard and no real placeholder. Returns false if it is not. */
static bool lookalikes_settle(const struct acl_entry *e, bool *is_eq)
{
    bool has_lookalike = false, has_pattern = false;
    for (uint32_t at = 0; at < e->topic.n;) {
        const struct bytes rest = bytes_of(e->topic.p + at, e->topic.n - at);
        const size_t n = filled_at(e, at);
        if (!n && e->placeholders == TOPIC_DOLLAR && bytes_starts(rest, bytes_str("${")))
            return false;
        has_pattern |= n || *rest.p == '+' || *rest.p == '#';
        has_lookalike |= !n && (bytes_starts(rest, bytes_str("%u")) || bytes_starts(rest, bytes_str("%c")) ||
                                bytes_starts(rest, bytes_str("${")) || placeholder_is_near(rest));
        at += n ? (uint32_t)n : 1;
    }
    *is_eq = has_lookalike;
    return !has_lookalike || !has_pattern;
}

static const char *topic_fault(struct bytes topic)
{
    struct topic_filter f;
    if (!topic.n || !utf8_is_valid(topic))
        return "is empty, or not UTF-8";
    for (uint32_t i = 0; i < topic.n; i++)
        if (topic.p[i] < ' ')
            return "has a control character";
    if (topic_filter_parse(topic, 0, &f) != TOPIC_OK)
        return "is no topic filter";
    return f.group.n ? "begins with $share; an ACL entry is about the filter behind the group" : NULL;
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
            lines_append(out, bytes_of(e->topic.p + i, 1));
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

enum lookup_result acl_entry_add(struct lookup *l, struct acl_lines *out, struct acl_entry e)
{
    bool is_eq = e.knows_eq && bytes_starts(e.topic, bytes_str("eq "));
    if (is_eq)
        e.topic = bytes_of(e.topic.p + 3, e.topic.n - 3);
    const char *fault = topic_fault(e.topic);
    if (!fault && !is_eq && !lookalikes_settle(&e, &is_eq))
        fault = "has a placeholder that this dialect does not fill";
    if (fault)
        return lookup_fail(l, LOOKUP_BAD_ROW, "the topic \"%.*s\" %s", e.topic.n < 80 ? (int)e.topic.n : 80,
                           e.topic.n ? (const char *)e.topic.p : "", fault);
    /* In an ACL of EMQX, a wildcard at the start may also match $SYS. A denial keeps that reach. */
    const bool is_wide = !e.allows && !is_eq && (e.topic.p[0] == '#' || e.topic.p[0] == '+');
    if (is_wide && e.topic.p[0] == '#' && !(e.conditions && *e.conditions))
        e.topic.n = 0;
    line_put(out, &e, is_eq, "");
    if (is_wide && e.topic.n) {
        const bool is_all = e.topic.p[0] == '#';
        e.topic = bytes_of(e.topic.p + !is_all, e.topic.n - !is_all);
        line_put(out, &e, false, is_all ? "$SYS/" : "$SYS");
    }
    return LOOKUP_OK;
}
