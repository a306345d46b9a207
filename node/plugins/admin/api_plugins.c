/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api_parts.h"
#include "node/admin/api_call.h"
#include "node/admin/command.h"
#include "node/plugins/admin/plugin_row.h"
#include "node/admin/routes.h"
#include "node/plugins/supervisor/supervisor.h"
#include "proto/base/mem.h"

#include <poll.h>
#include <stdlib.h>

/* The HTTP API of plugins, in the format of EMQX 5, with the status of each plugin on every node. Only the
 * configuration adds or removes plugins. */

static bool find(const struct api_call *c, const char *name, struct plugin_info *p)
{
    for (uint32_t i = 0; supervisor_info(c->env->conf.supervisor, i, p); i++)
        if (strcmp(p->name, name) == 0)
            return true;
    return false;
}

/* ---- listing ---------------------------------------------------------------------------------------- */

static void list(struct api_call *c)
{
    struct plugin_info p;
    json_t *all = json_array();
    for (uint32_t i = 0; supervisor_info(c->env->conf.supervisor, i, &p); i++)
        json_push(all, plugin_row(api_node_name(c), &p));
    api_reply(c, 200, all);
}

/* Adds one node's entry for a plugin to the list, merged with the entries of other nodes for the same
 * plugin. */
static void add(json_t *all, json_t *o)
{
    size_t i;
    json_t *sum;
    json_array_foreach (all, i, sum) {
        if (strcmp(json_str(sum, "name"), json_str(o, "name")) != 0)
            continue;
        json_array_extend(json_object_get(sum, "running_status"), json_object_get(o, "running_status"));
        if (strcmp(json_str(json_object_get(o, "health_status"), "status"), "ok") != 0)
            json_put(sum, "health_status", json_incref(json_object_get(o, "health_status")));
        return;
    }
    json_push(all, json_incref(o));
}

static json_t *merged(const struct api_call *c)
{
    json_t *all = json_array(), *part, *o;
    size_t i, k;
    json_array_foreach ((json_t *)(uintptr_t)c->parts, i, part)
        json_array_foreach (json_object_get(part, "answer"), k, o)
            add(all, o);
    return all;
}

static void list_merge(struct api_call *c)
{
    api_reply(c, 200, merged(c));
}

static void show_merge(struct api_call *c)
{
    json_t *all = merged(c), *o, *found = NULL;
    size_t i;
    json_array_foreach (all, i, o)
        if (strcmp(json_str(o, "name"), api_param(c, 0)) == 0)
            found = json_incref(o);
    json_decref(all);
    if (found)
        api_reply(c, 200, found);
    else
        api_fail(c, 404, "NOT_FOUND", "The configuration names no such plugin.");
}

/* ---- start and stop -------------------------------------------------------------------------------- */

enum { SETTLE_MS = 1000, POLL_MS = 10 };

struct state_wait {
    struct api_call *call;
    enum plugin_state target;
    struct plugin_info info;
    bool is_found;
};

/* Runs off the event loop, and waits up to SETTLE_MS for the target state. A slower start or stop goes on,
 * and the list shows its outcome. */
static void state_await(void *arg)
{
    struct state_wait *s = arg;
    for (int ms = 0; ms < SETTLE_MS; ms += POLL_MS) {
        poll(NULL, 0, POLL_MS);
        s->is_found = find(s->call, api_param(s->call, 0), &s->info);
        if (!s->is_found || s->info.state == s->target || s->info.state == PLUGIN_FAILED)
            return;
    }
}

static void state_reached(void *arg)
{
    struct state_wait *s = arg;
    api_call_wake(s->call);
}

static bool act_finish(struct api_call *c)
{
    const struct state_wait *s = c->state;
    if (s->is_found && s->info.state == PLUGIN_FAILED && s->target == PLUGIN_RUNNING)
        api_fail(c, 500, "INTERNAL_ERROR", "The plugin cannot be started: %s", s->info.error);
    else
        api_reply(c, 204, NULL);
    return false;
}

static void act(struct api_call *c, enum supervisor_action action)
{
    enum err e = supervisor_apply(c->env->conf.supervisor, api_param(c, 0), action);
    c->cause = e;
    if (e == ERR_NOTFOUND) {
        api_fail(c, 404, "NOT_FOUND", "The configuration names no such plugin.");
        return;
    }
    if (e != OK) {
        api_fail(c, 400, "BAD_REQUEST", "The configuration has this plugin disabled.");
        return;
    }
    struct state_wait *s = mem_zalloc(sizeof *s);
    *s =
        (struct state_wait){.call = c, .target = action == SUPERVISOR_STOP ? PLUGIN_STOPPED : PLUGIN_RUNNING};
    c->state = s;
    c->state_free = free;
    c->step = act_finish;
    c->is_waiting = offload_run(c->api->offload, state_await, state_reached, s);
}

