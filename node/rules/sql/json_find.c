/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/sql/json_find.h"

#include "node/rules/sql/json_read.h"
#include "node/rules/sql/utf8.h"
#include "proto/base/check.h"

#include <string.h>

/* Each scan function returns the position after what it has scanned, or NULL for input that is invalid or
 * unusual. The full parser then decides.
 *
 * The last byte is known to be '}', which stops any run of white space, digits or letters. Only strings
 * and brackets need a bounds check. */

enum { DEPTH_MAX = 32, DIGITS_MAX = 300, MEMBERS_BEGIN = 32, MEMBERS_MAX = 4096 };

struct scanner {
    struct arena *arena;
    struct json_outline *out;
    const uint8_t *last;
    uint32_t depth;
};

static const uint8_t *__attribute__((noinline)) long_space_skip(const uint8_t *p)
{
    while (*p == ' ' || *p == '\n' || *p == '\r' || *p == '\t')
        p++;
    return p;
}

/* Most JSON has no white space, or one space at a time. */
static inline const uint8_t *space_skip(const uint8_t *p)
{
    p += *p == ' ';
    return likely(*p > ' ') ? p : long_space_skip(p);
}

static inline bool is_digit(uint8_t c)
{
    return (uint8_t)(c - '0') < 10;
}

/* ---- values --------------------------------------------------------------------------------------- */

static const uint8_t *escape_scan(const uint8_t *p)
{
    if (!p[1] || !strchr("\"\\/bfnrtu", p[1]))
        return NULL;
    for (int i = 2; p[1] == 'u' && i < 6; i++)
        if (!is_digit(p[i]) && !((p[i] | 0x20) >= 'a' && (p[i] | 0x20) <= 'f'))
            return NULL;
    return p + (p[1] == 'u' ? 6 : 2);
}

static const uint8_t *__attribute__((noinline))
long_text_scan(const struct scanner *s, const uint8_t *p, bool *has_escapes)
{
    for (;;) {
        uint32_t n, c;
        p += utf8_plain_begin(p, (uint32_t)(s->last - p));
        if (likely(*p == '"'))
            return p;
        if (p == s->last || *p < 0x20)
            return NULL;
        if (*p == '\\') {
            *has_escapes = true;
            p = escape_scan(p);
        } else {
            n = utf8_char(p, (uint32_t)(s->last - p), &c);
            p = n ? p + n : NULL;
        }
        if (!p)
            return NULL;
    }
}

/* Scans from after the opening quote to the closing quote. Returns NULL unless the string is short and
 * plain ASCII, as most are. */
static inline const uint8_t *short_text_scan(const struct scanner *s, const uint8_t *p)
{
    if (unlikely(s->last - p <= UTF8_STEP))
        return NULL;
    p += utf8_plain_bytes(p);
    return likely(*p == '"') ? p : NULL;
}

static const uint8_t *__attribute__((noinline)) exponent_scan(const uint8_t *p)
{
    p++;
    p += *p == '-' || *p == '+';
    if (!is_digit(*p))
        return NULL;
    while (is_digit(*p))
        p++;
    return p;
}

static const uint8_t *__attribute__((noinline)) long_number_scan(const uint8_t *p)
{
    const uint8_t *from = p;
    p += *p == '-';
    if (!is_digit(*p) || (*p == '0' && is_digit(p[1])))
        return NULL;
    while (is_digit(*p))
        p++;
    if (*p == '.') {
        if (!is_digit(*++p))
            return NULL;
        while (is_digit(*p))
            p++;
    }
    if (unlikely((*p | 0x20) == 'e'))
        p = exponent_scan(p);
    return p && p - from <= DIGITS_MAX ? p : NULL;
}

/* Most numbers are short: one mask of the non-digits gives the end of both the integer part and the
 * fraction. */
