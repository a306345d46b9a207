/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/sql/plan.h"

/* Compiles syntax trees and templates into plans. A construct is compiled only if the plan is certain to
 * give the evaluator's result. */

enum { ITEMS_MAX = 64 }; /* each item is compared with all earlier ones */

/* ---- slots ----------------------------------------------------------------------------------------- */

static bool slot_add(struct plan *p, enum plan_from from, const struct step *steps, uint8_t *slot)
{
    uint32_t i = 0;
    while (i < p->slots_n && !(p->slots[i].from == from && path_is_same(p->slots[i].steps, steps)))
        i++;
    if (i == PLAN_SLOTS_MAX)
        return false;
    if (i == p->slots_n)
        p->slots[p->slots_n++] = (struct plan_slot){from, steps};
    *slot = (uint8_t)i;
    return true;
}

static bool is_keys(const struct step *s)
{
    while (s && s->kind == STEP_KEY)
        s = s->next;
    return !s;
}

/* Finds or adds the slot for a path into the message, ignoring aliases. */
static bool field_slot(struct plan *p, const struct step *path, uint8_t *slot)
{
    static const struct {
        const char *name;
        enum plan_from from;
    } fields[] = {
        {"topic", PLAN_TOPIC},       {"payload", PLAN_PAYLOAD}, {"clientid", PLAN_CLIENT_ID},
        {"username", PLAN_USERNAME}, {"qos", PLAN_QOS},         {"timestamp", PLAN_TIMESTAMP},
    };
    if (!is_keys(path))
        return false;
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        if (!bytes_eq(path->key, bytes_str(fields[i].name)))
            continue;
        if (fields[i].from == PLAN_PAYLOAD && path->next)
            return slot_add(p, PLAN_PAYLOAD_FIELD, path->next, slot);
        return !path->next && slot_add(p, fields[i].from, NULL, slot);
    }
    return false;
}

static struct step **steps_put(struct arena *a, struct step **last, const struct step *s)
{
    for (; s; s = s->next) {
        *last = arena_alloc(a, sizeof **last);
        **last = (struct step){.kind = s->kind, .key = s->key};
        last = &(*last)->next;
    }
    return last;
}

static struct step *steps_join_copy(struct arena *a, const struct step *first, const struct step *second)
{
    struct step *all = NULL;
    steps_put(a, steps_put(a, &all, first), second);
    return all;
}

/* Whether `path` starts with the keys of `begin`. If so, *rest gets the remaining steps. */
static bool path_begins(const struct step *path, const struct step *begin, const struct step **rest)
{
    for (; begin; begin = begin->next, path = path->next)
        if (!path || path->kind != STEP_KEY || begin->kind != STEP_KEY || !bytes_eq(path->key, begin->key))
            return false;
    *rest = path;
    return true;
}

/* Finds or adds the slot for a path, which may start with the name of a SELECT item or with a field of the
 * message. With only_named, as in WHERE, only aliases from AS shadow the fields. */
static bool path_slot(struct plan *p, struct arena *a, const struct rule_sql *sql, const struct step *path,
                      bool only_named, uint8_t *slot)
{
    const struct step *rest;
    for (const struct item *i = sql->items; i; i = i->next) {
        if (only_named && !i->is_named)
            continue;
        if (path_begins(path, i->as, &rest))
            return field_slot(p, rest ? steps_join_copy(a, i->expr->steps, rest) : i->expr->steps, slot);
        if (path_begins(i->as, path, &rest) || (only_named && bytes_eq(i->as->key, path->key)))
            return false; /* the path may name an object that several items build */
    }
    return field_slot(p, path, slot);
}

/* ---- statements ----------------------------------------------------------------------------------- */

/* Succeeds if every item is a plain field, no two names overlap, and no item uses an earlier alias. */
static bool items_compile(struct plan *p, const struct rule_sql *sql)
{
    const struct step *rest;
    uint8_t slot;
    uint32_t n = 0;
    for (const struct item *i = sql->items; i; i = i->next) {
        if (++n > ITEMS_MAX || !i->expr || i->expr->kind != EXPR_PATH || !is_keys(i->as) ||
            !field_slot(p, i->expr->steps, &slot))
            return false;
        for (const struct item *k = sql->items; k != i; k = k->next)
            if (path_begins(i->as, k->as, &rest) || path_begins(k->as, i->as, &rest) ||
                (k->is_named && bytes_eq(k->as->key, i->expr->steps->key)))
                return false;
        p->selected |= 1u << slot;
    }
    return true;
}

static bool constant_read(const struct expr *x, struct value *out)
{
    const bool is_negated = x->kind == EXPR_NEGATE;
    *out = is_negated ? x->args->value : x->value;
    if (is_negated && out->kind == VALUE_INT && out->i > INT64_MIN)
        *out = value_int(-out->i);
    else if (is_negated && out->kind == VALUE_FLOAT)
        *out = value_float(-out->f);
    else if (is_negated)
        return false;
    return (is_negated ? x->args : x)->kind == EXPR_VALUE && out->kind < VALUE_LIST;
}

