/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/editor/tree.h"

#include "proto/base/check.h"

#include <float.h>
#include <stdio.h>

/* Writes SQL from a JSON tree. The tree is untrusted input: anything malformed sets is_invalid, and the
 * output is then discarded. */

struct text {
    struct writer w;
    bool is_invalid;
};

static const struct value *part(struct text *t, const struct value *object, const char *name,
                                enum value_kind kind)
{
    static const struct value none = {.kind = VALUE_LIST};
    const struct value *v = object->kind == VALUE_OBJECT ? value_field(object, bytes_str(name)) : NULL;
    if (v && v->kind == kind)
        return v;
    t->is_invalid = true;
    return &none;
}

static int index_of(const struct value *word, const char *const *all)
{
    for (int i = 0; all[i] && word->kind == VALUE_TEXT; i++)
        if (bytes_eq(value_bytes(word), bytes_str(all[i])))
            return i;
    return -1;
}

static void put(struct text *t, const char *s)
{
    write_str(&t->w, s);
}

/* ---- names and paths ------------------------------------------------------------------------------ */

static bool is_word(struct bytes b)
{
    for (uint32_t i = 0; i < b.n; i++)
        if (!(b.p[i] >= 0x80 || b.p[i] == '_' || (b.p[i] >= '0' && b.p[i] <= '9') ||
              ((b.p[i] | 0x20) >= 'a' && (b.p[i] | 0x20) <= 'z')))
            return false;
    return b.n > 0;
}

/* Whether `b` can stand unquoted as a name. Asks the parser, so that the keywords are listed in the lexer
 * only. */
static bool is_name(struct arena *a, struct bytes b)
{
    struct writer w = {.arena = a};
    struct sql_error error;
    if (!is_word(b))
        return false;
    write_str(&w, "SELECT ");
    write_bytes(&w, b);
    write_str(&w, " FROM t");
    struct rule_sql *sql = sql_read(writer_bytes(&w), &error);
    bool is = sql && sql->items->expr && sql->items->expr->kind == EXPR_PATH && !sql->items->as_span.to;
    sql_free(sql);
    return is;
}

static void quoted(struct text *t, struct bytes b)
{
    put(t, "'");
    for (uint32_t i = 0; i < b.n; i++) {
        write_bytes(&t->w, bytes_of(b.p + i, 1));
        if (b.p[i] == '\'')
            put(t, "'");
    }
    put(t, "'");
}

/* Writes the first step of a path. It needs double quotes, since single quotes would make it a string. */
static void name(struct text *t, struct bytes b)
{
    bool is_plain = is_name(t->w.arena, b);
    t->is_invalid = t->is_invalid || !b.n || memchr(b.p, '"', b.n);
    put(t, is_plain ? "" : "\"");
    write_bytes(&t->w, b);
    put(t, is_plain ? "" : "\"");
}

static void step(struct text *t, const struct value *s, bool is_first)
{
    char buf[64];
    const struct value *v = s->kind == VALUE_OBJECT && s->n == 1 ? &s->fields[0].value : NULL;
    if (s->kind == VALUE_TEXT && is_first) {
        name(t, value_bytes(s));
    } else if (s->kind == VALUE_TEXT) {
        put(t, ".");
        if (is_word(value_bytes(s)))
            write_bytes(&t->w, value_bytes(s));
        else
            quoted(t, value_bytes(s));
    } else if (s->kind == VALUE_INT && !is_first) {
        snprintf(buf, sizeof buf, "[%lld]", (long long)s->i);
        put(t, buf);
    } else if (v && v->kind == VALUE_BOOL && !is_first) {
        put(t, "[-0]");
    } else if (v && v->kind == VALUE_TEXT && !is_first) {
        put(t, "[");
        write_bytes(&t->w, value_bytes(v));
        put(t, "]");
    } else if (v && v->kind == VALUE_LIST && v->n == 2 && v->list[0].kind == VALUE_INT &&
               v->list[1].kind == VALUE_INT && !is_first) {
        snprintf(buf, sizeof buf, "[%lld..%lld]", (long long)v->list[0].i, (long long)v->list[1].i);
        put(t, buf);
    } else {
        t->is_invalid = true;
    }
}

static void path(struct text *t, const struct value *steps)
{
    t->is_invalid = t->is_invalid || !steps->n;
    for (uint32_t i = 0; i < steps->n; i++)
        step(t, &steps->list[i], i == 0);
}

/* ---- expressions ---------------------------------------------------------------------------------- */