static inline const uint8_t *number_scan(const struct scanner *s, const uint8_t *p)
{
    if (unlikely(s->last - p <= UTF8_STEP))
        return long_number_scan(p);
    const uint8_t *digits = p + (*p == '-');
    uint32_t others = utf8_no_digits(digits), n = (uint32_t)__builtin_ctz(others);
    if (unlikely(n == 0 || (n > 1 && *digits == '0')))
        return NULL;
    if (digits[n] == '.') {
        const uint32_t point = n;
        others &= others - 1;
        n = (uint32_t)__builtin_ctz(others);
        if (unlikely(n == point + 1))
            return long_number_scan(p);
    }
    if (unlikely(n >= UTF8_STEP || (digits[n] | 0x20) == 'e'))
        return long_number_scan(p);
    return digits + n;
}

static const uint8_t *__attribute__((noinline)) word_scan(const struct scanner *s, const uint8_t *p)
{
    static const struct bytes words[] = {
        {(const uint8_t *)"true", 4}, {(const uint8_t *)"false", 5}, {(const uint8_t *)"null", 4}};
    for (int i = 0; i < 3; i++)
        if (bytes_starts(bytes_of(p, (size_t)(s->last - p)), words[i]))
            return p + words[i].n;
    return NULL;
}

static const uint8_t *object_scan(struct scanner *s, const uint8_t *p, bool is_recorded);

static const uint8_t *list_scan(struct scanner *s, const uint8_t *p);

static const uint8_t *__attribute__((noinline))
nested_scan(struct scanner *s, const uint8_t *p, bool is_recorded)
{
    if (s->depth == DEPTH_MAX)
        return NULL;
    s->depth++;
    p = *p == '{' ? object_scan(s, p, is_recorded) : list_scan(s, p);
    s->depth--;
    return p && p <= s->last ? p : NULL;
}

/* If the value is an object and is_recorded is set, its members are added to the outline. */
static inline const uint8_t *__attribute__((always_inline))
value_scan(struct scanner *s, const uint8_t *p, bool is_recorded)
{
    if (is_digit(*p) || *p == '-')
        return number_scan(s, p);
    if (*p == '"') {
        const uint8_t *end = short_text_scan(s, p + 1);
        bool has_escapes;
        end = likely(end != NULL) ? end : long_text_scan(s, p + 1, &has_escapes);
        return end ? end + 1 : NULL;
    }
    return *p == '{' || *p == '[' ? nested_scan(s, p, is_recorded) : word_scan(s, p);
}

/* ---- lists and objects ---------------------------------------------------------------------------- */

static const uint8_t *list_scan(struct scanner *s, const uint8_t *p)
{
    p = space_skip(p + 1);
    if (*p == ']')
        return p + 1;
    for (;;) {
        p = value_scan(s, p, false);
        if (!p)
            return NULL;
        p = space_skip(p);
        if (*p == ']')
            return p + 1;
        if (*p != ',')
            return NULL;
        p = space_skip(p + 1);
    }
}

static bool __attribute__((noinline)) outline_grow(struct scanner *s)
{
    struct json_outline *o = s->out;
    const struct json_member *old = o->v;
    if (o->cap == MEMBERS_MAX)
        return false;
    o->cap = o->cap ? o->cap * 2 : MEMBERS_BEGIN;
    o->v = arena_alloc(s->arena, sizeof *old * o->cap);
    if (o->n)
        memcpy(o->v, old, sizeof *old * o->n);
    return true;
}

/* A key with escapes is left to the full parser. */
static inline const uint8_t *key_scan(const struct scanner *s, const uint8_t *key)
{
    const uint8_t *end = short_text_scan(s, key);
    bool has_escapes = false;
    if (likely(end != NULL))
        return end;
    end = long_text_scan(s, key, &has_escapes);
    return has_escapes ? NULL : end;
}

