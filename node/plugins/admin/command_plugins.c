/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command/api_request.h"

#include "node/admin/kit/json.h"
#include "node/core/node.h"
#include "node/plugins/admin/plugin_row.h"
#include "node/plugins/supervisor/supervisor.h"
#include "proto/base/check.h"

#include <stdio.h>

/* The commands `covey ctl plugins ...`, with EMQX's words and output where it has the same command. */

static bool find(struct call *c, struct plugin_info *p)
{
    for (uint32_t i = 0; supervisor_info(c->env->conf.supervisor, i, p); i++)
        if (strcmp(p->name, c->args[0]) == 0)
            return true;
    return false;
}

static const char *node_name(const struct call *c)
{
    return node_conf(c->env->conf.node)->name;
}

static void plugin_usage_fail(struct call *c)
{
    text_add(&c->out, "Usage: ");
    command_usage_put(&c->out, c->command);
    c->status = 1;
}

static void list(struct call *c)
{
    struct plugin_info p;
    bool is_json = call_has(c, "--json"), is_all = call_has(c, "--all-nodes");
    for (uint32_t i = 0; supervisor_info(c->env->conf.supervisor, i, &p); i++) {
        if (is_json) {
            json_line_put(&c->out, plugin_row(node_name(c), &p));
            continue;
        }
        const char *title = *p.title ? p.title : p.file;
        text_printf(&c->out, "Plugin(%s, description=", p.name);
        text_escaped(&c->out, bytes_str(title), ",()");
        text_printf(&c->out, "%s%s, active=%s, state=%s", *p.release ? " " : "", p.release,
                    p.state == PLUGIN_RUNNING ? "true" : "false",
                    p.is_enabled ? plugin_state_name(p.state) : "disabled");
        if (*p.error && p.state != PLUGIN_RUNNING) {
            text_add(&c->out, ", error=");
            text_escaped(&c->out, bytes_str(p.error), ",()");
        }
        if (*p.warning) {
            text_add(&c->out, ", warning=");
            text_escaped(&c->out, bytes_str(p.warning), ",()");
        }
        if (is_all)
            text_printf(&c->out, ", node=%s", node_name(c));
        text_add(&c->out, ")\n");
    }
}

static void events_put(struct text *out, const char *name, uint32_t events, uint32_t hooks)
{
    const char *comma = "";
    text_printf(out, "  %-16s: [", name);
    for (unsigned e = 0; e < PLUGIN_EVENTS_N; e++) {
        if (!(events >> e & 1))
            continue;
        text_printf(out, "%s%s", comma, plugin_event_name(e) ? plugin_event_name(e) : "unknown");
        comma = ", ";
    }
    for (unsigned h = 0; h < PLUGIN_HOOKS_N; h++) {
        if (!(hooks >> h & 1))
            continue;
        text_printf(out, "%s%s", comma, plugin_hook_name(h));
        comma = ", ";
    }
    text_add(out, "]\n");
}

static void line_put(struct text *out, const char *name, const char *value)
{
    text_printf(out, "  %-16s: ", name);
    text_escaped(out, bytes_str(value), "");
    text_add(out, "\n");
}

static void number_put(struct text *out, const char *name, uint64_t n)
{
    text_printf(out, "  %-16s: %llu\n", name, (unsigned long long)n);
}

static void show(struct call *c)
{
    struct plugin_info p;
    struct text *out = &c->out;
    char when[TEXT_TIME_N];
    bool is_all = call_has(c, "--all-nodes");
    if (!find(c, &p)) {
        if (!is_all)
            call_not_found(c);
        return;
    }
    if (call_has(c, "--json")) {
        json_line_put(out, plugin_row(node_name(c), &p));
        return;
    }
    text_printf(out, "%s\n", p.name);
    if (is_all)
        line_put(out, "node", node_name(c));
    line_put(out, "state", p.is_enabled ? plugin_state_name(p.state) : "disabled");
    line_put(out, "since", text_time(when, p.since_ms));
    line_put(out, "file", p.file);
    line_put(out, "description", p.title);
    line_put(out, "version", p.release);
    number_put(out, "interface", (uint64_t)p.interface);
    line_put(out, "on_failure", p.is_fail_open ? "ignore" : "deny");
    events_put(out, "events", p.events, p.hooks);
    events_put(out, "refused_events", p.refused, 0);
    number_put(out, "pid", (uint64_t)p.pid);
    number_put(out, "memory", p.memory_bytes);
    number_put(out, "asked", p.asked);
    number_put(out, "allowed", p.allowed);
    number_put(out, "denied", p.denied);
    number_put(out, "changed", p.changed);
    number_put(out, "failed", p.failed);
    number_put(out, "restarts", p.restarts);
    number_put(out, "p99_us", p.p99_us);
    line_put(out, "error", p.error);
    line_put(out, "warning", p.warning);
    for (int i = 0; i < PLUGIN_LOG_LINES && *p.lines[i]; i++)
        line_put(out, i ? "" : "last_lines", p.lines[i]);
}

/* ---- start, stop, restart and reload ---------------------------------------------------------------- */

static const char *verb_of(const struct call *c)
{
    return c->command->verb;
}

