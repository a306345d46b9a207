/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/kit/ask.h"
#include "node/admin/routes.h"
#include "node/admin/settings/setting_change.h"
#include "node/admin/walk.h"
#include "node/bridge/admin/bridge_calls.h"
#include "node/bridge/admin/bridges.h"
#include "node/bridge/bridge_manager.h"
#include "proto/base/clock.h"

/* The state of the bridges, with one row for each bridge and node. */

static void topics_put(json_t *row, const json_t *record)
{
    json_t *read_from[SIDES] = {json_array(), json_array()};
    struct bridge_conf conf;
    bridge_conf_init(&conf, record);
    for (const struct bridge_topic *t = conf.topics; t < conf.topics + conf.topics_n; t++)
        for (enum side s = 0; s < SIDES; s++)
            if (t->is_read[s])
                json_push(read_from[s], json_of_str(t->filter[SIDE_LOCAL]));
    bridge_conf_fini(&conf);
    json_put(row, "topics_out", read_from[SIDE_LOCAL]);
    json_put(row, "topics_in", read_from[SIDE_REMOTE]);
}

static void default_id_put(json_t *row, const struct bridge_manager *m, const char *name)
{
    if (!*option_text(bridge_manager_record(m, bytes_str(name)), "clientid", ""))
        json_put(row, "default_clientid", json_sprintf(BRIDGE_DEFAULT_ID, bridge_manager_env(m)->site, name));
}

static json_t *row(const struct api_call *c, const char *name, const struct bridge_status *s)
{
    const struct relay_counts *n = &s->counts;
    json_t *o = json_object();
    json_put(o, "name", json_of_str(name));
    json_put(o, "node", json_of_str(api_node_name(c)));
    json_put(o, "state", json_of_str(bridge_state_name(s->state)));
    json_put(o, "server", json_of_bytes(bytes_str(s->server)));
    if (s->since_ms)
        json_put(o, "since", json_of_time(wall_ms() - (mono_ms() - s->since_ms)));
    if (*s->problem)
        json_put(o, "error", json_of_bytes(bytes_str(s->problem)));
    if (*s->last_drop)
        json_put(o, "last_drop", json_of_bytes(bytes_str(s->last_drop)));
    json_put(o, "out", json_of_u64(n->passed[SIDE_LOCAL]));
    json_put(o, "in", json_of_u64(n->passed[SIDE_REMOTE]));
    json_put(o, "dropped", json_of_u64(n->dropped[SIDE_LOCAL] + n->dropped[SIDE_REMOTE]));
    json_put(o, "retried", json_of_u64(n->retried[SIDE_LOCAL] + n->retried[SIDE_REMOTE]));
    json_put(o, "queued", json_of_u64(bridges_queued_here(c->env, name)));
    json_put(o, "throttled", json_boolean(s->is_throttled));
    return o;
}

static void on_waiting_queue(void *names, const struct bridge_queue_info *q)
{
    if (q->messages && !q->is_orphaned)
        json_push(names, json_of_bytes(q->name));
}

/* A bridge's queue is at the leader of its session, whose configuration may lack the bridge. */
static void foreign_queues_put(const struct api_call *c, json_t *rows)
{
    json_t *names = json_array();
    bridge_queues_ask(c->env->conf.io, c->env->conf.node, on_waiting_queue, names);
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        if (!bridge_manager_record(c->env->conf.bridges, bytes_str(name)))
            json_push(rows, row(c, name, &(struct bridge_status){.state = BRIDGE_OFF}));
    }
    json_decref(names);
}

static void list(struct api_call *c)
{
    json_t *rows = json_array();
    struct bridge_status s;
    const char *name;
    for (size_t i = 0; (name = bridge_manager_status_at(c->env->conf.bridges, i, &s)); i++) {
        json_t *o = row(c, name, &s);
        topics_put(o, bridge_manager_record(c->env->conf.bridges, bytes_str(name)));
        default_id_put(o, c->env->conf.bridges, name);
        json_push(rows, o);
    }
    if (c->env->conf.cluster && !c->is_local)
        foreign_queues_put(c, rows);
    walk_answer(c, rows);
}

API_SHAPE(bridge_shape, "bridge", API_HAS("name", STRING, "The name of the bridge in the configuration"),
          API_HAS("node", STRING, "The node that this row is about"),
          API_HAS("state", STRING,
                  "off, paused, standby, idle, connecting, syncing, connected or disconnected"),
          API_HAS("server", STRING, "The server of the last connection"),
          API_MAY("default_clientid", STRING, "The client id at the other broker, if clientid is not set"),
          API_MAY("since", TIME, "When the state or the error began"),
          API_MAY("error", STRING, "Why the bridge is disconnected, or what a broker refuses"),
          API_MAY("last_drop", STRING, "The topic of the last dropped message, and the reason"),
          API_HAS("out", INT, "Messages that the other broker has accepted"),
          API_HAS("in", INT, "Messages that this node has accepted from the other broker"),
          API_HAS("dropped", INT, "Messages that were given up"),
          API_HAS("retried", INT, "Messages that were sent again after a refusal"),
          API_MAY("queued", INT, "Messages that wait on this node for the other broker; add up all nodes"),
          API_MAY("throttled", BOOL, "Whether a rate limit of the other broker slows the bridge"),
          API_MAY("topics_out", ARRAY, "The topic filters of this broker that go to the other one"),
          API_MAY("topics_in", ARRAY, "The topic filters of this broker that come from the other one"));
API_SHAPE(test_body, "bridge_test",
          API_MAY("value", ANY,
                  "The keys of the bridge, as for a cluster setting; if absent, those in force"));
static const struct api_field bridges_query[] = {
    WALK_PAGE_FIELDS,
    ORDER_FIELDS("name|node|state|server|since|error|out|in|dropped|retried",
                 "the name, state, server or error"),
    API_MAY("node", STRING, "Only the rows of this node"),
    {0},
};

#define PAUSE_FIELDS                                                                           \
    .method = API_POST, .role = API_ADMIN, .answer = API_ONE, .shape = &setting_outcome_shape, \
    .tag = "Bridges", .refusals = "400 UPDATE_FAILED, 404 NOT_FOUND, 503 SERVICE_UNAVAILABLE"

const struct api_route api_routes_bridges[] = {
    {.method = API_GET,
     .path = "/bridges",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = list,
     .query = bridges_query,
     .answer = API_PAGE,
     .shape = &bridge_shape,
     .tag = "Bridges",
     .summary = "A page of the bridges, with their state and counts on each node"},
    {.method = API_POST,
     .path = "/bridges/{name}/test",
     .role = API_ADMIN,
     .run = bridge_call_test,
     .body = &test_body,
     .body_form = API_ONE,
     .tag = "Bridges",
     .summary = "Try the login at each server of a bridge, from this node",
     .refusals = "400 TEST_FAILED, 400 UPDATE_FAILED, 404 NOT_FOUND, 503 BUSY"},
    {.path = "/bridges/{name}/pause",
     PAUSE_FIELDS,
     .run = bridge_call_pause,
     .summary = "Disconnect a bridge that is a cluster setting; it keeps queueing its messages"},
    {.path = "/bridges/{name}/resume",
     PAUSE_FIELDS,
     .run = bridge_call_resume,
     .summary = "Let a paused bridge connect again"},
    {0},
};
