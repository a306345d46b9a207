/* SPDX-License-Identifier: Apache-2.0 */
#include "node/schema/change_plan.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { PLAN_SENTENCE_MAX = 2048 };

__attribute__((format(printf, 3, 0))) static void plan_note(struct change_plan *plan, bool refuses,
                                                            const char *fmt, va_list ap)
{
    char text[PLAN_SENTENCE_MAX];
    vsnprintf(text, sizeof text, fmt, ap);
    if (!refuses && !plan->warnings)
        plan->warnings = json_array();
    if (!refuses)
        json_array_append_new(plan->warnings, json_string(text));
    else if (!plan->refusal)
        plan->refusal = mem_text(text);
}

void plan_refuse(struct change_plan *plan, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    plan_note(plan, plan->way != CHANGE_RELOAD, fmt, ap);
    va_end(ap);
}

void plan_warn(struct change_plan *plan, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    plan_note(plan, false, fmt, ap);
    va_end(ap);
}

void change_plan_fini(struct change_plan *plan)
{
    free(plan->refusal);
    json_decref(plan->warnings);
    *plan = (struct change_plan){0};
}

void change_cost_add(json_t *counts, const char *kind, struct bytes name, uint64_t n)
{
    if (!n)
        return;
    if (!json_object_get(counts, kind))
        CHECK(json_object_set_new(counts, kind, json_object()) == 0);
    json_t *names = json_object_get(counts, kind);
    char *key = mem_dup(name.p, name.n);
    n += (uint64_t)json_integer_value(json_object_get(names, key));
    json_object_set_new(names, key, json_integer(n > INT64_MAX ? INT64_MAX : (json_int_t)n));
    free(key);
}
