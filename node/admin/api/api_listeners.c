/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api_call.h"
#include "node/admin/api_parts.h"
#include "node/admin/metrics/expiries.h"
#include "node/admin/routes.h"
#include "node/admin/settings/setting_cost.h"
#include "node/admin/settings/setting_status.h"
#include "node/admin/settings/setting_table.h"
#include "proto/base/err.h"

/* Listeners, by id as "tcp:default". */

static json_t *most(uint32_t connections_max)
{
    return connections_max ? json_of_u64(connections_max) : json_of_str("infinity");
}

static json_t *status_of(const struct io_listener_info *l)
{
    json_t *o = json_object();
    json_put(o, "running", json_boolean(l->is_running));
    json_put(o, "current_connections", json_of_u64(l->connections));
    json_put(o, "max_connections", most(l->connections_max));
    return o;
}

static json_t *refused_of(const struct io_listener_info *l)
{
    json_t *o = json_object();
    for (int r = 0; r < IO_REFUSALS; r++)
        json_put(o, io_refusal_name((enum io_refusal)r), json_of_u64(l->refused[r]));
    json_put(o, "before_connect", json_of_u64(l->shut_before_connect));
    return o;
}

static json_t *row(const struct api_call *c, const struct io_listener_info *l)
{
    json_t *o = json_object(), *nodes = json_array(), *here = json_object();
    const char *colon = strchr(l->name, ':');
    json_put(o, "id", json_of_str(l->name));
    json_put(o, "type",
             json_of_bytes(bytes_of(l->name, colon ? (size_t)(colon - l->name) : strlen(l->name))));
    json_put(o, "name", json_of_str(colon ? colon + 1 : l->name));
    json_put(o, "bind", json_of_str(l->bind));
    json_put(o, "enable", json_boolean(l->is_enabled || l->is_running));
    json_put(o, "stopped", json_boolean(l->is_stopped));
    json_put(o, "acceptors", json_of_u64(io_workers(c->env->conf.io)));
    int64_t until_s = expiries_first(&(struct expiries){c->env->conf.io, NULL}, l->name);
    if (until_s)
        json_put(o, "certificate_until", json_of_time((uint64_t)until_s * 1000));
    json_put(o, "accepted", json_of_u64(l->accepted));
    json_put(o, "refused", refused_of(l));
    json_put(o, "status", status_of(l));
    json_put(here, "node", json_of_str(api_node_name(c)));
    json_put(here, "status", status_of(l));
    json_put(here, "bind", json_of_str(l->bind));
    if (l->bind_error)
        json_put(here, "error", json_of_str(l->bind_fault));
    json_push(nodes, here);
    json_put(o, "node_status", nodes);
    return o;
}

static void list(struct api_call *c)
{
    struct io *io = c->env->conf.io;
    json_t *all = json_array();
    for (uint32_t i = 0; i < io_listeners(io); i++) {
        struct io_listener_info l;
        io_listener_info(io, i, &l);
        json_push(all, row(c, &l));
    }
    api_reply(c, 200, all);
}

static json_t *find(json_t *all, const char *id)
{
    size_t i;
    json_t *o;
    json_array_foreach (all, i, o)
        if (strcmp(json_str(o, "id"), id) == 0)
            return o;
    return NULL;
}

/* One more node's word about a listener that another one has, too. */
static void add(json_t *sum, const json_t *o)
{
    json_t *status = json_object_get(sum, "status");
    const json_t *more = json_object_get(o, "status");
    bool is_running = json_bool(status, "running", false) && json_bool(more, "running", false);
    json_put(
        status, "current_connections",
        json_integer(json_int(status, "current_connections", 0) + json_int(more, "current_connections", 0)));
    json_put(status, "running", json_boolean(is_running));
    json_put(sum, "enable", json_boolean(json_bool(sum, "enable", true) || json_bool(o, "enable", true)));
    json_put(sum, "stopped",
             json_boolean(json_bool(sum, "stopped", false) || json_bool(o, "stopped", false)));
    const char *until = json_str(sum, "certificate_until"), *other = json_str(o, "certificate_until");
    if (other && (!until || strcmp(other, until) < 0))
        json_put(sum, "certificate_until", json_of_str(other));
    json_put(sum, "accepted", json_integer(json_int(sum, "accepted", 0) + json_int(o, "accepted", 0)));
    json_array_extend(json_object_get(sum, "node_status"), json_object_get(o, "node_status"));
}

