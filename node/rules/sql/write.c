/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/sql/utf8.h"
#include "node/rules/sql/value.h"
#include "proto/base/check.h"
#include "proto/base/json_escape.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

/* Grows the buffer for n more bytes, and returns the write position. */
static uint8_t *__attribute__((noinline)) grow(struct writer *w, size_t n)
{
    size_t cap = w->cap * 2 + n + 64;
    uint8_t *p = arena_alloc(w->arena, cap);
    if (w->n)
        memcpy(p, w->p, w->n);
    w->p = p;
    w->cap = cap;
    return p + w->n;
}

static inline uint8_t *reserve(struct writer *w, size_t n)
{
    return likely(w->cap - w->n >= n) ? w->p + w->n : grow(w, n);
}

static inline void write_byte(struct writer *w, uint8_t c)
{
    *reserve(w, 1) = c;
    w->n++;
}

void write_bytes(struct writer *w, struct bytes b)
{
    if (!b.n) /* a new writer has no memory */
        return;
    bytes_put(reserve(w, b.n), b);
    w->n += b.n;
}

void write_str(struct writer *w, const char *s)
{
    write_bytes(w, bytes_str(s));
}

/* ---- numbers -------------------------------------------------------------------------------------- */

enum { DIGITS_MAX = 20 };

/* Writes `i` with at least `least` digits. If `point` is not 0, that many digits follow a decimal point. */
static void write_digits(struct writer *w, bool is_negative, uint64_t i, unsigned least, unsigned point)
{
    uint8_t buf[DIGITS_MAX + 2], *end = buf + sizeof buf, *at = end;
    for (unsigned n = 0; i || n < least; i /= 10) {
        *--at = (uint8_t)('0' + i % 10);
        if (++n == point)
            *--at = '.';
    }
    if (is_negative)
        *--at = '-';
    write_bytes(w, bytes_of(at, (size_t)(end - at)));
}

/* Fast path for numbers with up to four decimals, as sensors send them. Succeeds if an integer divided by
 * a power of ten gives exactly f, which is also how the text is parsed back. */
static bool write_short_float(struct writer *w, double f)
{
    static const double tens[] = {1, 1e1, 1e2, 1e3, 1e4};
    const double x = fabs(f);
    if (!(x >= 1e-3 && x < 1e10))
        return false;
    for (unsigned k = 0; k < array_len(tens); k++) {
        uint64_t i = (uint64_t)(x * tens[k] + 0.5);
        if ((double)i / tens[k] != x)
            continue;
        write_digits(w, f < 0, k ? i : i * 10, k ? k + 1 : 2, k ? k : 1);
        return true;
    }
    return false;
}

/* Writes the fewest digits that parse back to f, in a form that does not look like an integer. */
static void write_float(struct writer *w, double f)
{
    char buf[40];
    if (write_short_float(w, f))
        return;
    if (!isfinite(f)) {
        write_str(w, "null");
        return;
    }
    for (int digits = 15; digits <= 17; digits++) {
        snprintf(buf, sizeof buf, "%.*g", digits, f);
        if (strtod(buf, NULL) == f)
            break;
    }
    write_str(w, buf);
    if (!strpbrk(buf, ".e"))
        write_str(w, ".0");
}

static void write_bigint(struct writer *w, const struct value *v)
{
    const char *quote = w->quotes_bigints ? "\"" : "";
    write_str(w, quote);
    write_str(w, v->is_negative ? "-" : "");
    write_bytes(w, value_bytes(v));
    write_str(w, quote);
}

static void write_plain(struct writer *w, const struct value *v)
{
    if (v->kind == VALUE_FLOAT)
        write_float(w, v->f);
    else if (v->kind == VALUE_INT)
        write_digits(w, v->i < 0, v->i < 0 ? -(uint64_t)v->i : (uint64_t)v->i, 1, 0);
    else if (v->kind == VALUE_BIGINT)
        write_bigint(w, v);
    else
        write_str(w, v->kind != VALUE_BOOL ? "null" : v->b ? "true" : "false");
}

/* ---- JSON ----------------------------------------------------------------------------------------- */

void write_json_escaped(struct writer *w, struct bytes b)
{
    while (b.n) {
        if (utf8_is_plain(*b.p)) {
            uint32_t n = utf8_plain_begin(b.p, b.n);
            write_bytes(w, bytes_of(b.p, n));
            b = bytes_of(b.p + n, b.n - n);
        } else {
            char *at = (char *)reserve(w, JSON_ESCAPED_MAX);
            uint32_t c;
            w->has_replaced |= !utf8_char(b.p, b.n, &c);
            w->n += json_escape_next(at, &b, JSON_ESCAPE_SHORT | JSON_ESCAPE_RAW_FFFD);
        }
    }
}

static void write_quoted(struct writer *w, struct bytes b)
{
    if (likely(utf8_plain_begin(b.p, b.n) == b.n)) {
        uint8_t *at = reserve(w, (size_t)b.n + 2);
        *at++ = '"';
        *bytes_put(at, b) = '"';
        w->n += (size_t)b.n + 2;
        return;
    }
    write_byte(w, '"');
    write_json_escaped(w, b);
    write_byte(w, '"');
}

void write_json(struct writer *w, const struct value *v)
{
    if (v->kind == VALUE_TEXT) {
        write_quoted(w, value_bytes(v));
    } else if (v->kind == VALUE_LIST) {
        for (uint32_t i = 0; i < v->n; i++) {
            write_byte(w, i ? ',' : '[');
            write_json(w, &v->list[i]);
        }
        write_str(w, v->n ? "]" : "[]");
    } else if (v->kind == VALUE_OBJECT) {
        for (uint32_t i = 0; i < v->n; i++) {
            write_byte(w, i ? ',' : '{');
            write_quoted(w, v->fields[i].name);
            write_byte(w, ':');
            write_json(w, &v->fields[i].value);
        }
        write_str(w, v->n ? "}" : "{}");
    } else {
        write_plain(w, v);
    }
}

/* ---- text ----------------------------------------------------------------------------------------- */

void write_value(struct writer *w, const struct value *v)
{
    if (v->kind == VALUE_TEXT)
        write_bytes(w, value_bytes(v));
    else if (v->kind == VALUE_UNDEFINED)
        write_str(w, "undefined");
    else
        write_json(w, v);
}

struct bytes value_as_text(struct arena *a, const struct value *v)
{
    struct writer w = {.arena = a};
    if (v->kind == VALUE_TEXT)
        return value_bytes(v);
    write_value(&w, v);
    return writer_bytes(&w);
}
