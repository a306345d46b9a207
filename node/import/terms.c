/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/terms.h"

#include "proto/topic/utf8.h"

enum { DEPTH_MAX = 16 };

struct reader {
    struct import *i;
    const uint8_t *p, *end;
    struct import_place at;
    unsigned depth;
};

static void skip(struct reader *r)
{
    for (; r->p < r->end; r->p++) {
        if (*r->p == '%' || *r->p == '#') /* the one is Erlang's, the other people's */
            while (r->p < r->end && *r->p != '\n')
                r->p++;
        if (r->p == r->end || *r->p > ' ')
            return;
        r->at.line += *r->p == '\n';
    }
}

static struct term *term_new(struct reader *r, enum term_kind kind)
{
    const struct term t = {.kind = kind, .at = r->at};
    return (struct term *)(void *)import_keep(r->i, &t, sizeof t);
}

static struct term *read(struct reader *r);

/* Members of a tuple or a list, whose bracket has been read. */
static struct term *members_read(struct reader *r, enum term_kind kind)
{
    const uint8_t close = kind == TERM_TUPLE ? '}' : ']';
    struct term *t = term_new(r, kind), **last = &t->first;
    if (++r->depth > DEPTH_MAX) {
        import_fail(r->i, r->at, "nested too deeply");
        return NULL;
    }
    for (skip(r); r->p < r->end && *r->p != close; skip(r)) {
        if (!(*last = read(r)))
            return NULL;
        last = &(*last)->next;
        skip(r);
        if (r->p < r->end && *r->p == ',')
            r->p++;
        else if (r->p == r->end || *r->p != close)
            break;
    }
    r->depth--;
    if (r->p < r->end && *r->p == close) {
        r->p++;
        return t;
    }
    import_fail(r->i, r->at, "a comma or a %c is missing", close);
    return NULL;
}

static struct term *quoted_read(struct reader *r, enum term_kind kind)
{
    const uint8_t quote = *r->p++;
    struct term *t = term_new(r, kind);
    const uint8_t *start = r->p;
    size_t n = 0;
    while (r->p < r->end && *r->p != quote && *r->p != '\n')
        r->p += *r->p == '\\' && r->end - r->p > 1 ? 2 : 1;
    char *text = import_keep(r->i, start, (size_t)(r->p - start));
    for (size_t at = 0; start + at < r->p; at++) {
        at += text[at] == '\\';
        text[n++] = text[at];
    }
    t->text = bytes_of(text, n);
    if (!utf8_is_valid(t->text)) {
        import_fail(r->i, r->at, "this text is not UTF-8: save the file as UTF-8");
        return NULL;
    }
    if (r->p < r->end && *r->p == quote) {
        r->p++;
        return t;
    }
    import_fail(r->i, r->at, "a quote is not closed");
    return NULL;
}

static struct term *read(struct reader *r)
{
    skip(r);
    uint8_t c = r->p < r->end ? *r->p : 0;
    if (c == '{' || c == '[') {
        r->p++;
        return members_read(r, c == '{' ? TERM_TUPLE : TERM_LIST);
    }
    if (r->end - r->p > 2 && memcmp(r->p, "<<\"", 3) == 0) { /* a binary is a text too */
        r->p += 2;
        struct term *t = quoted_read(r, TERM_STRING);
        r->p += t && r->end - r->p > 1 ? 2 : 0;
        return t;
    }
    if (c == '"' || c == '\'')
        return quoted_read(r, c == '"' ? TERM_STRING : TERM_ATOM);
    struct term *t = term_new(r, TERM_ATOM);
    const uint8_t *start = r->p;
    while (r->p<r->end && * r->p> ' ' && !strchr(",.{}[]\"'%", *r->p))
        r->p++;
    t->text = bytes_of(start, (size_t)(r->p - start));
    if (t->text.n)
        return t;
    import_fail(r->i, r->at, "a term is expected");
    return NULL;
}

struct term *term_next(struct import *i, struct bytes *text, struct import_place *at)
{
    struct reader r = {.i = i, .p = text->p, .end = text->p + text->n, .at = *at};
    skip(&r);
    if (r.p == r.end)
        return NULL;
    struct term *t = read(&r);
    skip(&r);
    if (t && (r.p == r.end || *r.p++ != '.')) {
        import_fail(i, r.at, "an entry ends with a full stop");
        t = NULL;
    }
    *text = bytes_of(r.p, (size_t)(r.end - r.p));
    *at = r.at;
    return t;
}

bool term_is(const struct term *t, const char *atom)
{
    return t && t->kind == TERM_ATOM && bytes_eq(t->text, bytes_str(atom));
}

const struct term *term_member(const struct term *t, unsigned n)
{
    const struct term *m = t ? t->first : NULL;
    for (; m && n; n--)
        m = m->next;
    return m;
}
