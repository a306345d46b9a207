/* SPDX-License-Identifier: Apache-2.0 */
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

static void problems_put(struct call *c, const json_t *report, const char *list)
{
    const json_t *rows = json_object_get(report, list);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        text_shown(&c->out, json_bytes(report, "node"));
        text_add(&c->out, ": ");
        text_shown(&c->out, json_bytes(row, "name"));
        text_add(&c->out, ": ");
        text_shown(&c->out, json_bytes(row, "message"));
        text_add(&c->out, "\n");
        if (json_str(row, "advice"))
            text_printf(&c->out, "    What to do: %s\n", json_str(row, "advice"));
    }
}

static void health(struct call *c)
{
    json_t *report = health_report(c->env);
    c->status = !json_bool(report, "healthy", false);
    problems_put(c, report, "problems");
    if (!c->status) {
        text_shown(&c->out, json_bytes(report, "node"));
        text_add(&c->out, ": healthy\n");
    }
    problems_put(c, report, "notices");
    json_decref(report);
}

const struct command commands_alarms[] = {
    {"alarms", NULL, "", "List the active alarms of this node", 0, 0, COMMAND_LOOKS, .run = list},
    {"alarms", "list", "", "Same as alarms", 0, 0, COMMAND_LOOKS, .run = list},
    {"alarms", "history", "", "List past alarms, the latest first", 0, 0, COMMAND_LOOKS, .run = history},
    {"health", NULL, "", "Say what is wrong on each node and what to do; status 0 only if all are healthy", 0,
     0, COMMAND_LISTS | COMMAND_NEEDS_ALL, .run = health, .local = COMMAND_LOCAL_HEALTH},
    {0},
};