static void list_merge(struct api_call *c)
{
    json_t *all = json_array(), *part, *o;
    size_t i, k;
    json_array_foreach ((json_t *)(uintptr_t)c->parts, i, part)
        json_array_foreach (json_object_get(part, "answer"), k, o) {
            json_t *sum = find(all, json_str(o, "id"));
            if (sum)
                add(sum, o);
            else
                json_push(all, json_incref(o));
        }
    api_reply(c, 200, all);
}

static void done(struct api_call *c, enum err e)
{
    c->cause = e;
    if (e == OK)
        api_reply(c, 204, NULL);
    else if (e == ERR_NOTFOUND)
        api_fail(c, 404, "NOT_FOUND", "There is no listener of this name.");
    else
        api_fail(c, 400, "BAD_REQUEST", "The listener cannot use its address: %s.", err_name(e));
}

/* False: the call has failed. */
static bool listener_named(struct api_call *c, struct io_listener_info *l)
{
    struct io *io = c->env->conf.io;
    for (uint32_t i = 0; i < io_listeners(io); i++) {
        io_listener_info(io, i, l);
        if (strcmp(l->name, api_param(c, 0)) == 0)
            return true;
    }
    done(c, ERR_NOTFOUND);
    return false;
}

static void on_stop_stored(void *arg, enum err result)
{
    struct api_call *c = arg;
    c->cause = result;
    api_call_wake(c);
}

enum { STOP_KEY_N = SETTING_KEY_MAX + sizeof ".stopped" };

static void stop_key_write(const struct api_call *c, char key[STOP_KEY_N])
{
    char section[SETTING_KEY_MAX + 1];
    snprintf(key, STOP_KEY_N, "%s.stopped", setting_listener_key(section, api_param(c, 0)));
}

static json_t *stop_state_new(bool stops)
{
    return stops ? json_pack("{ss}", "value", "true") : json_pack("{sb}", "unset", true);
}

static void stop_cost_reply(struct api_call *c, bool stops)
{
    char key[STOP_KEY_N];
    stop_key_write(c, key);
    cost_reply(c, json_pack("{s{so}}", "settings", key, stop_state_new(stops)), json_object());
}

/* Brings the cluster setting `stopped` of the listener in line with the call. Each node that has the listener
 * does so, unless the setting has reached it first: the node that was asked may lack the listener, or be of
 * an earlier release. Returns true if the call waits for the store. */
static bool stop_store(struct api_call *c, bool stops)
{
    char key[STOP_KEY_N];
    stop_key_write(c, key);
    const json_t *state = setting_state(c->api->settings, key);
    c->is_replicated = true;
    if (stops ? bytes_eq(json_bytes(state, "value"), bytes_str("true")) : !setting_is_set(state))
        return false;
    c->is_waiting = true;
    setting_put(c->api->settings, key, stop_state_new(stops), on_stop_stored, c);
    return true;
}

/* The setting has switched most listeners already. These steps switch those that an operator has stopped or
 * started on this node alone. What is so already is no error, but a cause for `covey ctl`. */
static void switch_answer(struct api_call *c, enum err result, enum err cause)
{
    if (c->cause != OK)
        api_fail(c, 503, "SERVICE_UNAVAILABLE", "It cannot be stored: %s.", err_name(c->cause));
    else
        done(c, result);
    c->cause = c->cause == OK ? cause : c->cause;
}

static bool start_step(struct api_call *c)
{
    struct io_listener_info l;
    if (listener_named(c, &l))
        switch_answer(c, l.is_running ? OK : io_listener_start(c->env->conf.io, l.name),
                      l.is_running ? ERR_EXISTS : OK);
    return false;
}

static bool stop_step(struct api_call *c)
{
    struct io_listener_info l;
    if (listener_named(c, &l))
        switch_answer(c, l.is_running ? io_listener_stop(c->env->conf.io, l.name) : OK,
                      l.is_running ? OK : ERR_NOTFOUND);
    return false;
}

/* A listener that keeps its old address would not get that back. */
static bool restart_step(struct api_call *c)
{
    struct io *io = c->env->conf.io;
    struct io_listener_info l;
    if (!listener_named(c, &l))
        return false;
    const enum err e = !l.is_running  ? OK
                       : l.bind_error ? err_of_bind(l.bind_error)
                                      : io_listener_stop(io, l.name);
    switch_answer(c, e == OK ? io_listener_start(io, l.name) : e, OK);
    return false;
}

