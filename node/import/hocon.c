/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/hocon.h"

#include "proto/base/mem.h"
#include "proto/base/textfile.h"

#include <ctype.h>
#include <stdlib.h>

/* The parsers of HOCON and of the lines of EMQX 4. */

enum { DEPTH_MAX = 32 }; /* brackets and included files count together */

struct parser {
    struct import *i;
    struct hocon *out;
    const char *p, *end;
    struct import_place at;
    unsigned depth;
};

static bool starts(const struct parser *s, const char *word)
{
    size_t n = strlen(word);
    return (size_t)(s->end - s->p) >= n && memcmp(s->p, word, n) == 0;
}

static bool at_one_of(const struct parser *s, const char *chars)
{
    return s->p < s->end && *s->p && strchr(chars, *s->p);
}

/* Blanks and comments; with lines, also the ends of lines and the commas between members. */
static void skip(struct parser *s, bool lines)
{
    while (s->p < s->end) {
        if (*s->p == '#' || starts(s, "//")) {
            while (s->p < s->end && *s->p != '\n')
                s->p++;
        } else if (at_one_of(s, " \t\r") || (lines && at_one_of(s, "\n,"))) {
            s->at.line += *s->p == '\n';
            s->p++;
        } else if (starts(s, "\xc2\xa0")) { /* no-break space, as pasted from a web page */
            s->p += 2;
        } else {
            return;
        }
    }
}

/* ---- texts ---------------------------------------------------------------------------------------- */

struct piece {
    char *text;
    size_t n;
    size_t quoted_n; /* bytes up to the last closing quote: blanks within them stay */
    bool is_quoted, is_unsure;
};

static void piece_put(struct piece *t, unsigned c)
{
    if (t->n % 64 == 0)
        t->text = mem_realloc(t->text, t->n + 64);
    t->text[t->n++] = (char)c;
}

/* From the character behind a backslash on; leaves s->p at the last one of the escape. */
static void escape_take(struct parser *s, struct piece *t)
{
    static const char letters[] = "bfnrt", meant[] = "\b\f\n\r\t";
    char digits[5] = "";
    if (*s->p == 'u' && s->end - s->p > 4)
        memcpy(digits, s->p + 1, 4);
    unsigned code = strspn(digits, "0123456789abcdefABCDEF") == 4 ? (unsigned)strtoul(digits, NULL, 16) : 0;
    if (!code) {
        piece_put(t, (uint8_t)(at_one_of(s, letters) ? meant[strchr(letters, *s->p) - letters] : *s->p));
        return;
    }
    s->p += 4;
    if (code >= 0x800)
        piece_put(t, 0xe0 | code >> 12);
    if (code >= 0x80)
        piece_put(t, code >= 0x800 ? 0x80 | (code >> 6 & 0x3f) : 0xc0 | code >> 6);
    piece_put(t, code >= 0x80 ? 0x80 | (code & 0x3f) : code);
}

/* """~ and a line end begin an indented text, and ~""" ends it. The common indentation is no part of it. */
static void unindent(struct piece *t, size_t begin)
{
    size_t least = SIZE_MAX, out = begin;
    if (t->n < begin + 2 || memcmp(t->text + begin, "~\n", 2) != 0)
        return;
    for (size_t at = begin + 2, start = at; at < t->n; at++) {
        if (t->text[at - 1] == '\n')
            start = at;
        if (t->text[at] != ' ' && t->text[at] != '\n' && at - start < least)
            least = at - start;
    }
    t->n -= t->n > begin + 2 && t->text[t->n - 1] == '~';
    for (size_t at = begin + 2, column = 0; at < t->n; at++) {
        char c = t->text[at];
        if (column >= least || c != ' ')
            t->text[out++] = c;
        column = c == '\n' ? 0 : column + 1;
    }
    t->n = out;
}

/* "..." and """...""", from the first quote on. */
static void quoted_take(struct parser *s, struct piece *t)
{
    const struct import_place start = s->at;
    bool is_long = starts(s, "\"\"\"");
    size_t begin = t->n;
    for (s->p += is_long ? 3 : 1; s->p < s->end; s->p++) {
        if (is_long ? starts(s, "\"\"\"") && !starts(s, "\"\"\"\"") : *s->p == '"') {
            s->p += is_long ? 3 : 1;
            if (is_long)
                unindent(t, begin);
            t->quoted_n = t->n;
            t->is_quoted = true;
            return;
        }
        bool is_escape = !is_long && *s->p == '\\' && s->p + 1 < s->end;
        s->p += is_escape;
        s->at.line += *s->p == '\n';
        if (is_escape)
            escape_take(s, t);
        else if (!starts(s, "\r\n"))
            piece_put(t, (uint8_t)*s->p);
    }
    import_fail(s->i, start, "a quote is not closed");
}

