/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command/api_request.h"
#include "node/admin/tracing.h"
#include "proto/base/clock.h"

#include <string.h>

/* Traces of a client, a topic or an address into files. */

enum { DURATION_S = 30 * 60, DURATION_S_MAX = 7 * 24 * 3600 };

static bool option_take(json_t *body, const char *name, const char *value)
{
    uint64_t ms;
    if (strcmp(name, "--to") == 0)
        json_put(body, "name", json_of_str(value));
    else if (strcmp(name, "--payload") == 0)
        json_put(body, "payload_encode", json_of_str(value));
    else if (strcmp(name, "--duration") == 0 && duration_read(value, &ms) && ms / 1000 <= DURATION_S_MAX)
        json_put(body, "end_at", json_of_time(wall_ms() + ms / 1000 * 1000));
    else
        return false;
    return true;
}

static bool body_read(const struct call *c, json_t *body)
{
    enum trace_by by;
    if (!trace_by_find(c->args[0], &by))
        return false;
    const char *type = by == TRACE_CLIENT ? "clientid" : c->args[0];
    json_put(body, "type", json_of_str(type));
    json_put(body, type, api_request_word(c->args[1]));
    json_put(body, "end_at", json_of_time(wall_ms() + (uint64_t)DURATION_S * 1000));
    const bool is_all = strcmp(c->args[c->args_n - 1], "--all-nodes") == 0 && c->args_n % 2;
    for (uint32_t i = 2; i + 1 < c->args_n; i += 2)
        if (!option_take(body, c->args[i], c->args[i + 1]))
            return false;
    if (is_all)
        return json_str(body, "name") != NULL;
    if (!json_str(body, "name"))
        json_put(body, "name", json_sprintf("trace-%llu", (unsigned long long)wall_ms()));
    return c->args_n % 2 == 0 && !call_has(c, "--all-nodes");
}

static void started_put(struct call *c, const struct api_call *result)
{
    char path[4096];
    text_printf(&c->out, "%s\n",
                traces_path(c->env->conf.traces, json_str(result->answer, "name"), path, sizeof path));
}

static void start(struct call *c)
{
    static const char usage[] =
        "Usage: trace start client|topic|ip_address VALUE [--to NAME] [--duration 90s|5m|2h|7d] "
        "[--payload hidden|text|hex] [--all-nodes]\n--all-nodes needs --to.";
    static const char too_long[] = "Not started: a name has letters, digits, _ and -, at most 64; a value 1 "
                                   "to 1024 bytes; a topic is a filter.";
    static const struct api_wording wordings[] = {{"payload_encode: ", usage},
                                                  {"name: must", too_long},
                                                  {"clientid: ", too_long},
                                                  {"topic: ", too_long},
                                                  {"ip_address: ", too_long},
                                                  {"name: ", "Not started: {}."},
                                                  {0}};
    json_t *body = json_object();
    if (body_read(c, body))
        API_REQUEST(c, API_POST, "/trace", .body = json_incref(body), .put = started_put,
                    .wordings = wordings);
    else
        call_fail(c, usage);
    json_decref(body);
}

static void trace_put(struct call *c, const json_t *row)
{
    const char *type = json_str(row, "type"), *name = json_str(row, "name");
    char from[TEXT_TIME_N], to[TEXT_TIME_N], path[4096];
    text_printf(&c->out, "Trace(%s=", strcmp(type, "clientid") == 0 ? "client" : type);
    text_escaped(&c->out, json_bytes(row, type), ",()");
    text_printf(&c->out, ", name=%s, status=%s, start_at=%s, end_at=%s, bytes=%lld, missing=%lld", name,
                json_str(row, "status"), text_time(from, api_answer_time(row, "start_at")),
                text_time(to, api_answer_time(row, "end_at")),
                (long long)json_int(json_object_get(row, "log_size"), node_conf(c->env->conf.node)->name, 0),
                (long long)json_int(row, "dropped_lines", 0));
    if (json_str(row, "end_reason"))
        text_printf(&c->out, ", ended=\"%s\"", json_str(row, "end_reason"));
    text_printf(&c->out, ", destination=\"%s\")\n",
                traces_path(c->env->conf.traces, name, path, sizeof path));
}

static void list(struct call *c)
{
    API_REQUEST(c, API_GET, "/trace", .is_local = true, .row_put = trace_put);
}

static void end(struct call *c, enum api_method method, const char *path)
{
    if (c->args_n > 1 && strcmp(c->args[1], "--all-nodes") != 0)
        call_fail(c, "Only --all-nodes may follow the name.");
    else
        API_REQUEST(c, method, path, .params = {c->args[0]}, .says_not_found = true);
}

static void stop(struct call *c)
{
    end(c, API_PUT, "/trace/{name}/stop");
}

static void del(struct call *c)
{
    end(c, API_DELETE, "/trace/{name}");
}

const struct command commands_trace[] = {
    {"trace", "list", "", "List the traces of this node", 0, 0, COMMAND_LOOKS, list},
    {"trace", "start", "<by> <value> [--to NAME] [--duration TIME] [--payload hidden|text|hex] [--all-nodes]",
     "Write every packet of a client, topic or ip_address to a file", 2, 9, COMMAND_CHANGES | COMMAND_NODES,
     start},
    {"trace", "stop", "<name> [--all-nodes]", "End a trace and keep its file", 1, 2,
     COMMAND_CHANGES | COMMAND_NODES, stop},
    {"trace", "delete", "<name> [--all-nodes]", "End a trace and delete its file", 1, 2,
     COMMAND_CHANGES | COMMAND_NODES, del},
    {0},
};
