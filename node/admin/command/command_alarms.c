/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/health/alarm_help.h"
#include "node/admin/command/api_request.h"
#include "node/admin/health/health.h"

/* The milliseconds are for scripts, the dates, named as in the API, for people. */
static void put(struct call *c, const json_t *row)
{
    const uint64_t since_ms = api_answer_time(row, "activate_at"),
                   until_ms = api_answer_time(row, "deactivate_at");
    char date[TEXT_TIME_N];
    text_printf(&c->out, "Alarm(%s, message=", json_str(row, "name"));
    text_shown(&c->out, json_bytes(row, "message"));
    text_printf(&c->out, ", since=%llu", (unsigned long long)since_ms);
    if (strcmp(json_str(row, "severity"), "notice") == 0)
        text_add(&c->out, ", severity=notice");
    if (until_ms)
        text_printf(&c->out, ", until=%llu", (unsigned long long)until_ms);
    text_printf(&c->out, ", activate_at=%s", text_time(date, since_ms));
    if (until_ms)
        text_printf(&c->out, ", deactivate_at=%s", text_time(date, until_ms));
    text_add(&c->out, ")\n");
}

static void list(struct call *c)
{
    API_REQUEST(c, API_GET, "/alarms", .is_local = true, .row_put = put);
}

static void history(struct call *c)
{
    API_REQUEST(c, API_GET, "/alarms", .query = json_pack("{sb}", "activated", false), .is_local = true,
                .row_put = put);
}

static void problem_put(void *call, const char *name, const char *message)
{
    struct call *c = call;
    text_shown(&c->out, bytes_str(node_conf(c->env->conf.node)->name));
    text_add(&c->out, ": ");
    text_shown(&c->out, bytes_str(name));
    text_add(&c->out, ": ");
    text_shown(&c->out, bytes_str(message));
    text_add(&c->out, "\n");
    if (alarm_advice(name))
        text_printf(&c->out, "    What to do: %s\n", alarm_advice(name));
    c->status = 1;
}

static void health(struct call *c)
{
    health_each_problem(c->env, problem_put, c);
    if (!c->status) {
        text_shown(&c->out, bytes_str(node_conf(c->env->conf.node)->name));
        text_add(&c->out, ": healthy\n");
    }
}

const struct command commands_alarms[] = {
    {"alarms", NULL, "", "List the active alarms of this node", 0, 0, COMMAND_LOOKS, list},
    {"alarms", "list", "", "Same as alarms", 0, 0, COMMAND_LOOKS, list},
    {"alarms", "history", "", "List past alarms, the latest first", 0, 0, COMMAND_LOOKS, history},
    {"health", NULL, "", "Say what is wrong on each node and what to do; status 0 only if all are healthy", 0,
     0, COMMAND_LISTS | COMMAND_NEEDS_ALL, health},
    {0},
};