/* Text without quotes, as far as one of the characters that end it; ${NAME} has a brace of its own. */
static void plain_take(struct parser *s, struct piece *t, const char *ends)
{
    for (bool in_name = false; s->p < s->end && (in_name || !at_one_of(s, ends)) && *s->p != '\n'; s->p++) {
        in_name = starts(s, "${") || (in_name && *s->p != '}');
        t->is_unsure |= in_name && *s->p == '$' && !starts(s, "${EMQX_ETC_DIR}");
        if (!in_name && (*s->p == '"' || (starts(s, "//") && (!t->n || t->text[t->n - 1] != ':') &&
                                          (t->n == t->quoted_n || t->text[t->n - 1] == ' '))))
            return;
        piece_put(t, (uint8_t)*s->p);
    }
}

/* Pieces that stand side by side are one text. */
static struct hocon_item text_take(struct parser *s, const char *ends)
{
    struct piece t = {0};
    struct hocon_item item = {.at = s->at};
    while (s->p < s->end && *s->p != '\n' && !at_one_of(s, ends) && !s->i->failure) {
        const char *before = s->p;
        if (*s->p == '"')
            quoted_take(s, &t);
        else
            plain_take(s, &t, ends);
        if (s->p == before)
            break;
    }
    while (t.n > t.quoted_n && strchr(" \t\r", t.text[t.n - 1]))
        t.n--;
    item.value = import_keep(s->i, t.text, t.n);
    item.is_quoted = t.is_quoted;
    item.is_unsure = t.is_unsure;
    free(t.text);
    return item;
}

/* ---- objects and lists ---------------------------------------------------------------------------- */

static void value_take(struct parser *s, const char *path);
static void file_take(struct parser *s, const char *under, struct bytes text);

/* "FILE" or required("FILE") */
static void include_take(struct parser *s, const char *under)
{
    struct parser inner = *s;
    const char *name = text_take(s, ",}#").value, *why = NULL, *text;
    uint32_t n;
    if (import_is_among(name, "required(*") && name[strlen(name) - 1] == ')')
        name = import_keep(s->i, name + strlen("required("), strlen(name) - strlen("required()"));
    if (++inner.depth > DEPTH_MAX) {
        import_fail(s->i, s->at, "nested too deeply");
    } else if (!s->i->whole(s->i->ctx, s->at.file, name)) {
        why = import_text(s->i, "the included file %s, which is not there,", name);
        import_doubt(s->i, s->at, why);
    } else if ((text = import_read(s->i, s->at, name, &n))) {
        inner.at.file = s->i->whole(s->i->ctx, s->at.file, name);
        file_take(&inner, under, bytes_of(text, n));
    }
}

static void object_take(struct parser *s, const char *under)
{
    for (skip(s, true); s->p < s->end && *s->p != '}' && !s->i->failure; skip(s, true)) {
        const struct import_place at = s->at;
        const char *name = text_take(s, "=:{ \t\r").value;
        skip(s, false);
        if (strcmp(name, "include") == 0 && !at_one_of(s, "=:{")) {
            include_take(s, under);
            continue;
        }
        while (*name && at_one_of(s, "\n")) /* the brace may have a line of its own */
            skip(s, true);
        if (!*name || !at_one_of(s, "=:{")) {
            import_fail(s->i, at, "\"%.60s\" has no value; a setting of EMQX is NAME = VALUE", name);
            return;
        }
        if (*s->p != '{')
            s->p++;
        value_take(s, *under ? import_text(s->i, "%s.%s", under, name) : name);
    }
}

/* A list of texts is one item. A list with an object in it is an empty item that is done, and its elements.
 */
static void list_take(struct parser *s, const char *path)
{
    struct hocon_item list = {.path = path, .value = "", .is_list = true, .at = s->at, .is_done = true};
    bool has_objects = false;
    size_t n = 0;
    hocon_put(s->out, list);
    size_t first = s->out->n;
    for (skip(s, true); s->p < s->end && *s->p != ']' && !s->i->failure; skip(s, true)) {
        const char *before = s->p;
        has_objects |= at_one_of(s, "{[");
        value_take(s, import_text(s->i, "%s.%zu", path, ++n));
        if (s->p == before)
            import_fail(s->i, s->at, "this list is not understood");
    }
    if (has_objects || s->i->failure)
        return;
    list.is_done = false;
    for (size_t k = first; k < s->out->n; k++) {
        list.value = import_text(s->i, "%s%s%s", list.value, k > first ? "\n" : "", s->out->v[k].value);
        list.is_unsure |= s->out->v[k].is_unsure;
    }
    s->out->n = first;
    hocon_put(s->out, list);
}