static void result_put(struct call *c, const char *error)
{
    const char *verb = verb_of(c);
    bool is_stop = strcmp(verb, "stop") == 0 || strcmp(verb, "unload") == 0;
    const char *on = call_has(c, "--all-nodes") ? " on " : "", *node = *on ? node_name(c) : "";
    if (!error) {
        text_printf(&c->out, "Plugin %s %sed successfully%s%s.\n", c->args[0], is_stop ? "unload" : "load",
                    on, node);
        return;
    }
    c->status = 1;
    text_printf(&c->out, "%s plugin ", is_stop ? "Unload" : "Load");
    text_escaped(&c->out, bytes_str(c->args[0]), "");
    text_printf(&c->out, "%s%s error: %s\n", on, node, error);
}

/* A remote node polls by repeating the command, some hundred times a second, so its wait is limited by
 * POLLS_MAX. */
enum { WAIT_MS = 20000, SETTLE_MS = 50, POLLS_MAX = 2000 };

/* Polls the plugin until it runs, has failed or has stopped, then prints the result. Returns true to be
 * called again. */
static bool state_await(struct call *c)
{
    struct plugin_info p;
    c->wait_ms = 0;
    if (!find(c, &p)) {
        result_put(c, "it is not in the configuration any more");
        return false;
    }
    bool is_stop = strcmp(verb_of(c), "stop") == 0 || strcmp(verb_of(c), "unload") == 0;
    enum plugin_state target = is_stop ? PLUGIN_STOPPED : PLUGIN_RUNNING;
    bool is_over = p.state == target || p.state == PLUGIN_FAILED;
    if (!is_over && (c->is_remote ? ++c->listing.place < POLLS_MAX : mono_ms() < c->waiting.until_ms)) {
        c->wait_ms = 20;
        return true;
    }
    result_put(c, p.state == target ? NULL : *p.error ? p.error : "it takes too long");
    if (*p.warning) {
        text_add(&c->out, "It runs, but has said: ");
        text_escaped(&c->out, bytes_str(p.warning), "");
        text_add(&c->out, "\n");
    }
    return false;
}

static void cause_put(struct call *c, enum err cause)
{
    if (cause != OK)
        result_put(c, cause == ERR_NOTFOUND ? "the configuration names no such plugin"
                                            : "it is disabled by the configuration");
}

/* The route refuses at once. It waits only a second for the state, so state_await() prints the outcome. */
static void applied_put(struct call *c, const struct api_call *result)
{
    cause_put(c, result->cause);
}

/* path NULL: a reload, which has no route. */
static void act(struct call *c, const char *path)
{
    bool is_begun = c->is_remote && c->listing.place;
    if (!is_begun && path)
        API_REQUEST(c, API_PUT, path, .params = {c->args[0]}, .put = applied_put, .refusal_put = applied_put);
    else if (!is_begun)
        cause_put(c, supervisor_apply(c->env->conf.supervisor, c->args[0], SUPERVISOR_RELOAD));
    if (c->status)
        return;
    c->waiting.until_ms = mono_ms() + WAIT_MS;
    c->wait_ms = is_begun ? 0 : SETTLE_MS;
    c->listing.place += !is_begun;
    c->produce = state_await;
}

static void start(struct call *c)
{
    act(c, "/plugins/{name}/start");
}

static void stop(struct call *c)
{
    act(c, "/plugins/{name}/stop");
}

static void restart(struct call *c)
{
    act(c, "/plugins/{name}/restart");
}

static void reload(struct call *c)
{
    act(c, NULL);
}

#define CHANGES (COMMAND_CHANGES | COMMAND_NODES)

const struct command commands_plugins[] = {
    {"plugins", "list", "[--json] [--all-nodes]", "List the plugins that the configuration names", 0, 2,
     COMMAND_NODES, .run = list, .refuse = plugin_usage_fail},
    {"plugins", "show", "<name> [--json] [--all-nodes]", "Show a plugin: state, counters, last lines", 1, 3,
     COMMAND_NODES, .run = show, .refuse = plugin_usage_fail},
    {"plugins", "start", "<name> [--all-nodes]", "Start a plugin", 1, 2, CHANGES, .run = start,
     .does = "start the plugin {0}", .refuse = plugin_usage_fail},
    {"plugins", "stop", "<name> [--all-nodes]", "Stop a plugin; a restart of the node does not start it", 1,
     2, CHANGES, .run = stop, .does = "stop the plugin {0}", .refuse = plugin_usage_fail},
    {"plugins", "restart", "<name> [--all-nodes]", "Stop a plugin and start it again", 1, 2, CHANGES,
     .run = restart, .does = "restart the plugin {0}", .refuse = plugin_usage_fail},
    {"plugins", "load", "<name> [--all-nodes]", "Same as plugins start", 1, 2, CHANGES, .run = start,
     .does = "start the plugin {0}", .refuse = plugin_usage_fail},
    {"plugins", "unload", "<name> [--all-nodes]", "Same as plugins stop", 1, 2, CHANGES, .run = stop,
     .does = "stop the plugin {0}", .refuse = plugin_usage_fail},
    {"plugins", "reload", "<name> [--all-nodes]", "Let a plugin read its options again", 1, 2, CHANGES,
     .run = reload, .does = "reload the plugin {0}", .refuse = plugin_usage_fail},
    {0},
};
