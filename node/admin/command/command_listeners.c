/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command/api_request.h"

static void put_refusals(struct text *out, const json_t *refused)
{
    const char *comma = "";
    text_add(out, "[");
    for (int r = -1; r < IO_REFUSALS; r++) {
        const char *name = r < 0 ? "before_connect" : io_refusal_name((enum io_refusal)r);
        if (!json_int(refused, name, 0))
            continue;
        text_printf(out, "%s%s=%lld", comma, name, (long long)json_int(refused, name, 0));
        comma = ", ";
    }
    text_add(out, "]\n");
}

static void listener_put(struct call *c, const json_t *row)
{
    const json_t *status = json_object_get(row, "status");
    struct text *out = &c->out;
    text_printf(out, "%s\n", json_str(row, "id"));
    text_printf(out, "  %-16s: %s\n", "listen_on", json_str(row, "bind"));
    text_printf(out, "  %-16s: %lld\n", "acceptors", (long long)json_int(row, "acceptors", 0));
    text_printf(out, "  %-16s: %s\n", "running", json_bool(status, "running", false) ? "true" : "false");
    text_printf(out, "  %-16s: %lld\n", "current_conn",
                (long long)json_int(status, "current_connections", 0));
    if (json_int(status, "max_connections", 0))
        text_printf(out, "  %-16s: %lld\n", "max_conns", (long long)json_int(status, "max_connections", 0));
    else
        text_printf(out, "  %-16s: infinity\n", "max_conns");
    text_printf(out, "  %-16s: %lld\n", "accepted", (long long)json_int(row, "accepted", 0));
    text_printf(out, "  %-16s: ", "shutdown_count");
    put_refusals(out, json_object_get(row, "refused"));
}

static void listeners_list(struct call *c)
{
    API_REQUEST(c, API_GET, "/listeners", .is_local = true, .row_put = listener_put);
}

static void tell(struct call *c, const char *done, const char *verb, enum err e, const char *why)
{
    if (e == OK) {
        text_printf(&c->out, "%s ", done);
        text_escaped(&c->out, bytes_str(c->args[0]), "");
        text_add(&c->out, " listener successfully.\n");
        return;
    }
    c->status = 1;
    text_printf(&c->out, "Failed to %s ", verb);
    text_escaped(&c->out, bytes_str(c->args[0]), "");
    text_printf(&c->out, " listener: %s\n", why);
}

static const char *why_not_start(enum err e)
{
    switch (e) {
    case ERR_NOTFOUND:
        return "there is none of this name";
    case ERR_EXISTS:
        return "it runs already, or its address is in use";
    case ERR_DENIED:
        return "not permitted to use its address";
    case ERR_INVALID:
        return "its address is not one of this machine";
    default:
        return err_name(e);
    }
}

static void change_put(struct call *c, const struct api_call *result)
{
    const char *verb = c->command->verb;
    if (strcmp(verb, "stop") == 0)
        tell(c, "Stopped", verb, result->cause, "there is none of this name that runs");
    else
        tell(c, strcmp(verb, "start") == 0 ? "Started" : "Restarted", verb, result->cause,
             why_not_start(result->cause));
}

/* The routes mean all nodes, and the commands this one. */
static void listener_change(struct call *c, const char *path)
{
    API_REQUEST(c, API_POST, path, .params = {c->args[0]}, .is_local = true, .put = change_put,
                .refusal_put = change_put);
}

static void listeners_start(struct call *c)
{
    listener_change(c, "/listeners/{id}/start");
}

static void listeners_stop(struct call *c)
{
    listener_change(c, "/listeners/{id}/stop");
}

/* One that does not run is started: it is what was wanted. */
static void listeners_restart(struct call *c)
{
    listener_change(c, "/listeners/{id}/restart");
}

const struct command commands_listeners[] = {
    {"listeners", NULL, "", "List the listeners, with their connections and what they refused", 0, 0,
     COMMAND_LOOKS, .run = listeners_list},
    {"listeners", "list", "", "Same as listeners", 0, 0, COMMAND_LOOKS, .run = listeners_list},
    {"listeners", "start", "<id>", "Start a listener of this node, such as tcp:default", 1, 1,
     COMMAND_CHANGES, .run = listeners_start, .does = "start/Started the listener {0} on this node"},
    {"listeners", "stop", "<id>", "Take no new connections until this node restarts; open ones stay", 1, 1,
     COMMAND_CHANGES, .run = listeners_stop, .does = "stop/Stopped the listener {0} on this node"},
    {"listeners", "restart", "<id>", "Stop and start a listener; open connections stay", 1, 1,
     COMMAND_CHANGES, .run = listeners_restart, .does = "restart/Restarted the listener {0} on this node"},
    {0},
};