static void value_take(struct parser *s, const char *path)
{
    skip(s, false);
    while (at_one_of(s, "\n")) /* the value may begin on the next line */
        skip(s, true);
    if (!at_one_of(s, "{[")) {
        struct hocon_item item = text_take(s, ",}]#");
        item.path = path;
        hocon_put(s->out, item);
        return;
    }
    if (++s->depth > DEPTH_MAX) {
        import_fail(s->i, s->at, "nested too deeply");
        return;
    }
    char close = *s->p++ == '{' ? '}' : ']';
    if (close == '}')
        object_take(s, path);
    else
        list_take(s, path);
    if (!s->i->failure && (s->p == s->end || *s->p++ != close))
        import_fail(s->i, s->at, "a %c is missing", close);
    s->depth--;
}

/* ---- the lines of EMQX 4 -------------------------------------------------------------------------- */

/* Splits NAME = VALUE. False: the line is something else; name->n is 0 if it is empty or a comment. */
static bool line_split(struct bytes line, struct bytes *name, struct bytes *value)
{
    uint32_t at = 0;
    while (at < line.n && isblank(line.p[at]))
        at++;
    *name = bytes_of(line.p + at, 0);
    if (at == line.n || line.p[at] == '#')
        return false;
    while (at < line.n && !isblank(line.p[at]) && line.p[at] != '=')
        at++;
    name->n = (uint32_t)(line.p + at - name->p) + (line.p + at == name->p);
    while (at < line.n && isblank(line.p[at]))
        at++;
    if (at == line.n || line.p[at++] != '=')
        return false;
    while (at < line.n && isblank(line.p[at]))
        at++;
    *value = bytes_of(line.p + at, line.n - at);
    return true;
}

/* Every line is NAME = VALUE with a bare value, and one has a name that only version 4 has. */
static bool is_of_4(struct import *i, struct bytes text)
{
    struct text_lines lines = {.rest = text};
    struct bytes line, name, value;
    bool has_name = false;
    while (text_line_next(&lines, &line)) {
        if (line_split(line, &name, &value)) {
            bool is_old =
                import_is_among(import_keep(i, name.p, name.n),
                                "listener.* zone.* allow_anonymous acl_* auth.* bridge.* web.hook.* "
                                "module.* modules.* management.* dashboard.default_user.*");
            if (!is_old && value.n && strchr("[{", value.p[0]))
                return false;
            has_name |= is_old;
        } else if (name.n && !bytes_eq(name, bytes_str("include"))) {
            return false;
        }
    }
    return has_name;
}

static void lines_take(struct parser *s, struct bytes text)
{
    struct text_lines lines = {.rest = text};
    struct bytes line, name, value;
    while (!s->i->failure && text_line_next(&lines, &line)) {
        s->at.line = lines.number;
        if (!line_split(line, &name, &value)) {
            s->p = (const char *)name.p + name.n;
            s->end = (const char *)line.p + line.n;
            skip(s, false);
            if (name.n)
                include_take(s, "");
            continue;
        }
        const uint8_t *comment = value.n ? memmem(value.p, value.n, " #", 2) : NULL;
        for (value.n = comment ? (uint32_t)(comment - value.p) : value.n;
             value.n && isblank(value.p[value.n - 1]);)
            value.n--;
        if (value.n > 1 && value.p[0] == '"' && value.p[value.n - 1] == '"')
            value = bytes_of(value.p + 1, value.n - 2);
        hocon_put(s->out, (struct hocon_item){.path = import_keep(s->i, name.p, name.n),
                                              .value = import_keep(s->i, value.p, value.n),
                                              .at = s->at});
    }
}

/* ---- files ---------------------------------------------------------------------------------------- */

static void file_take(struct parser *s, const char *under, struct bytes text)
{
    s->p = text.n ? (const char *)text.p : "";
    s->end = s->p + text.n;
    s->at.line = 1;
    if (!*under && is_of_4(s->i, text)) {
        lines_take(s, text);
        return;
    }
    skip(s, true);
    bool is_wrapped = at_one_of(s, "{");
    s->p += is_wrapped;
    object_take(s, under);
    if (is_wrapped && !at_one_of(s, "}"))
        import_fail(s->i, s->at, "a } is missing");
    s->p += is_wrapped && s->p < s->end;
    skip(s, true);
    if (s->p < s->end)
        import_fail(s->i, s->at, is_wrapped ? "there is text behind the last }" : "a } too many");
}

bool hocon_read(struct hocon *h, const char *file, struct bytes text)
{
    struct parser s = {.i = h->i, .out = h, .at = {file, 1}};
    file_take(&s, "", text);
    return !h->i->failure;
}

bool hocon_read_value(struct hocon *h, struct import_place at, const char *path, struct bytes text)
{
    struct parser s = {h->i, h, (const char *)text.p, (const char *)text.p + text.n, at, 0};
    value_take(&s, path);
    skip(&s, true);
    if (s.p < s.end)
        import_fail(h->i, s.at, "there is text behind the value of %s", path);
    return !h->i->failure;
}