static void start(struct api_call *c)
{
    act(c, SUPERVISOR_START);
}

static void stop(struct api_call *c)
{
    act(c, SUPERVISOR_STOP);
}

static void restart(struct api_call *c)
{
    act(c, SUPERVISOR_RESTART);
}

/* Replies with the worst status of all nodes. Nodes that do not have the plugin are ignored, unless none has
 * it. */
static void act_merge(struct api_call *c)
{
    const json_t *worst = NULL;
    bool is_known = false;
    size_t i;
    json_t *part;
    json_array_foreach ((json_t *)(uintptr_t)c->parts, i, part)
        is_known |= json_int(part, "status", 0) != 404;
    json_array_foreach ((json_t *)(uintptr_t)c->parts, i, part)
        if ((!is_known || json_int(part, "status", 0) != 404) &&
            (!worst || json_int(part, "status", 0) > json_int(worst, "status", 0)))
            worst = part;
    json_t *answer = json_object_get(worst, "answer");
    api_reply(c, (int)json_int(worst, "status", 500), json_is_null(answer) ? NULL : json_incref(answer));
}

static void install(struct api_call *c)
{
    api_fail(c, 403, "FORBIDDEN",
             "Plugins are not uploaded: put the library into the folder of plugins.dir, and name it in "
             "plugins.mosquitto");
}

/* ---- routes ----------------------------------------------------------------------------------------- */

API_SHAPE(node_shape, "plugin_node", API_HAS("node", STRING, "The node"),
          API_HAS_WORD("status", "running|stopped", "As EMQX has it"),
          API_HAS_WORD("state", "stopped|starting|running|stopping|failed|disabled", "More exactly"),
          API_HAS("since", TIME, "When it came to this state"),
          API_HAS("error", STRING, "The last fault, empty: none since it was started"),
          API_HAS("warning", STRING, "It runs, but has logged this error while it was loaded"),
          API_HAS("lines", ARRAY, "The last that it wrote"), API_HAS("pid", INT, "Its process, 0: none"),
          API_HAS("memory", INT, "Bytes of its process"), API_HAS("asked", INT, "Questions to it"),
          API_HAS("allowed", INT, "Answered with yes"), API_HAS("denied", INT, "Answered with no"),
          API_HAS("changed", INT, "Messages, or names of clients, that it has changed"),
          API_HAS("failed", INT, "Not answered"), API_HAS("restarts", INT, "Times it was started again"),
          API_HAS("p99_us", INT, "In so many microseconds 99 of 100 answers came"));
API_SHAPE(health_shape, "plugin_health", API_HAS_WORD("status", "ok|error", "On all nodes"),
          API_HAS("message", STRING, "What is wrong"));
API_SHAPE(plugin_shape, "plugin", API_HAS("name", STRING, "As in the configuration"),
          API_HAS("rel_vsn", STRING, "Its version, empty: it does not say"),
          API_HAS("description", STRING, "What it calls itself"),
          API_HAS("file", STRING, "The library, or the URL of a server"),
          API_HAS_WORD("on_failure", "deny|ignore", "What counts while it does not answer"),
          API_HAS("events", ARRAY, "What it listens to"),
          API_HAS("refused_events", ARRAY, "What it wanted to listen to in vain"),
          API_HAS_OF("running_status", ARRAY, node_shape, "On each node that names it"),
          API_HAS_OF("health_status", OBJECT, health_shape, "Of all nodes"));

#define ACT(path_, run_, summary_)                                                                \
    {                                                                                             \
        .method = API_PUT, .path = "/plugins/{name}/" path_, .scope = API_ALL, .role = API_ADMIN, \
        .run = run_, .merge = act_merge, .tag = "Plugins", .summary = summary_,                   \
        .refusals = "404 NOT_FOUND, 500 INTERNAL_ERROR"                                           \
    }

const struct api_route api_routes_plugins[] = {
    {.method = API_GET,
     .path = "/plugins",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = list,
     .merge = list_merge,
     .answer = API_LIST,
     .shape = &plugin_shape,
     .tag = "Plugins",
     .summary = "All plugins that configurations name"},
    {.method = API_GET,
     .path = "/plugins/{name}",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = list,
     .merge = show_merge,
     .answer = API_ONE,
     .shape = &plugin_shape,
     .tag = "Plugins",
     .summary = "Show a plugin",
     .refusals = "404 NOT_FOUND"},
    {.method = API_POST,
     .path = "/plugins/install",
     .scope = API_HERE,
     .role = API_ADMIN,
     .run = install,
     .tag = "Plugins",
     .summary = "Always refused: plugins are named in the configuration",
     .refusals = "403 FORBIDDEN"},
    ACT("start", start, "Start a plugin on all nodes that name it"),
    ACT("stop", stop, "Stop a plugin on all nodes, until it is started again"),
    ACT("restart", restart, "Restart a plugin on all nodes"),
    {0},
};