/* Operator precedence. An operand of a lower level than its context needs parentheses. */
enum level { LOOSE, OR, AND, NOT, COMPARE, SUM, PRODUCT, SIGN, TIGHT };
static const struct {
    enum level level;
    const char *between;
} forms[] = {
    [EXPR_OR] = {OR, " OR "},         [EXPR_AND] = {AND, " AND "},      [EXPR_NOT] = {NOT, ""},
    [EXPR_IN] = {COMPARE, " IN "},    [EXPR_MATCH] = {COMPARE, " =~ "}, [EXPR_COMPARE] = {COMPARE, ""},
    [EXPR_ADD] = {SUM, " + "},        [EXPR_SUBTRACT] = {SUM, " - "},   [EXPR_MULTIPLY] = {PRODUCT, " * "},
    [EXPR_DIVIDE] = {PRODUCT, " / "}, [EXPR_DIV] = {PRODUCT, " div "},  [EXPR_MOD] = {PRODUCT, " mod "},
    [EXPR_NEGATE] = {SIGN, ""}};

static void expr(struct text *t, const struct value *e, enum level least);

static void list(struct text *t, const struct value *args, uint32_t from, const char *open, const char *close)
{
    put(t, open);
    for (uint32_t i = from; i < args->n; i++) {
        put(t, i > from ? ", " : "");
        expr(t, &args->list[i], LOOSE);
    }
    put(t, close);
}

static void value(struct text *t, const struct value *e)
{
    char buf[64];
    const struct value *v = e->kind == VALUE_OBJECT ? value_field(e, bytes_str("value")) : NULL;
    if (v && v->kind == VALUE_TEXT) {
        quoted(t, value_bytes(v));
    } else if (v && v->kind == VALUE_LIST && v->n && v->list[0].kind == VALUE_INT) { /* [1..5] */
        snprintf(buf, sizeof buf, "[%lld..%lld]", (long long)v->list[0].i,
                 (long long)v->list[0].i + v->n - 1);
        put(t, buf);
    } else if (v && v->kind == VALUE_FLOAT && v->f > DBL_MAX) { /* JSON would have null */
        put(t, "1e999");
    } else if (v && (v->kind == VALUE_BOOL || (value_is_number(v) && value_number(v) >= 0))) {
        write_json(&t->w, v);
    } else {
        t->is_invalid = true;
    }
}

static void cases(struct text *t, const struct value *args, bool has_value)
{
    uint32_t at = has_value;
    put(t, "CASE");
    if (has_value && args->n) {
        put(t, " ");
        expr(t, &args->list[0], LOOSE);
    }
    for (; at + 1 < args->n; at += 2) {
        put(t, " WHEN ");
        expr(t, &args->list[at], LOOSE);
        put(t, " THEN ");
        expr(t, &args->list[at + 1], LOOSE);
    }
    t->is_invalid = t->is_invalid || args->n < 2u + has_value;
    if (at < args->n) {
        put(t, " ELSE ");
        expr(t, &args->list[at], LOOSE);
    }
    put(t, " END");
}

static void binary(struct text *t, const struct value *e, enum expr_kind kind, const struct value *args)
{
    enum level level = forms[kind].level;
    const char *between = forms[kind].between;
    if (kind == EXPR_COMPARE) {
        int op = index_of(part(t, e, "op", VALUE_TEXT), tree_ops);
        t->is_invalid = t->is_invalid || op < 0;
        between = op < 0 ? "" : tree_ops[op];
    }
    t->is_invalid = t->is_invalid || args->n < 2;
    for (uint32_t i = 0; i < args->n; i++) {
        put(t, i && kind == EXPR_COMPARE ? " " : "");
        put(t, i ? between : "");
        put(t, i && kind == EXPR_COMPARE ? " " : "");
        /* Operators are left-associative, except comparisons, which do not chain. */
        expr(t, &args->list[i], i || level == COMPARE ? level + 1 : level);
    }
}

static void unary(struct text *t, enum expr_kind kind, const struct value *args)
{
    t->is_invalid = t->is_invalid || args->n != 1;
    if (t->is_invalid)
        return;
    put(t, kind == EXPR_NOT ? "NOT " : "-");
    expr(t, &args->list[0], kind == EXPR_NOT ? NOT : TIGHT); /* "--" begins a comment */
}

static void in_list(struct text *t, const struct value *args)
{
    t->is_invalid = t->is_invalid || args->n < 2;
    if (t->is_invalid)
        return;
    expr(t, &args->list[0], COMPARE + 1);
    list(t, args, 1, " IN (", ")");
}