static bool test_compile(struct plan *p, struct arena *a, const struct rule_sql *sql, const struct expr *x)
{
    struct plan_test *t = &p->tests[p->tests_n];
    if (x->kind != EXPR_COMPARE || p->tests_n == PLAN_TESTS_MAX)
        return false;
    const struct expr *left = x->args, *right = x->args->next;
    t->op = x->op;
    t->is_swapped = left->kind != EXPR_PATH;
    if (t->is_swapped) {
        left = right;
        right = x->args;
    }
    if (left->kind != EXPR_PATH || !constant_read(right, &t->constant) ||
        !path_slot(p, a, sql, left->steps, true, &t->slot))
        return false;
    p->tests_n++;
    return true;
}

/* Compiles the leading simple conditions of WHERE, and returns true if those are all. A prefix is still
 * useful: a false condition decides an AND whatever follows it. */
static bool where_compile(struct plan *p, struct arena *a, const struct rule_sql *sql)
{
    if (!sql->where)
        return true;
    if (sql->where->kind != EXPR_AND)
        return test_compile(p, a, sql, sql->where);
    for (const struct expr *x = sql->where->args; x; x = x->next)
        if (!test_compile(p, a, sql, x))
            return false;
    return true;
}

struct plan *plan_compile(struct arena *a, const struct rule_sql *sql)
{
    struct plan *p = memset(arena_alloc(a, sizeof *p), 0, sizeof *p);
    bool is_simple = !sql->is_foreach && items_compile(p, sql);
    if (!is_simple && sql->where_needs_items)
        return NULL;
    p->selects_first = sql->where_needs_items;
    p->is_complete = where_compile(p, a, sql) && is_simple;
    return p->is_complete || p->tests_n ? p : NULL;
}

/* ---- templates ------------------------------------------------------------------------------------ */

/* A template that is being compiled. */
struct parts {
    struct arena *arena;
    struct plan_part *v;
    uint32_t n;
    struct writer text; /* constant text that is not yet a part */
};

static bool text_end(struct parts *m)
{
    if (m->text.n && m->n < PLAN_PARTS_MAX)
        m->v[m->n++] = (struct plan_part){.text = writer_bytes(&m->text), .slot = PLAN_SLOTS_MAX};
    m->text = (struct writer){.arena = m->arena};
    return m->n < PLAN_PARTS_MAX;
}

static bool slot_put(struct parts *m, uint8_t slot, bool is_json)
{
    if (!text_end(m))
        return false;
    m->v[m->n++] = (struct plan_part){.slot = slot, .is_json = is_json};
    return true;
}

/* Adds the JSON of a result object whose leaves are slot numbers in place of values. */
static bool object_put(struct parts *m, const struct value *v)
{
    if (v->kind != VALUE_OBJECT)
        return slot_put(m, (uint8_t)v->i, true);
    for (uint32_t i = 0; i < v->n; i++) {
        const struct value name = value_text(v->fields[i].name);
        write_str(&m->text, i ? "," : "{");
        write_json(&m->text, &name);
        write_str(&m->text, ":");
        if (!object_put(m, &v->fields[i].value))
            return false;
    }
    write_str(&m->text, "}");
    return true;
}

static bool result_put(struct plan *p, struct parts *m, const struct rule_sql *sql)
{
    struct names result = {0};
    uint8_t slot;
    for (const struct item *i = sql->items; i; i = i->next) {
        if (!field_slot(p, i->expr->steps, &slot))
            return false;
        const struct value number = value_int(slot);
        names_put(m->arena, &result, i->as, &number);
    }
    const struct value all = value_object(result.v, result.n);
    return object_put(m, &all);
}

bool plan_text_compile(struct plan *p, struct arena *a, const struct rule_sql *sql, enum template_as as,
                       const struct template *t, struct plan_text *out)
{
    struct parts m = {.arena = a, .text = {.arena = a}};
    uint8_t slot;
    const bool is_json = as == TEMPLATE_PAYLOAD && t->is_json;
    m.v = arena_alloc(a, sizeof *m.v * PLAN_PARTS_MAX);
    for (uint32_t i = 0; i < t->n; i++) {
        const struct template_part *part = &t->parts[i];
        if (part->kind == PART_TEXT) {
            write_bytes(&m.text, part->text);
        } else if (is_json && part->is_members) {
            return false;
        } else if (part->kind == PART_DOLLAR) {
            write_str(&m.text, is_json && !part->is_quoted ? "\"$\"" : "$");
        } else if (part->kind == PART_RESULT) {
            if ((is_json && part->is_quoted) || !result_put(p, &m, sql))
                return false;
        } else {
            if (!path_slot(p, a, sql, part->steps, false, &slot) || !slot_put(&m, slot, false))
                return false;
            m.v[m.n - 1].in_json = is_json ? part : NULL;
        }
    }
    if (!text_end(&m))
        return false;
    *out = (struct plan_text){m.v, m.n};
    return true;
}

bool plan_slot_compile(struct plan *p, struct arena *a, const struct rule_sql *sql, const struct template *t,
                       uint8_t *slot)
{
    return t->n == 1 && t->parts[0].kind == PART_PATH && path_slot(p, a, sql, t->parts[0].steps, false, slot);
}
