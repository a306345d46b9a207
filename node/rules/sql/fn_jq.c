/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/sql/budget.h"
#include "node/rules/sql/host.h"
#include "node/rules/sql/json_read.h"

#include <stdio.h>

/* The SQL function jq(). The host runs the program, and the CPU time that it takes counts as work. */

enum { NS_MS = 1000000 };

static const char unavailable[] = "jq(): the process that runs jq cannot be started, or does not answer";

static bool jq(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    const struct rule_host *host = e->env->host;
    struct writer w = {.arena = e->arena};
    if (n > 2 && args[2].i <= 0)
        return eval_fail(e, "jq(): the timeout is at least 1 ms");
    if (args[1].kind != VALUE_TEXT)
        write_json(&w, &args[1]);
    if (!eval_spend(e, 0))
        return false;
    const int64_t left = eval_work_left(e) + 1;
    const bool has_timeout = n > 2 && args[2].i < left / NS_MS;
    struct jq_job job = {.program = value_bytes(&args[0]),
                         .input = args[1].kind == VALUE_TEXT ? value_bytes(&args[1]) : writer_bytes(&w),
                         .cpu_ns_max = (uint64_t)(has_timeout ? args[2].i * NS_MS : left)};
    if (!host)
        return eval_fail(e, "%s", unavailable);
    const enum jq_outcome outcome = host->jq_run(e->arena, &job);
    const bool is_in_budget = eval_spend(e, job.cpu_ns);
    if (!is_in_budget && outcome == JQ_TIMED_OUT) {
        e->error[0] = 0;
        return eval_fail(e, "the rule needs too much work for this message: jq %s does not finish",
                         host->jq_version());
    }
    if (!is_in_budget)
        return false;
    switch (outcome) {
    case JQ_DONE:
        return json_read(e->arena, job.output, out) || eval_fail(e, "jq(): a result is nested too deeply");
    case JQ_FAILED:
        return eval_fail(e, "jq(): %.*s", (int)job.output.n, (const char *)job.output.p);
    case JQ_TIMED_OUT:
        return eval_fail(e, "jq(): the program takes longer than its timeout (jq %s)", host->jq_version());
    case JQ_UNAVAILABLE:
        break;
    }
    return eval_fail(e, "%s", unavailable);
}

const struct rule_function functions_jq[] = {
    {"jq", "ta;i", jq,
     "the list of the results of a jq program: (program, JSON text or value, timeout in ms)"},
    {0},
};

bool sql_jq_validate(const struct rule_sql *sql, const struct rule_host *host, struct sql_error *error)
{
    struct arena arena = {0};
    bool is_valid = true;
    for (const struct sql_jq *call = host ? sql->jq_calls : NULL; call && is_valid; call = call->next) {
        struct jq_job job = {.program = value_bytes(&call->program->value)};
        is_valid = host->jq_run(&arena, &job) != JQ_FAILED;
        if (is_valid)
            continue;
        error->span = call->program->span;
        snprintf(error->text, sizeof error->text, "jq(): %.*s (jq %s)", (int)job.output.n,
                 (const char *)job.output.p, host->jq_version());
    }
    arena_fini(&arena);
    return is_valid;
}
