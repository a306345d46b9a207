/* SPDX-License-Identifier: Apache-2.0 */
#include "node/users/api_switches.h"

#include "node/admin/api_parts.h"
#include "node/admin/fan.h"
#include "node/admin/reload.h"
#include "node/admin/routes.h"
#include "node/admin/replica/version.h"
#include "node/io/access/acl_file.h"
#include "node/users/device_call.h"
#include "node/users/switch_table.h"
#include "proto/base/mem.h"

#include <stdlib.h>

extern const struct api_route api_routes_switches[];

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

static json_t *row(const struct api_call *c, enum device_switch s)
{
    const char *fixed = fixed_by(c->env, s);
    json_t *o = json_object();
    json_put(o, "name", json_of_str(switch_name(s)));
    json_put(o, "node", json_of_str(api_node_name(c)));
    json_put(o, "enable", json_boolean(switch_is_on(c->env, s)));
    json_put(o, "in_force",
             json_boolean(s == SWITCH_AUTHENTICATION ? devices_are_let_in(c->api->devices)
                                                     : acl_has_made(c->env->conf.acl_file)));
    json_put(o, "version", api_version_json(switch_version(c->env, s)));
    if (fixed)
        json_put(o, "fixed_by", json_of_str(fixed));
    return o;
}

static void list(struct api_call *c)
{
    json_t *rows = json_array();
    for (enum device_switch s = 0; s < SWITCHES; s++)
        json_push(rows, row(c, s));
    api_reply(c, 200, rows);
}

/* ---- a change ------------------------------------------------------------------------------------- */

struct turning {
    struct api_call *call;
    struct api_call *check; /* lists the switches of all nodes; NULL: not begun */
    struct device_change change;
    enum err result;
    enum device_switch which;
    void (*on_success)(struct api_call *c);
};

static void turning_free(void *state)
{
    struct turning *t = state;
    api_call_free(t->check);
    device_change_fini(&t->change);
    free(t);
}

static bool is_in_force(const json_t *rows, const char *node, const char *name)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *o = json_array_get(rows, i);
        if (bytes_eq(json_bytes(o, "node"), bytes_str(node)) &&
            bytes_eq(json_bytes(o, "name"), bytes_str(name)))
            return json_bool(o, "in_force", false);
    }
    return false;
}

/* A node that runs, and does not follow, must not hide behind the others: it may still admit everybody. Nodes
 * that do not answer are named by the header Covey-Pending. */
static void open_nodes_report(struct api_call *c, const struct api_call *check, enum device_switch s)
{
    json_t *nodes = fan_nodes(c);
    for (size_t i = 0; i < json_array_size(nodes) && c->status == 204; i++) {
        const char *node = json_string_value(json_array_get(nodes, i));
        if (!json_object_get(check->missing_why, node) && !is_in_force(check->answer, node, switch_name(s)))
            api_fail(c, 400, "UPDATE_FAILED",
                     "The switch is on, but %s does not follow it: see that node's version, configuration "
                     "and alarms.",
                     node);
    }
    json_decref(nodes);
}

static bool change_answer(struct api_call *c)
{
    const struct turning *t = c->state;
    if (t->change.candidate)
        return device_change_reply(c, &t->change, 204, NULL);
    device_change_reply(c, &t->change, 204, NULL);
    if (t->result != OK)
        api_fail(c, 503, "SERVICE_UNAVAILABLE", "It cannot be stored: %s.", err_name(t->result));
    else if (c->env->reload && !c->env->reload->follows_cluster)
        api_fail(c, 400, "UPDATE_FAILED", "The switch takes effect when the configuration can be read: %s",
                 c->env->reload->fault);
    else if (t->check)
        open_nodes_report(c, t->check, t->which);
    if (c->status == 204 && t->on_success)
        t->on_success(c);
    return false;
}

static void on_checked(void *arg, const json_t *missing)
{
    const struct turning *t = arg;
    (void)missing; /* the call has them too */
    api_call_wake(t->call);
}

static void on_turned(void *arg, enum err result)
{
    struct turning *t = arg;
    struct api_call *c = t->call;
    t->result = result;
    if (result != OK || t->change.candidate || !json_bool(c->body, "enable", true) || c->api->is_stopping) {
        api_call_wake(c);
        return;
    }
    t->check = api_call_new(c->api, &api_routes_switches[0]);
    fan_run(t->check, on_checked, t);
}

void switch_call_run(struct api_call *c, enum device_switch s, void (*on_success)(struct api_call *c))
{
    if (fixed_by(c->env, s)) {
        api_fail(c, 400, "UPDATE_FAILED", "%s is set by %s: change it there.", switch_key(s),
                 fixed_by(c->env, s));
        return;
    }
    if (!api_version_check(c, switch_version(c->env, s)))
        return;
    struct turning *t = c->state = mem_zalloc(sizeof *t);
    *t = (struct turning){.call = c, .which = s, .on_success = on_success};
    c->state_free = turning_free;
    c->step = change_answer;
    c->is_waiting = true;
    device_change_init(&t->change, c->env->conf.node, 0, device_call_mode(c));
    switch_turn(c->api->switches, &t->change, s, json_bool(c->body, "enable", true), on_turned, t);
}

static void change(struct api_call *c)
{
    const enum device_switch s = switch_find(api_param_bytes(c, 0));
    if (s == SWITCHES)
        api_fail(c, 404, "NOT_FOUND", "The switches are " SWITCH_NAMES ".");
    else
        switch_call_run(c, s, NULL);
}

/* ---- the table ------------------------------------------------------------------------------------ */

API_SHAPE(
    switch_shape, "device_switch", API_HAS_WORD("name", SWITCH_NAMES, "The users of devices, or their ACL"),
    API_HAS("node", STRING, "The node"), API_HAS("enable", BOOL, "Whether the switch is on"),
    API_HAS("in_force", BOOL, "Whether they are used: by the switch, by the key, or because there is a file"),
    API_MAY("version", STRING, "What a change can name"),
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
     .role = API_ADMIN,
     .run = change,
     .query = device_versioned_query,
     .body = &change_body,
     .body_form = API_ONE,
     .tag = "Devices",
     .summary = "Switch authentication or authorization on or off; every node reloads its configuration",
     .refusals = "400 UPDATE_FAILED, 404 NOT_FOUND, 409 CONFLICT, 503 SERVICE_UNAVAILABLE"},
    {0},
};
