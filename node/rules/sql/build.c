/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/sql/aliases.h"
#include "node/rules/sql/eval.h"
#include "node/rules/sql/functions.h"
#include "node/rules/sql/host.h"
#include "node/rules/sql/parse.h"
#include "proto/topic/topic.h"

#include <stdio.h>
#include <stdlib.h>

/* Builds the syntax tree for the grammar's actions, and makes the checks that need no event. */

/* Further lists [from..to] of a statement are built at each evaluation, within its budget. */
enum { RUN_NUMBERS_STORED_MAX = 100000 };

static void *zalloc(struct parse *p, size_t n)
{
    return memset(arena_alloc(&p->sql->arena, n), 0, n);
}

/* ---- expressions ---------------------------------------------------------------------------------- */

struct expr *args_join(struct expr *a, struct expr *b)
{
    if (!a || !b)
        return a ? a : b;
    a->last->next = b;
    a->last = b->last;
    return a;
}

/* a AND b AND c is one node with three arguments: long chains nest no deeper than short ones. */
static bool is_chain(enum expr_kind kind, const struct expr *args)
{
    return args && args->kind == kind && args->next &&
           (kind == EXPR_AND || kind == EXPR_OR || kind == EXPR_ADD);
}

struct expr *expr_new(struct parse *p, enum expr_kind kind, struct span span, struct expr *args)
{
    struct expr *e = args;
    if (is_chain(kind, args)) { /* the left operand takes the right one as a further argument */
        args = e->next;
        e->next = NULL;
    } else {
        e = zalloc(p, sizeof *e);
        *e = (struct expr){.kind = kind, .depth = 1};
        p->sql->nodes_n++;
    }
    e->last = e;
    e->span = span;
    for (struct expr *arg = args; arg; arg = arg->next) {
        e->args_n++;
        e->depth = arg->depth >= e->depth ? arg->depth + 1 : e->depth;
    }
    e->args = args_join(e->args, args);
    if (e->depth > SQL_DEPTH_MAX)
        parse_fail(p, span, "nested deeper than %d levels", SQL_DEPTH_MAX);
    return e;
}

struct expr *expr_value(struct parse *p, struct span span, struct value v)
{
    struct expr *e = expr_new(p, EXPR_VALUE, span, NULL);
    e->value = v;
    return e;
}

struct expr *expr_compare(struct parse *p, struct span span, enum value_op op, struct expr *a, struct expr *b)
{
    struct expr *e = expr_new(p, EXPR_COMPARE, span, args_join(a, b));
    e->op = op;
    return e;
}

struct expr *expr_range(struct parse *p, struct span span, int64_t from, int64_t to)
{
    if (from > to || (uint64_t)to - (uint64_t)from >= RULE_ELEMENTS_MAX) {
        parse_fail(p, span, "a run has 1 to %d numbers, the smaller one first", RULE_ELEMENTS_MAX);
        return NULL;
    }
    const uint32_t n = (uint32_t)(to - from) + 1;
    if (p->run_numbers + n > RUN_NUMBERS_STORED_MAX) {
        struct expr *e = expr_new(p, EXPR_RANGE, span, NULL);
        e->steps = step_new(p, STEP_RANGE, (struct bytes){0}, from, to);
        return e;
    }
    p->run_numbers += n;
    return expr_value(p, span, list_of_range(&p->sql->arena, from, to));
}

/* A program that a message could supply would let devices run code, and would be compiled each time. */
static bool jq_call_add(struct parse *p, const struct expr *program)
{
    struct sql_jq **end = &p->sql->jq_calls;
    uint32_t n = 0;
    for (; *end; end = &(*end)->next)
        n++;
    if (program->kind != EXPR_VALUE || program->value.kind != VALUE_TEXT)
        parse_fail(p, program->span, "jq() takes its program as a text in single quotes");
    else if (n == SQL_JQ_CALLS_MAX)
        parse_fail(p, program->span, "a statement calls jq() at most %d times", SQL_JQ_CALLS_MAX);
    *end = zalloc(p, sizeof **end);
    (*end)->program = program;
    return !p->has_error;
}

