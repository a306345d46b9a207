/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/sql/eval.h"

#include "node/rules/sql/budget.h"
#include "proto/topic/topic.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>

bool eval_fail(struct eval *e, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    vsnprintf(e->error, sizeof e->error, fmt, args);
    va_end(args);
    return false;
}

struct value eval_field(const struct eval *e, struct bytes name)
{
    const struct field *f = e->event->fields, *end = f + e->event->fields_n;
    while (f != end && !bytes_eq(f->name, name))
        f++;
    return f == end ? value_undefined() : f->value;
}

/* ---- numbers -------------------------------------------------------------------------------------- */

static bool too_large(struct eval *e)
{
    return eval_fail(e, "an integer has more than 38 digits: use float() to compute with fewer");
}

/* Adds, subtracts or multiplies two integers exactly. */
static bool integers_eval(struct eval *e, enum expr_kind kind, const struct value *a, const struct value *b,
                          struct value *out)
{
    wide_int x, y, result;
    if (!value_to_wide(a, &x) || !value_to_wide(b, &y))
        return too_large(e);
    if (kind == EXPR_MULTIPLY && a->kind == VALUE_INT && b->kind == VALUE_INT)
        result = x * y;
    else if (kind == EXPR_MULTIPLY ? fabs((double)x * (double)y) > 1e38
                                   : fabs((double)x) + fabs((double)y) > 1e38)
        return too_large(e);
    else
        result = kind == EXPR_ADD ? x + y : kind == EXPR_SUBTRACT ? x - y : x * y;
    *out = value_of_wide(e->arena, result);
    return true;
}

bool eval_int_divide(struct eval *e, enum expr_kind kind, const struct value *a, const struct value *b,
                     struct value *out)
{
    wide_int x, y;
    if (!value_is_integer(a) || !value_is_integer(b))
        return eval_fail(e, "div and mod take integers");
    if (!value_to_wide(a, &x) || !value_to_wide(b, &y))
        return too_large(e);
    if (y == 0)
        return eval_fail(e, "division by zero");
    *out = value_of_wide(e->arena, kind == EXPR_DIV ? x / y : x % y);
    return true;
}

static bool binary_eval(struct eval *e, enum expr_kind kind, const struct value *a, const struct value *b,
                        struct value *out)
{
    *out = value_undefined();
    if (!value_is_number(a) || !value_is_number(b))
        return eval_fail(e, "arithmetic with what is no number");
    if (kind == EXPR_DIV || kind == EXPR_MOD)
        return eval_int_divide(e, kind, a, b, out);
    if (kind != EXPR_DIVIDE && value_is_integer(a) && value_is_integer(b))
        return integers_eval(e, kind, a, b, out);
    const double x = value_number(a), y = value_number(b);
    if (kind == EXPR_DIVIDE && y == 0)
        return eval_fail(e, "division by zero");
    *out = value_float(kind == EXPR_ADD        ? x + y
                       : kind == EXPR_SUBTRACT ? x - y
                       : kind == EXPR_MULTIPLY ? x * y
                                               : x / y);
    return isfinite(out->f) || eval_fail(e, "the result is too large");
}

static bool text_append(struct eval *e, struct writer *w, const struct value *v)
{
    if (!eval_spend_on(e, v, 1))
        return false;
    write_value(w, v);
    return w->n <= RULE_BYTES_MAX || eval_fail(e, "the text is too long");
}

/* Joins *out, `second` and the operands from `rest` on into one string. */
static bool concatenate(struct eval *e, struct value second, const struct expr *rest, struct value *out)
{
    struct writer w = {.arena = e->arena};
    struct value v;
    if (!text_append(e, &w, out) || !text_append(e, &w, &second))
        return false;
    for (; rest; rest = rest->next)
        if (!eval_expr(e, rest, &v) || !text_append(e, &w, &v))
            return false;
    *out = value_text(writer_bytes(&w));
    return true;
}

