/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/sql/budget.h"

enum {
    WORK_VALUE = 20,
    WORK_FIELD = 100, /* objects are sorted to be compared */
    WORK_FLOAT = 400, /* finding the shortest digits */
    WORK_WRITTEN_BYTE = 8,
};

void eval_budget_begin(struct eval *e)
{
    const struct value payload = e->event->payload ? *e->event->payload : eval_field(e, bytes_str("payload"));
    const uint64_t bytes = payload.kind == VALUE_TEXT ? payload.n : 0;
    e->work_granted = arena_work(e->arena) + bytes * RULE_WORK_PER_PAYLOAD_BYTE;
}

bool eval_budget_fail(struct eval *e)
{
    return eval_fail(e, "the rule needs too much work for this message");
}

struct walk {
    uint64_t work;  /* the work for the values, without their bytes */
    uint64_t bytes; /* the bytes of strings and keys */
    uint64_t work_max;
};

/* Returns false as soon as the value is too deep or takes more than work_max. */
static bool walk(struct walk *w, const struct value *v, uint32_t depth)
{
    w->work += v->kind == VALUE_FLOAT || v->kind == VALUE_BIGINT ? WORK_FLOAT : WORK_VALUE;
    if (v->kind == VALUE_TEXT)
        w->bytes += v->n;
    if (v->kind != VALUE_LIST && v->kind != VALUE_OBJECT)
        return true;
    if (depth == RULE_VALUE_DEPTH_MAX || w->work > w->work_max)
        return false;
    for (uint32_t i = 0; i < v->n; i++) {
        if (v->kind == VALUE_OBJECT) {
            w->work += WORK_FIELD;
            w->bytes += v->fields[i].name.n;
        }
        if (!walk(w, v->kind == VALUE_LIST ? &v->list[i] : &v->fields[i].value, depth + 1))
            return false;
    }
    return true;
}

bool eval_spend_on(struct eval *e, const struct value *v, uint32_t per_byte)
{
    const int64_t left = eval_work_left(e);
    struct walk w = {.work_max = left > 0 ? (uint64_t)left : 0};
    const bool is_complete = walk(&w, v, 0);
    if (!eval_spend(e, w.work + w.bytes * per_byte))
        return false;
    if (!is_complete)
        return eval_fail(e, "a value is nested deeper than %d levels", RULE_VALUE_DEPTH_MAX);
    return w.bytes * WORK_WRITTEN_BYTE <= w.work_max || eval_budget_fail(e);
}