static void listener_switch(struct api_call *c, bool (*step)(struct api_call *c))
{
    struct io_listener_info l;
    if (!listener_named(c, &l))
        return;
    if (c->api->is_stopping && !c->is_local)
        api_fail(c, 503, "SERVICE_UNAVAILABLE", "The node is stopping.");
    else if (json_bool(c->query, "dry_run", false))
        stop_cost_reply(c, step == stop_step);
    else if (!c->is_local && stop_store(c, step == stop_step))
        c->step = step;
    else
        step(c);
}

static void start(struct api_call *c)
{
    listener_switch(c, start_step);
}

static void stop(struct api_call *c)
{
    listener_switch(c, stop_step);
}

static void restart(struct api_call *c)
{
    listener_switch(c, restart_step);
}

/* The worst that a node with this listener says. One of them has succeeded. */
static void act_merge(struct api_call *c)
{
    const json_t *worst = NULL;
    size_t i;
    json_t *part;
    json_array_foreach ((json_t *)(uintptr_t)c->parts, i, part)
        if (json_int(part, "status", 0) != 404 && json_int(part, "status", 0) > json_int(worst, "status", 0))
            worst = part;
    json_t *answer = json_object_get(worst, "answer");
    api_reply(c, (int)json_int(worst, "status", 500), json_is_null(answer) ? NULL : json_incref(answer));
}

/* ---- the table ------------------------------------------------------------------------------------ */

API_SHAPE(status_shape, "listener_status", API_HAS("running", BOOL, "On every node that has answered"),
          API_HAS("current_connections", INT, "Connections now"),
          API_HAS("max_connections", STRING_OR_INT, "Most there may be on a node"));
API_SHAPE(
    node_status_shape, "listener_node_status", API_HAS("node", STRING, "The node"),
    {.name = "status", .type = API_OBJECT, .flags = API_REQUIRED, .of = &status_shape, .help = "Its own"},
    API_MAY("bind", STRING, "Its address on this node"),
    API_MAY("error", STRING, "Why the node cannot open the configured address; it may run at its old one"));
API_SHAPE(listener_shape, "listener", API_HAS("id", STRING, "As tcp:default"),
          API_HAS("type", STRING, "tcp, ssl, ws, wss or unix"), API_HAS("name", STRING, "As default"),
          API_HAS("bind", STRING, "Its address, or the path of a Unix socket"),
          API_HAS("enable", BOOL, "False if it is disabled and closed on all nodes"),
          API_MAY("stopped", BOOL, "Whether it is stopped by its setting stopped, which Stop sets"),
          API_HAS("acceptors", INT, "Threads that accept"),
          API_MAY("certificate_until", TIME,
                  "When the first of its certificates, authorities and lists expires"),
          API_HAS("accepted", INT, "Connections since the start"),
          API_HAS("refused", OBJECT, "Connections that were refused, by reason"),
          {.name = "status",
           .type = API_OBJECT,
           .flags = API_REQUIRED,
           .of = &status_shape,
           .help = "Of all nodes"},
          {.name = "node_status",
           .type = API_ARRAY,
           .flags = API_REQUIRED,
           .of = &node_status_shape,
           .help = "Of each node"});

static const struct api_field switch_query[] = {
    API_MAY_OF("dry_run", BOOL, cost_answer_shape, "true: count the cost, but change nothing"), {0}};

#define ACT(path_, run_, summary_)                                                                       \
    {                                                                                                    \
        .method = API_POST, .path = "/listeners/{id}/" path_, .scope = API_ALL, .role = API_ADMIN,       \
        .run = run_, .query = switch_query, .merge = act_merge, .tag = "Listeners", .summary = summary_, \
        .refusals = "404 NOT_FOUND, 503 SERVICE_UNAVAILABLE"                                             \
    }

const struct api_route api_routes_listeners[] = {
    {.method = API_GET,
     .path = "/listeners",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = list,
     .merge = list_merge,
     .answer = API_LIST,
     .shape = &listener_shape,
     .tag = "Listeners",
     .summary = "All listeners"},
    ACT("start", start, "Start a listener on all nodes"),
    ACT("stop", stop,
        "Stop a listener on all nodes until it is started, also over restarts; connections stay open"),
    ACT("restart", restart, "Restart a listener on all nodes; connections stay open"),
    {0},
};
