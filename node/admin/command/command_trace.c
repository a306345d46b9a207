/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command/api_request.h"
#include "node/admin/tracing.h"
#include "proto/base/clock.h"

#include <string.h>

/* Traces of a client, a topic or an address into files. */

enum { DURATION_S = 30 * 60, DURATION_S_MAX = 7 * 24 * 3600 };

static const char trace_usage[] =
    "Usage: trace start client|topic|ip_address VALUE [--to NAME] [--duration 90s|5m|2h|7d] "
    "[--payload hidden|text|hex] [--all-nodes]\n--all-nodes needs --to.";
static const char trace_end_usage[] = "Only --all-nodes may follow the name.";

static bool body_read(const struct call *c, json_t *body)
{
    enum trace_by by;
    const char *name = call_option(c, "--to"), *duration = call_option(c, "--duration");
    uint64_t ms = (uint64_t)DURATION_S * 1000;
    if (!trace_by_find(c->args[0], &by) || (duration && !duration_read(duration, &ms)) ||
        ms / 1000 > DURATION_S_MAX)
        return false;
    const char *type = by == TRACE_CLIENT ? "clientid" : c->args[0];
    json_put(body, "type", json_of_str(type));
    json_put(body, type, api_request_word(c->args[1]));
    json_put(body, "end_at", json_of_time(wall_ms() + ms / 1000 * 1000));
    json_put(body, "name",
             name ? json_of_str(name) : json_sprintf("trace-%llu", (unsigned long long)wall_ms()));
    if (call_has(c, "--payload"))
        json_put(body, "payload_encode", json_of_str(call_option(c, "--payload")));
    return name || !call_has(c, "--all-nodes");
}

static void started_put(struct call *c, const struct api_call *result)
{
    char path[4096];
    text_printf(&c->out, "%s\n",
                traces_path(c->env->conf.traces, json_str(result->answer, "name"), path, sizeof path));
}

static void start(struct call *c)
{
    static const char too_long[] = "Not started: a name has letters, digits, _ and -, at most 64; a value 1 "
                                   "to 1024 bytes; a topic is a filter.";
    static const struct api_wording wordings[] = {{"payload_encode: ", trace_usage},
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
        call_misused(c);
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
    {"trace", "list", "", "List the traces of this node", 0, 0, COMMAND_LOOKS, .run = list},
    {"trace", "start", "<by> <value> [--to NAME] [--duration TIME] [--payload hidden|text|hex] [--all-nodes]",
     "Write every packet of a client, topic or ip_address to a file", 2, 9, COMMAND_CHANGES | COMMAND_NODES,
     .run = start, .does = "start/Started a trace of the {0} {1}", .misuse = trace_usage},
    {"trace", "stop", "<name> [--all-nodes]", "End a trace and keep its file", 1, 2,
     COMMAND_CHANGES | COMMAND_NODES, .run = stop, .does = "stop/Stopped the trace {0}",
     .misuse = trace_end_usage},
    {"trace", "delete", "<name> [--all-nodes]", "End a trace and delete its file", 1, 2,
     COMMAND_CHANGES | COMMAND_NODES, .run = del, .does = "delete/Deleted the trace {0} with its file",
     .misuse = trace_end_usage, COMMAND_ASKS("Traces of this name", "/trace", "name", .is_whole = true)},
    {0},
};