static bool arithmetic(struct eval *e, const struct expr *x, struct value *out)
{
    struct value v;
    if (!eval_expr(e, x->args, out))
        return false;
    for (const struct expr *arg = x->args->next; arg; arg = arg->next) {
        struct value left = *out;
        if (!eval_expr(e, arg, &v))
            return false;
        if (x->kind == EXPR_ADD && (left.kind == VALUE_TEXT || v.kind == VALUE_TEXT))
            return concatenate(e, v, arg->next, out);
        if (!binary_eval(e, x->kind, &left, &v, out))
            return false;
    }
    return true;
}

/* ---- conditions ----------------------------------------------------------------------------------- */

bool eval_compare(struct eval *e, enum value_op op, const struct value *a, const struct value *b,
                  bool *is_true)
{
    if (!eval_spend_on_comparison(e, a, b))
        return false;
    *is_true = value_compare(op, a, b);
    return true;
}

bool eval_equals(struct eval *e, const struct value *a, const struct value *b, bool *is_true)
{
    if (a->kind == b->kind && !eval_spend_on_comparison(e, a, b))
        return false;
    *is_true = value_equals(a, b);
    return true;
}

bool eval_condition(struct eval *e, const struct expr *x, bool *is_true)
{
    struct value v;
    if (!eval_expr(e, x, &v))
        return false;
    *is_true = v.kind == VALUE_BOOL && v.b;
    return true;
}

/* Short-circuit evaluation: operands after the deciding one are not evaluated, and so cannot fail. */
static bool and_or_eval(struct eval *e, const struct expr *x, struct value *out)
{
    bool is_true = false;
    for (const struct expr *arg = x->args; arg; arg = arg->next) {
        if (!eval_condition(e, arg, &is_true))
            return false;
        if (is_true == (x->kind == EXPR_OR))
            break;
    }
    *out = value_bool(is_true);
    return true;
}

static bool not_eval(struct eval *e, const struct expr *x, struct value *out)
{
    struct value v;
    if (!eval_expr(e, x->args, &v))
        return false;
    *out = value_bool(v.kind == VALUE_BOOL && !v.b);
    return true;
}

static bool in_eval(struct eval *e, const struct expr *x, struct value *out)
{
    struct value v, other;
    *out = value_bool(false);
    if (!eval_expr(e, x->args, &v))
        return false;
    for (const struct expr *arg = x->args->next; arg && !out->b; arg = arg->next) {
        if (!eval_expr(e, arg, &other) || !eval_compare(e, OP_EQ, &v, &other, &out->b))
            return false;
    }
    return true;
}

/* An invalid topic filter matches nothing. */
static bool topic_matches(const struct value *topic, const struct value *filter)
{
    struct topic_filter f;
    return topic->kind == VALUE_TEXT && filter->kind == VALUE_TEXT &&
           topic_filter_parse(value_bytes(filter), 0, &f) == TOPIC_OK &&
           topic_match(f.filter, value_bytes(topic));
}

static bool compare_eval(struct eval *e, const struct expr *x, struct value *out)
{
    struct value a, b;
    if (!eval_expr(e, x->args, &a) || !eval_expr(e, x->args->next, &b))
        return false;
    *out = value_bool(x->kind == EXPR_MATCH && topic_matches(&a, &b));
    if (x->kind == EXPR_MATCH)
        return eval_spend(e, 4 * ((uint64_t)a.n + b.n));
    return eval_compare(e, x->op, &a, &b, &out->b);
}

/* ---- CASE, lists and calls ------------------------------------------------------------------------- */

