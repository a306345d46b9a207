/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/sql/template.h"

#include "node/rules/sql/json_read.h"

#include <stdio.h>

/* ---- reading -------------------------------------------------------------------------------------- */

/* Where the constant text of a template has got to, if it is JSON. */
struct json_place {
    uint64_t objects; /* a bit for each open object or list, the innermost lowest; 1 for an object */
    uint8_t last;     /* the last byte outside strings that is no space; 0 after a placeholder */
    bool is_quoted;
};

static void place_follow(struct json_place *at, struct bytes text)
{
    for (uint32_t i = 0; i < text.n; i++) {
        const uint8_t c = text.p[i];
        if (c == '\\')
            i++;
        else if (c == '"')
            at->is_quoted = !at->is_quoted;
        else if (!at->is_quoted && (c == '{' || c == '['))
            at->objects = at->objects << 1 | (c == '{');
        else if (!at->is_quoted && (c == '}' || c == ']'))
            at->objects >>= 1;
        at->last = c > ' ' ? c : at->last;
    }
}

static struct bytes spaces_skip(struct bytes b)
{
    while (b.n && memchr(" \t\r\n", *b.p, 4))
        b = bytes_of(b.p + 1, b.n - 1);
    return b;
}

/* Returns true for a placeholder such as that of {"id": 1, ${more}}, where no single value can stand. */
static bool stands_for_members(const struct json_place *at, struct bytes after)
{
    after = spaces_skip(after);
    return !at->is_quoted && at->objects & 1 && (at->last == '{' || at->last == ',') && after.n &&
           (*after.p == ',' || *after.p == '}');
}

/* Returns true if the template is valid JSON with `sample` for each placeholder outside a string. */
static bool is_json_with(struct arena *a, const struct template *t, const char *sample)
{
    struct writer w = {.arena = a};
    struct value v;
    for (uint32_t i = 0; i < t->n; i++) {
        if (t->parts[i].kind == PART_TEXT)
            write_bytes(&w, t->parts[i].text);
        else if (!t->parts[i].is_quoted)
            write_str(&w, sample);
    }
    return json_read(a, writer_bytes(&w), &v);
}

/* Text that begins like an object is meant as JSON, also as one of several lines. Brackets and quotes begin
 * other text as well, such as "[${level}] ${text}". */
static bool is_json(struct arena *a, const struct template *t, struct bytes text)
{
    text = spaces_skip(text);
    if (!text.n || !memchr("{[\"", *text.p, 3))
        return false;
    if (*text.p == '{' && bytes_starts(spaces_skip(bytes_of(text.p + 1, text.n - 1)), bytes_str("\"")))
        return true;
    return is_json_with(a, t, "\"\"") || is_json_with(a, t, "0");
}

struct template template_read(struct arena *a, struct bytes text)
{
    struct template t = {0};
    struct template_part *parts, found;
    uint32_t most = 1, from = 0;
    struct json_place place = {0};
    for (uint32_t i = 0; i < text.n; i++)
        most += text.p[i] == '$' ? 2 : 0;
    t.parts = parts = arena_alloc(a, sizeof *parts * most);
    for (uint32_t at = 0; at + 1 < text.n; at++) {
        const struct bytes rest = bytes_of(text.p + at, text.n - at);
        if (rest.p[0] != '$' || rest.p[1] != '{')
            continue;
        if (!placeholder_read(a, rest, &found)) {
            t.invalid = t.invalid.n ? t.invalid : rest;
            continue;
        }
        if (at > from) {
            parts[t.n] = (struct template_part){.text = bytes_of(text.p + from, at - from)};
            place_follow(&place, parts[t.n++].text);
        }
        from = at + found.text.n;
        found.is_quoted = place.is_quoted;
        found.is_members =
            !found.is_raw && stands_for_members(&place, bytes_of(text.p + from, text.n - from));
        place.last = 0;
        parts[t.n++] = found;
        at = from - 1;
    }
    if (from < text.n)
        parts[t.n++] = (struct template_part){.text = bytes_of(text.p + from, text.n - from)};
    t.is_json = is_json(a, &t, text);
    return t;
}

bool template_validate(const struct template *t, char *error, size_t error_n)
{
    enum { SHOWN_MAX = 40 };
    uint32_t n = 0;
    if (!t->invalid.n)
        return true;
    while (n < t->invalid.n && (n < SHOWN_MAX || (t->invalid.p[n] & 0xc0) == 0x80) &&
           t->invalid.p[n++] != '}')
        ;
    snprintf(error, error_n,
             "%.*s is no placeholder: write a path such as ${a.b[1]}, or ${$} for a dollar sign", (int)n,
             (const char *)t->invalid.p);
    return false;
}

