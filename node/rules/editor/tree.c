/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/editor/tree.h"

#include "node/rules/editor/response.h"
#include "node/rules/sql/functions.h"

const char *const tree_kinds[] = {"value",    "path",   "list", "call",  "case",    "case_of", "and",
                                  "or",       "not",    "in",   "match", "compare", "add",     "subtract",
                                  "multiply", "divide", "div",  "mod",   "negate",  "range",   NULL};
const char *const tree_ops[] = {"=", "<>", "<", "<=", ">", ">=", NULL};

static struct value word(const char *text)
{
    return value_text(bytes_str(text));
}

static struct value step_json(struct arena *a, const struct step *s)
{
    struct names o = {0};
    struct value *ends;
    switch (s->kind) {
    case STEP_KEY:
        return value_text(s->key);
    case STEP_INDEX:
        return value_int(s->from);
    case STEP_NAMED:
        response_put(a, &o, "named", value_text(s->key));
        break;
    case STEP_RANGE:
        ends = arena_alloc(a, sizeof *ends * 2);
        ends[0] = value_int(s->from);
        ends[1] = value_int(s->to);
        response_put(a, &o, "range", value_list(ends, 2));
        break;
    case STEP_APPEND:
        response_put(a, &o, "append", value_bool(true));
        break;
    }
    return response_object(&o);
}

static struct value steps_json(struct arena *a, const struct step *steps)
{
    struct response_list all = {0};
    for (const struct step *s = steps; s; s = s->next)
        response_push(a, &all, step_json(a, s));
    return response_list(&all);
}

static struct value expr_json(struct arena *a, const struct expr *e)
{
    struct names o = {0};
    struct response_list args = {0};
    response_put(a, &o, "kind", word(tree_kinds[e->kind]));
    response_span(a, &o, e->span);
    if (e->kind == EXPR_VALUE)
        response_put(a, &o, "value", e->value);
    if (e->kind == EXPR_PATH)
        response_put(a, &o, "path", steps_json(a, e->steps));
    if (e->kind == EXPR_RANGE) {
        response_put(a, &o, "first", value_int(e->steps->from));
        response_put(a, &o, "last", value_int(e->steps->to));
    }
    if (e->kind == EXPR_CALL)
        response_put(a, &o, "name", word(e->function->name));
    if (e->kind == EXPR_COMPARE)
        response_put(a, &o, "op", word(tree_ops[e->op]));
    for (const struct expr *arg = e->args; arg; arg = arg->next)
        response_push(a, &args, expr_json(a, arg));
    if (e->kind != EXPR_VALUE && e->kind != EXPR_PATH)
        response_put(a, &o, "args", response_list(&args));
    return response_object(&o);
}

static struct value items_json(struct arena *a, const struct item *items)
{
    struct response_list all = {0};
    for (const struct item *i = items; i; i = i->next) {
        struct names o = {0};
        response_span(a, &o, i->span);
        if (i->expr)
            response_put(a, &o, "expr", expr_json(a, i->expr));
        if (i->as_span.to)
            response_put(a, &o, "as", steps_json(a, i->as));
        response_push(a, &all, response_object(&o));
    }
    return response_list(&all);
}

static struct value sources_json(struct arena *a, const struct sql_source *sources)
{
    struct response_list all = {0};
    for (const struct sql_source *s = sources; s; s = s->next) {
        struct names o = {0};
        response_span(a, &o, s->span);
        response_put(a, &o, "name", value_text(s->name));
        response_push(a, &all, response_object(&o));
    }
    return response_list(&all);
}

struct value tree_of(struct arena *a, const struct rule_sql *sql)
{
    struct names o = {0};
    response_put(a, &o, "kind", word(sql->is_foreach ? "foreach" : "select"));
    response_put(a, &o, "items", items_json(a, sql->items));
    if (sql->results)
        response_put(a, &o, "do", items_json(a, sql->results));
    if (sql->incase)
        response_put(a, &o, "incase", expr_json(a, sql->incase));
    response_put(a, &o, "sources", sources_json(a, sql->sources));
    if (sql->where)
        response_put(a, &o, "where", expr_json(a, sql->where));
    return response_object(&o);
}
