/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/switches/switches.h"

#include "node/admin/api_parts.h"
#include "node/admin/fan.h"
#include "node/admin/reload.h"
#include "node/admin/routes.h"
#include "node/io/access/acl_file.h"
#include "proto/base/clock.h"

#include <errno.h>

/* Returns where the configuration sets the switch's key to true or false, or NULL: the switch decides. */
static const char *fixed_by(const struct admin_env *env, enum device_switch s)
{
    for (const struct admin_setting *m = env->conf.settings; m < env->conf.settings + env->conf.settings_n;
         m++)
        if (strcmp(m->key, switch_key(s)) == 0 && strcmp(m->from, SWITCH_ORIGIN) != 0 &&
            strcmp(m->value, "auto") != 0)
            return m->from;
    return NULL;
}

static json_t *row(const struct api_call *c, enum device_switch s, const struct switch_state *state)
{
    const char *fixed = fixed_by(c->env, s);
    json_t *o = json_object();
    json_put(o, "name", json_of_str(switch_name(s)));
    json_put(o, "node", json_of_str(api_node_name(c)));
    json_put(o, "enable", json_boolean(state->is_on));
    json_put(o, "changed_ms", json_integer(state->changed_ms));
    json_put(o, "in_force",
             json_boolean(s == SWITCH_AUTHENTICATION ? devices_are_let_in(c->api->devices)
                                                     : acl_has_made(c->env->conf.acl_file)));
    if (fixed)
        json_put(o, "fixed_by", json_of_str(fixed));
    return o;
}

static void list(struct api_call *c)
{
    struct switch_state states[SWITCHES];
    json_t *rows = json_array();
    switch_file_read(c->env->conf.data_dir, states);
    for (enum device_switch s = 0; s < SWITCHES; s++)
        json_push(rows, row(c, s, &states[s]));
    api_reply(c, 200, rows);
}

static void change(struct api_call *c)
{
    const enum device_switch s = switch_find(api_param(c, 0));
    struct switch_state states[SWITCHES];
    if (s == SWITCHES) {
        api_fail(c, 404, "NOT_FOUND", "The switches are " SWITCH_NAMES ".");
        return;
    }
    if (fixed_by(c->env, s)) {
        api_fail(c, 400, "UPDATE_FAILED", "%s is set by %s: change it there.", switch_key(s),
                 fixed_by(c->env, s));
        return;
    }
    switch_file_read(c->env->conf.data_dir, states);
    const int64_t now_ms = (int64_t)wall_ms(), before_ms = states[s].changed_ms;
    states[s] = (struct switch_state){json_bool(c->body, "enable", true),
                                      now_ms > before_ms ? now_ms : before_ms + 1};
    if (!switch_file_write(c->env->conf.data_dir, states))
        api_fail(c, 503, "SERVICE_UNAVAILABLE", "The switch cannot be stored: %s.", strerror(errno));
    else if (!admin_reload(c->env)->is_good)
        api_fail(c, 400, "UPDATE_FAILED", "The switch takes effect when the configuration can be read: %s",
                 c->env->reload->fault);
    else
        api_reply(c, 204, NULL);
}

/* A node that has failed must not hide behind those that have not: it may still admit everybody. */
static void change_merge(struct api_call *c)
{
    size_t i;
    json_t *part;
    api_reply(c, 204, NULL);
    json_array_foreach ((json_t *)(uintptr_t)c->parts, i, part)
        if (json_int(part, "status", 500) >= 300)
            api_fail(c, 400, "UPDATE_FAILED", "The other nodes have the change, but not %s: %s",
                     json_str(part, "node"),
                     json_str(json_object_get(part, "answer"), "message")
                         ? json_str(json_object_get(part, "answer"), "message")
                         : "");
}

/* ---- catching up ---------------------------------------------------------------------------------- */

static void latest_take(struct admin_env *env, const json_t *rows)
{
    struct switch_state states[SWITCHES];
    bool is_newer = false, is_different = false;
    size_t i;
    json_t *o;
    switch_file_read(env->conf.data_dir, states);
    json_array_foreach ((json_t *)(uintptr_t)rows, i, o) {
        const enum device_switch s = switch_find(json_str(o, "name"));
        const struct switch_state theirs = {json_bool(o, "enable", true), json_int(o, "changed_ms", 0)};
        if (s == SWITCHES || !theirs.changed_ms || theirs.changed_ms < states[s].changed_ms ||
            (theirs.changed_ms == states[s].changed_ms && theirs.is_on <= states[s].is_on))
            continue;
        is_newer = true;
        is_different |= theirs.is_on != states[s].is_on;
        states[s] = theirs;
    }
    if (is_newer && !switch_file_write(env->conf.data_dir, states))
        LOG(env->conf.log, LOG_ERROR, "device switches not stored error=\"%s\"", strerror(errno));
    else if (is_different)
        admin_reload(env);
}

static void on_pulled(void *arg, const json_t *missing)
{
    struct api_call *head = arg;
    (void)missing;
    head->api->is_pulling_switches = false;
    if (head->status == 200 && !head->api->is_stopping)
        latest_take(head->env, head->answer);
    api_call_free(head);
}

void switches_pull(struct api *a)
{
    if (!a->peers || a->is_pulling_switches)
        return;
    struct api_call *head = api_call_new(a, &api_routes_switches[0]);
    a->is_pulling_switches = true;
    fan_run(head, on_pulled, head);
}

/* ---- the table ------------------------------------------------------------------------------------ */

API_SHAPE(
    switch_shape, "device_switch", API_HAS_WORD("name", SWITCH_NAMES, "The users of devices, or their ACL"),
    API_HAS("node", STRING, "The node"), API_HAS("enable", BOOL, "Whether the switch is on"),
    API_HAS("changed_ms", INT, "When it was switched, in milliseconds since 1970; 0: never"),
    API_HAS("in_force", BOOL, "Whether they are used: by the switch, by the key, or because there is a file"),
    API_MAY("fixed_by", STRING, "Where the configuration sets the key, which the switch does not override"));
API_SHAPE(change_body, "device_switch_change", API_HAS("enable", BOOL, "On or off"));

const struct api_route api_routes_switches[] = {
    {.method = API_GET,
     .path = "/device_switches",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = list,
     .answer = API_LIST,
     .shape = &switch_shape,
     .tag = "Devices",
     .summary = "Whether each node uses the users and the ACL of devices"},
    {.method = API_PUT,
     .path = "/device_switches/{name}",
     .scope = API_ALL,
     .role = API_ADMIN,
     .run = change,
     .merge = change_merge,
     .body = &change_body,
     .body_form = API_ONE,
     .tag = "Devices",
     .summary = "Switch authentication or authorization on or off; every node reloads its configuration",
     .refusals = "400 UPDATE_FAILED, 404 NOT_FOUND, 503 SERVICE_UNAVAILABLE"},
    {0},
};