/* Looks in the result and then in the event, so a template can use fields that SELECT left out. */
struct value template_lookup(struct eval *e, const struct template_part *part, const struct value *result)
{
    struct value v;
    if (part->kind == PART_DOLLAR)
        return value_text(bytes_str("$"));
    if (part->kind == PART_RESULT)
        return *result;
    if (path_get(e, NULL, *result, part->steps, &v) && v.kind != VALUE_UNDEFINED)
        return v;
    e->names = (struct names){0};
    return path_eval(e, part->steps, &v) ? v : value_undefined();
}

/* ---- JSON ----------------------------------------------------------------------------------------- */

static bool is_whole_json(struct arena *a, struct bytes text)
{
    struct json_outline outline = {0};
    struct value v;
    return json_outline(a, text, &outline) || json_read(a, text, &v);
}

/* Returns the text of a value, and notes in `w` if that has lost bytes. */
static struct bytes text_of(struct writer *w, const struct value *v)
{
    struct writer text = {.arena = w->arena};
    if (v->kind == VALUE_TEXT)
        return value_bytes(v);
    write_value(&text, v);
    w->has_replaced |= text.has_replaced;
    return writer_bytes(&text);
}

void template_json_write(struct writer *w, const struct template_part *part, const struct value *v)
{
    if (part->is_raw)
        write_value(w, v);
    else if (part->is_quoted)
        write_json_escaped(w, text_of(w, v));
    else if (v->kind == VALUE_TEXT && is_whole_json(w->arena, value_bytes(v)))
        write_bytes(w, value_bytes(v));
    else
        write_json(w, v);
}

/* The value must be members of an object, such as "a": 1, so that it cannot close the object around it. */
static bool members_write(struct eval *e, struct writer *w, const struct template_part *part,
                          const struct value *v)
{
    struct writer object = {.arena = e->arena};
    const struct bytes text = v->kind == VALUE_TEXT ? spaces_skip(value_bytes(v)) : bytes_of(NULL, 0);
    write_str(&object, "{");
    write_bytes(&object, text);
    write_str(&object, "}");
    if (!text.n || !is_whole_json(e->arena, writer_bytes(&object)))
        return eval_fail(e, "%.*s stands for members of a JSON object, but its value is no list of members",
                         (int)part->text.n, (const char *)part->text.p);
    write_bytes(w, value_bytes(v));
    return true;
}

/* ---- URLs ----------------------------------------------------------------------------------------- */

static bool is_unreserved(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '.' || c == '-' || c == '~';
}

static void write_url(struct writer *w, struct bytes b)
{
    static const char hex[] = "0123456789ABCDEF";
    for (uint32_t i = 0; i < b.n; i++) {
        const uint8_t c = b.p[i], escaped[3] = {'%', (uint8_t)hex[c >> 4], (uint8_t)hex[c & 15]};
        write_bytes(w, is_unreserved(c) ? bytes_of(&c, 1) : bytes_of(escaped, 3));
    }
}

/* A level of a URL's path, as a server sees it after decoding. */
struct segment {
    uint32_t n, dots;
    bool has_value;     /* a placeholder is part of the segment */
    bool is_value_part; /* a slash inside a value bounds the segment */
};

/* Ends a segment, and returns false if a value has made it remove a level. Clients and servers resolve "."
 * and "..", and merge slashes. Proxies such as nginx do so after decoding %2F. */
static bool segment_end(struct segment *s, bool is_in_value)
{
    const bool is_dots = s->n == s->dots && (s->is_value_part || is_in_value ? s->n == 2 : s->n <= 2);
    const bool is_ok = !s->has_value || !is_dots;
    *s = (struct segment){.has_value = is_in_value, .is_value_part = is_in_value};
    return is_ok;
}

static bool path_keeps_levels(const struct template *t, const struct value *values)
{
    struct segment s = {0};
    for (uint32_t i = 0; i < t->n; i++) {
        const bool is_value = t->parts[i].kind != PART_TEXT;
        const struct bytes text = !is_value                      ? t->parts[i].text
                                  : values[i].kind == VALUE_TEXT ? value_bytes(&values[i])
                                                                 : bytes_str("0");
        s.has_value |= is_value;
        for (uint32_t k = 0; k < text.n; k++) {
            const uint8_t c = text.p[k];
            if (!is_value && (c == '?' || c == '#'))
                return segment_end(&s, false);
            if (c != '/' && c != '\\') {
                s.n++;
                s.dots += c == '.';
            } else if (!segment_end(&s, is_value)) {
                return false;
            }
        }
    }
    return segment_end(&s, false);
}