static bool case_eval(struct eval *e, const struct expr *x, struct value *out)
{
    const struct expr *arg = x->args;
    struct value v = value_bool(true), when;
    if (x->kind == EXPR_CASE_OF) {
        if (!eval_expr(e, arg, &v))
            return false;
        arg = arg->next;
    }
    for (; arg && arg->next; arg = arg->next->next) {
        if (!eval_expr(e, arg, &when))
            return false;
        bool is_met = when.kind == VALUE_BOOL && when.b;
        if (x->kind == EXPR_CASE_OF && !eval_compare(e, OP_EQ, &v, &when, &is_met))
            return false;
        if (is_met)
            return eval_expr(e, arg->next, out);
    }
    *out = value_undefined();
    return !arg || eval_expr(e, arg, out);
}

static struct value *args_eval(struct eval *e, const struct expr *x)
{
    struct value *v = arena_alloc(e->arena, sizeof *v * x->args_n);
    uint32_t n = 0;
    for (const struct expr *arg = x->args; arg; arg = arg->next)
        if (!eval_expr(e, arg, &v[n++]))
            return NULL;
    return v;
}

static bool memory_check(struct eval *e)
{
    return e->arena->used <= 4 * (size_t)RULE_BYTES_MAX || eval_fail(e, "the rule needs too much memory");
}

struct value list_of_range(struct arena *a, int64_t from, int64_t to)
{
    const uint32_t n = (uint32_t)(to - from) + 1;
    struct value *v = arena_alloc(a, sizeof *v * n);
    for (uint32_t i = 0; i < n; i++)
        v[i] = value_int(from + i);
    return value_list(v, n);
}

static bool call_eval(struct eval *e, const struct expr *x, struct value *out)
{
    const struct value *args = args_eval(e, x);
    if (!args)
        return false;
    if (x->kind == EXPR_LIST) {
        *out = value_list(args, x->args_n);
        return true;
    }
    *out = value_undefined();
    if (!function_call(e, x, args, out))
        return false;
    return memory_check(e);
}

/* Evaluates a path or call of DO or INCASE for the first element that needs it, and keeps the value. */
static bool invariant_eval(struct eval *e, const struct expr *x, struct value *out)
{
    struct invariant *v = &e->invariants[x->invariant - 1];
    if (!v->is_known)
        v->is_known = x->kind == EXPR_PATH ? path_eval(e, x->steps, &v->value) : call_eval(e, x, &v->value);
    *out = v->value;
    return v->is_known;
}

bool eval_expr(struct eval *e, const struct expr *x, struct value *out)
{
    static const struct value zero = {.kind = VALUE_INT};
    struct value v;
    switch (x->kind) {
    case EXPR_VALUE:
        *out = x->value;
        return true;
    case EXPR_PATH:
        return x->invariant ? invariant_eval(e, x, out) : path_eval(e, x->steps, out);
    case EXPR_LIST:
    case EXPR_CALL:
        return x->invariant ? invariant_eval(e, x, out) : call_eval(e, x, out);
    case EXPR_RANGE:
        *out = list_of_range(e->arena, x->steps->from, x->steps->to);
        return memory_check(e);
    case EXPR_CASE:
    case EXPR_CASE_OF:
        return case_eval(e, x, out);
    case EXPR_AND:
    case EXPR_OR:
        return and_or_eval(e, x, out);
    case EXPR_NOT:
        return not_eval(e, x, out);
    case EXPR_IN:
        return in_eval(e, x, out);
    case EXPR_MATCH:
    case EXPR_COMPARE:
        return compare_eval(e, x, out);
    case EXPR_ADD:
    case EXPR_SUBTRACT:
    case EXPR_MULTIPLY:
    case EXPR_DIVIDE:
    case EXPR_DIV:
    case EXPR_MOD:
        return arithmetic(e, x, out);
    case EXPR_NEGATE:
        if (!eval_expr(e, x->args, &v))
            return false;
        if (v.kind == VALUE_FLOAT)
            *out = value_float(-v.f);
        return v.kind == VALUE_FLOAT || binary_eval(e, EXPR_SUBTRACT, &zero, &v, out);
    }
    return false;
}