static void expr(struct text *t, const struct value *e, enum level least)
{
    int kind = index_of(part(t, e, "kind", VALUE_TEXT), tree_kinds);
    t->is_invalid = t->is_invalid || kind < 0;
    if (t->is_invalid)
        return;
    enum level level = (size_t)kind < array_len(forms) && forms[kind].level ? forms[kind].level : TIGHT;
    const struct value *args =
        kind == EXPR_VALUE || kind == EXPR_PATH ? NULL : part(t, e, "args", VALUE_LIST);
    put(t, level < least ? "(" : "");
    if (kind == EXPR_VALUE) {
        value(t, e);
    } else if (kind == EXPR_PATH) {
        path(t, part(t, e, "path", VALUE_LIST));
    } else if (kind == EXPR_LIST) {
        list(t, args, 0, "[", "]");
    } else if (kind == EXPR_RANGE) {
        put(t, "[");
        write_value(&t->w, part(t, e, "first", VALUE_INT));
        put(t, "..");
        write_value(&t->w, part(t, e, "last", VALUE_INT));
        put(t, "]");
    } else if (kind == EXPR_CALL) {
        struct bytes function = value_bytes(part(t, e, "name", VALUE_TEXT));
        t->is_invalid = t->is_invalid || !is_word(function);
        write_bytes(&t->w, function);
        list(t, args, 0, "(", ")");
    } else if (kind == EXPR_CASE || kind == EXPR_CASE_OF) {
        cases(t, args, kind == EXPR_CASE_OF);
    } else if (kind == EXPR_IN) {
        in_list(t, args);
    } else if (kind == EXPR_NOT || kind == EXPR_NEGATE) {
        unary(t, (enum expr_kind)kind, args);
    } else {
        binary(t, e, (enum expr_kind)kind, args);
    }
    put(t, level < least ? ")" : "");
}

/* ---- statements ----------------------------------------------------------------------------------- */

static void items(struct text *t, const struct value *all)
{
    t->is_invalid = t->is_invalid || !all->n;
    for (uint32_t i = 0; i < all->n && !t->is_invalid; i++) {
        const struct value *item = &all->list[i];
        const struct value *e = item->kind == VALUE_OBJECT ? value_field(item, bytes_str("expr")) : NULL,
                           *as = item->kind == VALUE_OBJECT ? value_field(item, bytes_str("as")) : NULL;
        put(t, i ? ", " : "");
        if (e)
            expr(t, e, LOOSE);
        else
            put(t, "*");
        if (as) {
            put(t, " AS ");
            path(t, part(t, item, "as", VALUE_LIST));
        }
    }
}

static void sources(struct text *t, const struct value *all)
{
    t->is_invalid = t->is_invalid || !all->n;
    for (uint32_t i = 0; i < all->n && !t->is_invalid; i++) {
        struct bytes source = value_bytes(part(t, &all->list[i], "name", VALUE_TEXT));
        bool has_quote = source.n && memchr(source.p, '"', source.n);
        put(t, i ? ", " : "");
        if (has_quote || !source.n) {
            quoted(t, source);
            continue;
        }
        put(t, "\"");
        write_bytes(&t->w, source);
        put(t, "\"");
    }
}

static void condition(struct text *t, const struct value *tree, const char *field, const char *word)
{
    const struct value *e = value_field(tree, bytes_str(field));
    if (!e)
        return;
    put(t, word);
    expr(t, e, LOOSE);
}

bool tree_write(struct arena *a, const struct value *tree, struct bytes *sql)
{
    static const char *const kinds[] = {"select", "foreach", NULL};
    struct text t = {.w.arena = a};
    int kind = index_of(part(&t, tree, "kind", VALUE_TEXT), kinds);
    if (kind < 0)
        return false;
    put(&t, kind ? "FOREACH " : "SELECT ");
    items(&t, part(&t, tree, "items", VALUE_LIST));
    if (kind && value_field(tree, bytes_str("do"))) {
        put(&t, "\nDO ");
        items(&t, part(&t, tree, "do", VALUE_LIST));
    }
    if (kind)
        condition(&t, tree, "incase", "\nINCASE ");
    put(&t, "\nFROM ");
    sources(&t, part(&t, tree, "sources", VALUE_LIST));
    condition(&t, tree, "where", "\nWHERE ");
    *sql = writer_bytes(&t.w);
    return !t.is_invalid;
}