/* ---- writing -------------------------------------------------------------------------------------- */

static bool ends_line(struct bytes b)
{
    return b.n && (memchr(b.p, '\r', b.n) || memchr(b.p, '\n', b.n) || memchr(b.p, 0, b.n));
}

static bool value_write(struct eval *e, struct writer *w, enum template_as as,
                        const struct template_part *part, const struct value *v)
{
    const size_t before = w->n;
    if (as == TEMPLATE_JSON && part->is_members)
        return members_write(e, w, part, v);
    if (as == TEMPLATE_JSON)
        template_json_write(w, part, v);
    else if (as == TEMPLATE_LITERAL)
        write_json(w, v);
    else if (as == TEMPLATE_URL || (as == TEMPLATE_FORM && !part->is_raw))
        write_url(w, text_of(w, v));
    else if (as == TEMPLATE_BOOL_DIGIT && v->kind == VALUE_BOOL)
        write_str(w, v->b ? "1" : "0");
    else
        write_value(w, v);
    if (as == TEMPLATE_HEADER && w->n > before && ends_line(bytes_of(w->p + before, w->n - before)))
        return eval_fail(e, "%.*s has a line end in it, which a header or line cannot have",
                         (int)part->text.n, (const char *)part->text.p);
    return !w->has_replaced ||
           eval_fail(
               e,
               "%.*s has bytes that are not UTF-8, which JSON cannot carry: select base64_encode() of them",
               (int)part->text.n, (const char *)part->text.p);
}

/* Returns true if the template is one string value that needs no escaping, and therefore no copy. */
static bool is_verbatim(struct eval *e, enum template_as as, const struct template *t, const struct value *v)
{
    return t->n == 1 && v->kind == VALUE_TEXT &&
           (as == TEMPLATE_TEXT || as == TEMPLATE_BOOL_DIGIT ||
            (as == TEMPLATE_JSON && is_whole_json(e->arena, value_bytes(v))));
}

bool template_render(struct eval *e, enum template_as as, const struct template *t,
                     const struct value *values, struct bytes *out)
{
    struct writer w = {.arena = e->arena};
    if (as == TEMPLATE_PAYLOAD)
        as = t->is_json ? TEMPLATE_JSON : TEMPLATE_TEXT;
    if (t->n == 1 && t->parts[0].kind == PART_TEXT) {
        *out = t->parts[0].text;
        return true;
    }
    if (as == TEMPLATE_URL && !path_keeps_levels(t, values))
        return eval_fail(e, "a value that is empty, \".\" or \"..\" would remove a level of the path");
    if (is_verbatim(e, as, t, values)) {
        *out = value_bytes(values);
        return true;
    }
    for (uint32_t i = 0; i < t->n; i++) {
        const struct template_part *part = &t->parts[i];
        if (w.n > RULE_BYTES_MAX)
            return eval_fail(e, "what a template gives is too long");
        if (part->kind == PART_TEXT)
            write_bytes(&w, part->text);
        else if (!value_write(e, &w, as, part, &values[i]))
            return false;
    }
    *out = writer_bytes(&w);
    return true;
}

bool template_write(struct eval *e, enum template_as as, const struct template *t, const struct value *result,
                    struct bytes *out)
{
    struct value one = value_undefined();
    struct value *values = t->n > 1 ? arena_alloc(e->arena, sizeof *values * t->n) : &one;
    for (uint32_t i = 0; i < t->n; i++)
        if (t->parts[i].kind != PART_TEXT)
            values[i] = template_lookup(e, &t->parts[i], result);
    return template_render(e, as, t, values, out);
}

bool template_fill(struct eval *e, struct bytes text, const struct value *result, struct bytes *out)
{
    const struct template t = template_read(e->arena, text);
    return template_validate(&t, e->error, sizeof e->error) &&
           template_write(e, TEMPLATE_PAYLOAD, &t, result, out);
}

struct value template_value(struct eval *e, const struct template *t, const struct value *result)
{
    struct bytes out = {0};
    if (template_is_value(t))
        return template_lookup(e, &t->parts[0], result);
    return template_write(e, TEMPLATE_TEXT, t, result, &out) ? value_text(out) : value_undefined();
}