struct expr *expr_call(struct parse *p, struct span span, struct bytes name, struct expr *args)
{
    struct expr *e = expr_new(p, EXPR_CALL, span, args);
    const struct rule_function *f = function_find(name, &e->group);
    uint32_t least, most;
    if (!f) {
        const struct rule_function *similar = function_suggest(name);
        parse_fail(p, span, "there is no function %.*s()%s%s%s", (int)(name.n < 64 ? name.n : 64),
                   (const char *)name.p, similar ? "; did you mean " : "", similar ? similar->name : "",
                   similar ? "()?" : "");
        return NULL;
    }
    function_arity(f, &least, &most);
    if (e->args_n < least || e->args_n > most) {
        parse_fail(p, span, "%s() takes %u%s%.0u %s, not %u", f->name, least,
                   most == least        ? ""
                   : most == UINT32_MAX ? " or more"
                                        : " to ",
                   most == least || most == UINT32_MAX ? 0 : most, most == 1 ? "argument" : "arguments",
                   e->args_n);
        return NULL;
    }
    e->function = f;
    return f != functions_jq || jq_call_add(p, args) ? e : NULL;
}

/* ---- paths, items, sources ------------------------------------------------------------------------ */

struct step *step_new(struct parse *p, enum step_kind kind, struct bytes key, int64_t from, int64_t to)
{
    struct step *s = zalloc(p, sizeof *s);
    *s = (struct step){.kind = kind, .key = key, .from = from, .to = to};
    p->sql->nodes_n++;
    return s;
}

struct step *step_named(struct parse *p, const struct step *path)
{
    struct writer w = {.arena = &p->sql->arena};
    write_bytes(&w, path->key);
    for (const struct step *s = path->next; s; s = s->next) {
        write_str(&w, ".");
        write_bytes(&w, s->key);
    }
    struct step *step = step_new(p, STEP_NAMED, writer_bytes(&w), 0, 0);
    step->index = path->next ? path : NULL;
    return step;
}

struct step *steps_prepend(struct step *first, struct step *rest)
{
    first->next = rest;
    return first;
}

struct step *steps_reverse(struct step *steps)
{
    struct step *reversed = NULL;
    for (struct step *next; steps; steps = next) {
        next = steps->next;
        reversed = steps_prepend(steps, reversed);
    }
    return reversed;
}

struct item *item_new(struct parse *p, struct span span, struct expr *e, struct step *as)
{
    struct item *i = zalloc(p, sizeof *i);
    *i = (struct item){.last = i, .span = span, .expr = e, .as = as, .is_named = as != NULL};
    p->sql->nodes_n++;
    return i;
}

struct item *items_join(struct item *a, struct item *b)
{
    a->last->next = b;
    a->last = b;
    return a;
}

struct sql_source *sql_source_new(struct parse *p, struct span span, struct bytes name)
{
    struct sql_source *s = zalloc(p, sizeof *s);
    struct topic_filter f;
    enum topic_verdict v = topic_filter_parse(name, 0, &f);
    if (v != TOPIC_OK || f.group.n) {
        parse_fail(p, span, "not a topic filter: %s",
                   v ? topic_verdict_text(v) : "rules share no subscription");
        return NULL;
    }
    s->last = s;
    s->name = name;
    s->span = span;
    return s;
}

struct sql_source *sql_sources_join(struct sql_source *a, struct sql_source *b)
{
    a->last->next = b;
    a->last = b;
    return a;
}

/* ---- the statement --------------------------------------------------------------------------------- */

static bool is_name(const struct step *steps)
{
    for (; steps; steps = steps->next)
        if (steps->kind != STEP_KEY && steps->kind != STEP_INDEX)
            return false;
    return true;
}

/* An item without AS is named by its path. Any other expression becomes column_N, by its position. */
static void items_name(struct parse *p, struct item *items)
{
    char name[24];
    uint32_t n = 0;
    for (struct item *i = items; i; i = i->next) {
        n++;
        if (i->as || !i->expr)
            continue;
        if (i->expr->kind == EXPR_PATH && is_name(i->expr->steps)) {
            i->as = i->expr->steps;
            continue;
        }
        int size = snprintf(name, sizeof name, "column_%u", n);
        uint8_t *copy = zalloc(p, sizeof name);
        memcpy(copy, name, sizeof name);
        i->as = step_new(p, STEP_KEY, bytes_of(copy, (size_t)size), 0, 0);
    }
}

bool sql_finish(struct parse *p)
{
    struct rule_sql *sql = p->sql;
    struct item *last = sql->items->last;
    if (p->has_error) /* the tree may be too deep to walk */
        return false;
    if (sql->is_foreach && !last->expr) {
        parse_fail(p, last->span, "FOREACH needs a list: name one, not *");
        return false;
    }
    if (sql->is_foreach && !last->as) {
        last->as = step_new(p, STEP_KEY, bytes_str("item"), 0, 0);
        last->is_named = true;
    }
    items_name(p, sql->items);
    items_name(p, sql->results);
    aliases_analyze(sql);
    return true;
}