/* Scans one `"key": value`. */
static inline const uint8_t *member_scan(struct scanner *s, const uint8_t *p, bool is_recorded)
{
    struct json_outline *o = s->out;
    const uint8_t *key = p + 1, *text;
    if (*p != '"' || !(p = key_scan(s, key)))
        return NULL;
    const uint32_t key_n = (uint32_t)(p - key), at = o->n;
    p = space_skip(p + 1);
    if (*p != ':')
        return NULL;
    text = space_skip(p + 1);
    if (!is_recorded)
        return value_scan(s, text, false);
    if (unlikely(at == o->cap) && !outline_grow(s))
        return NULL;
    o->n++;
    p = value_scan(s, text, true);
    if (!p)
        return NULL;
    o->v[at] = (struct json_member){key, text, key_n, (uint32_t)(p - text), o->n};
    return p;
}

static const uint8_t *object_scan(struct scanner *s, const uint8_t *p, bool is_recorded)
{
    p = space_skip(p + 1);
    if (*p == '}')
        return p + 1;
    for (;;) {
        p = member_scan(s, p, is_recorded);
        if (!p)
            return NULL;
        p = space_skip(p);
        if (*p == '}')
            return p + 1;
        if (*p != ',')
            return NULL;
        p = space_skip(p + 1);
    }
}

bool json_outline(struct arena *a, struct bytes text, struct json_outline *out)
{
    struct scanner s = {.arena = a, .out = out};
    if (!text.n) /* its pointer may be NULL */
        return false;
    const uint8_t *p = text.p, *end = p + text.n;
    while (end > p && (end[-1] == ' ' || end[-1] == '\n' || end[-1] == '\r' || end[-1] == '\t'))
        end--;
    if (end == p || end[-1] != '}')
        return false;
    s.last = end - 1;
    p = space_skip(p);
    return *p == '{' && object_scan(&s, p, true) == end;
}

/* ---- lookup ---------------------------------------------------------------------------------------- */

/* Whether the outline can serve the path. It cannot for s[i], which needs the sibling i, nor for a range,
 * which must fail on a missing list. */
static bool is_simple(const struct step *path)
{
    for (const struct step *s = path; s; s = s->next)
        if (s->kind != STEP_KEY && s->kind != STEP_INDEX)
            return false;
    return path && path->kind == STEP_KEY;
}

/* If a key occurs twice, the last occurrence wins. */
static const struct json_member *member_find(const struct json_outline *o, uint32_t from, uint32_t to,
                                             struct bytes key)
{
    const struct json_member *found = NULL;
    const uint8_t first = key.n ? key.p[0] : '"'; /* an empty key starts at its closing quote */
    for (uint32_t i = from; i < to; i = o->v[i].next) {
        if (o->v[i].key_n != key.n || *o->v[i].key != first ||
            (key.n > 1 && memcmp(o->v[i].key, key.p, key.n) != 0))
            continue;
        found = &o->v[i];
        if (o->is_unique)
            break;
    }
    return found;
}

bool json_member_value(struct arena *a, const struct json_member *m, struct value *out)
{
    const struct bytes b = bytes_of(m->text, m->text_n);
    if (b.p[0] == '-' || is_digit(b.p[0]))
        return value_of_few_digits(b, out) || value_of_digits(b, out);
    if (b.p[0] == '"' && !memchr(b.p, '\\', b.n))
        *out = value_text(bytes_of(b.p + 1, b.n - 2));
    else
        return json_read(a, b, out);
    return true;
}

const struct json_member *json_member_find(const struct json_outline *o, const struct step *path,
                                           const struct step **left)
{
    uint32_t from = 0, to = o->n;
    for (const struct step *s = path;; s = s->next) {
        const struct json_member *m = member_find(o, from, to, s->key);
        *left = s->next;
        if (!m || !s->next || s->next->kind != STEP_KEY || *m->text != '{')
            return m;
        from = (uint32_t)(m - o->v) + 1;
        to = m->next;
    }
}

enum json_found json_find(struct arena *a, const struct json_outline *o, const struct step *path,
                          const struct step **left, struct value *out)
{
    if (!is_simple(path))
        return JSON_FALLBACK;
    const struct json_member *m = json_member_find(o, path, left);
    if (!m)
        return JSON_MISSING;
    return json_member_value(a, m, out) ? JSON_FOUND : JSON_FALLBACK;
}
