/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api_parts.h"

#include "node/admin/api_call.h"
#include "node/admin/secret.h"
#include "node/admin/secrets/redact.h"
#include "node/admin/timeline/change_list.h"
#include "node/outbound/pem_files.h"
#include "node/rules/admin/records.h"
#include "node/rules/admin/resources_i.h"
#include "node/rules/admin/rule_registry.h"
#include "node/rules/engine/rule.h"
#include "proto/base/clock.h"

/* The HTTP routes of resources, EMQX's collective word for connectors (the servers), actions (what rules send
 * to a server) and sources (what rules receive from one). The id of a resource is TYPE:NAME, as in
 * "http:hook". */

enum { RESOURCES_MAX = 1000 };

enum account_kind resource_kind(const struct api_call *c)
{
    return strncmp(c->route->path, "/connectors", 11) == 0 ? ACCOUNT_CONNECTOR
           : strncmp(c->route->path, "/sources", 8) == 0   ? ACCOUNT_SOURCE
                                                           : ACCOUNT_ACTION;
}

const json_t *resources_all(const struct api_call *c, enum account_kind kind)
{
    const struct rule_registry *b = c->env->conf.rule_registry;
    return kind == ACCOUNT_CONNECTOR ? rule_registry_connectors(b)
           : kind == ACCOUNT_SOURCE  ? rule_registry_sources(b)
                                     : rule_registry_actions(b);
}

/* ---- reading ---------------------------------------------------------------------------------------- */

static void list(struct api_call *c)
{
    json_t *all = json_array(), *record;
    const char *id;
    json_object_foreach ((json_t *)(uintptr_t)resources_all(c, resource_kind(c)), id, record)
        json_push(all, resource_json(c, resource_kind(c), id, record));
    api_reply(c, 200, all);
}

static void list_merge(struct api_call *c)
{
    api_reply(c, 200, resources_join(c));
}

static void one_merge(struct api_call *c)
{
    json_t *all = resources_join(c);
    api_reply(c, 200, json_incref(json_array_get(all, 0)));
    json_decref(all);
}

const json_t *resource_from_path(struct api_call *c)
{
    const json_t *record = json_object_get(resources_all(c, resource_kind(c)), api_param(c, 0));
    if (!record)
        api_fail(c, 404, "NOT_FOUND", "There is no %s of this id.", account_kind_name(resource_kind(c)));
    return record;
}

static void show(struct api_call *c)
{
    const json_t *record = resource_from_path(c);
    if (record)
        api_reply(c, 200, resource_json(c, resource_kind(c), api_param(c, 0), record));
}

/* ---- changes -------------------------------------------------------------------------------------- */

/* EMQX's API takes PEM text in the fields that name files. */
static void pem_texts_move(json_t *ssl)
{
    for (const struct pem_field *f = pem_fields; f < pem_fields + PEM_FIELDS; f++) {
        if (!strstr(option_text(ssl, f->file, ""), "-----BEGIN "))
            continue;
        json_object_set(ssl, f->text, json_object_get(ssl, f->file));
        json_object_del(ssl, f->file);
    }
}

json_t *resource_from_body(const struct api_call *c, const json_t *before)
{
    pem_texts_move(json_object_get(c->body, "ssl"));
    json_t *given = unredact(c->body, before);
    json_t *record = record_normalize(record_kind_of(resource_kind(c)),
                                      json_str(before ? before : c->body, "type"), given);
    json_decref(given);
    return record;
}

/* Returns the request body merged over the previous record. Fields that only responses have are dropped, so
 * that a client may PUT what it got. */
static json_t *record_of(const struct api_call *c, const json_t *before)
{
    static const char *const added[] = {
        "id",          "name",       "origin",           "status", "status_reason",
        "node_status", "created_at", "last_modified_at", "stamp",  "node"};
    json_t *record = resource_from_body(c, before), *created = json_object_get(before, "created_at");
    const char *name;
    json_t *v;
    for (size_t i = 0; i < sizeof added / sizeof added[0]; i++)
        json_object_del(record, added[i]);
    json_object_foreach ((json_t *)(uintptr_t)before, name, v)
        if (!json_object_get(record, name))
            json_put(record, name, json_incref(v));
    json_put(record, "modified_at", json_of_u64(wall_ms()));
    json_put(record, "created_at", created ? json_incref(created) : json_of_u64(wall_ms()));
    return record;
}

static bool stored(struct api_call *c)
{
    char id[ACCOUNT_NAME_MAX + 1] = "";
    int status = c->status;
    snprintf(id, sizeof id, "%s", json_string_value(c->answer));
    const json_t *record =
        secret_is_stored(c) ? json_object_get(resources_all(c, resource_kind(c)), id) : NULL;
    if (!record)
        return false;
    json_t *resource = resource_json(c, resource_kind(c), id, record);
    resource_status_aggregate(resource);
    api_reply(c, status, status == 204 ? (json_decref(resource), NULL) : resource);
    return false;
}

/* Stores a record, or deletes it if `record` is NULL, and notes the changes in the call. Takes the record. */
static void resource_put(struct api_call *c, const char *id, json_t *record, bool (*step)(struct api_call *c))
{
    const enum account_kind kind = resource_kind(c);
    const json_t *before = json_object_get(resources_all(c, kind), id);
    json_t *old = before ? record_resolve(record_kind_of(kind), before) : NULL;
    json_t *now = record ? record_resolve(record_kind_of(kind), record) : NULL;
    c->changes = json_array();
    change_list_add(c->changes, id, old, now, NULL);
    json_decref(old);
    json_decref(now);
    secret_store(c, kind, id, record, step);
}

/* Validates and stores a record. Takes ownership of the record. */
static void store(struct api_call *c, int status, const char *id, json_t *record)
{
    if (!resource_validate(c, record, json_object_get(resources_all(c, resource_kind(c)), id))) {
        json_decref(record);
        return;
    }
    api_reply(c, status, json_of_str(id));
    resource_put(c, id, record, stored);
}

static void add(struct api_call *c)
{
    const char *name = json_str(c->body, "name"), *type = json_str(c->body, "type");
    char id[ACCOUNT_NAME_MAX + 1];
    int n = snprintf(id, sizeof id, "%s:%s", type, name);
    if (!rule_id_is_valid(bytes_str(name)) || n > ACCOUNT_NAME_MAX)
        api_fail(c, 400, "BAD_REQUEST", "name: must be letters, digits, _ and -, at most %d with the type",
                 ACCOUNT_NAME_MAX - 1);
    else if (json_object_get(resources_all(c, resource_kind(c)), id))
        api_fail(c, 400, "ALREADY_EXISTS", "name: there is one of this type and name");
    else if (json_object_size(resources_all(c, resource_kind(c))) >= RESOURCES_MAX)
        api_fail(c, 400, "BAD_REQUEST", "There are %d already.", RESOURCES_MAX);
    else
        store(c, 201, id, record_of(c, NULL));
}

/* Returns the resource that the path names. Replies with an error and returns NULL if the resource does not
 * exist or is defined in the configuration file. */
static const json_t *resource_editable(struct api_call *c)
{
    const json_t *record = resource_from_path(c);
    if (!record ||
        !rule_registry_is_from_config(c->env->conf.rule_registry, resource_kind(c), api_param(c, 0)))
        return record;
    api_fail(c, 400, "BAD_REQUEST", "It is of the configuration file: change it there.");
    return NULL;
}

static void change(struct api_call *c)
{
    const json_t *before = resource_editable(c);
    const char *type = json_str(c->body, "type");
    if (before && type && strcmp(type, json_str(before, "type")) != 0)
        api_fail(c, 400, "BAD_REQUEST", "type: cannot be changed");
    else if (before)
        store(c, 200, api_param(c, 0), record_of(c, before));
}

json_t *record_switched(struct api_call *c, const json_t *before)
{
    const char *word = api_param(c, 1);
    const bool is_on = strcmp(word, "true") == 0;
    if (!is_on && strcmp(word, "false") != 0) {
        api_fail(c, 400, "BAD_REQUEST", "must be true or false");
        return NULL;
    }
    json_t *record = json_copy((json_t *)(uintptr_t)before);
    json_put(record, "enable", json_boolean(is_on));
    return record;
}

static void enable(struct api_call *c)
{
    const json_t *before = resource_editable(c);
    json_t *record = before ? record_switched(c, before) : NULL;
    if (record)
        store(c, 204, api_param(c, 0), record);
}

/* ---- deleting ------------------------------------------------------------------------------------- */

/* Returns the id of an action or source that uses the connector, or NULL. */
static const char *user_of(const struct api_call *c, enum account_kind kind, const char *connector)
{
    const char *id, *name = strchr(connector, ':');
    json_t *action;
    json_object_foreach ((json_t *)(uintptr_t)resources_all(c, kind), id, action) {
        const char *of = json_str(action, "connector");
        if (name && of && strcmp(of, name + 1) == 0 &&
            strncmp(id, connector, (size_t)(name - connector) + 1) == 0)
            return id;
    }
    return NULL;
}

static bool removed(struct api_call *c)
{
    if (secret_is_stored(c))
        api_reply(c, 204, NULL);
    return false;
}

static void resource_remove(struct api_call *c)
{
    static const enum account_kind users[] = {ACCOUNT_ACTION, ACCOUNT_SOURCE};
    const char *id = api_param(c, 0), *user;
    if (!resource_editable(c))
        return;
    for (int i = 0; resource_kind(c) == ACCOUNT_CONNECTOR && i < 2; i++) {
        if (!(user = user_of(c, users[i], id)))
            continue;
        api_fail(c, 400, "BAD_REQUEST", "The %s %s uses it.", account_kind_name(users[i]), user);
        return;
    }
    resource_put(c, id, NULL, removed);
}

/* ---- the route table -------------------------------------------------------------------------------- */

static const struct api_shape resource_shape = {
    "rule_server",
    (const struct api_field[]){
        API_HAS("id", STRING, "TYPE:NAME"),
        API_HAS("type", STRING, "http"),
        API_HAS("name", STRING, "Its name"),
        API_HAS("enable", BOOL, "Whether it is used"),
        API_HAS_WORD("origin", "config|api", "Where it was written"),
        API_HAS_WORD("status", "connecting|connected|disconnected|inconsistent", "Does the server answer?"),
        API_HAS("status_reason", STRING, "Why not"),
        API_HAS("node_status", ANY, "The same of each node"),
        {0}},
    API_OPEN_REST,
    API_ANY,
};
#define NEW_FIELDS                                                                         \
    {"type", API_STRING, API_REQUIRED, 1, 20, NULL, NULL, "http"},                         \
        {"name", API_STRING, API_REQUIRED, 1, 60, NULL, NULL, "Letters, digits, _ and -"}, \
        API_MAY("enable", BOOL, "true by default"), API_MAY("description", STRING, "For people")
static const struct api_shape connector_body = {
    "connector_new",
    (const struct api_field[]){NEW_FIELDS,
                               API_MAY("url", STRING, "Of type http: http://HOST:PORT/PATH"),
                               API_MAY("headers", OBJECT, "Of each request"),
                               API_MAY("pool_size", INT, "Connections at a time; 8 by default"),
                               {0}},
    API_OPEN_REST,
    API_ANY,
};
static const struct api_shape source_body = {
    "source_new",
    (const struct api_field[]){NEW_FIELDS,
                               API_HAS("connector", STRING, "Name of a connector of type mqtt"),
                               API_HAS("parameters", OBJECT, "topic: a filter; qos: 1 by default"),
                               {0}},
    API_OPEN_REST,
    API_ANY,
};
API_SHAPE(summary_shape, "rule_server_summary", API_HAS("id", STRING, "TYPE:NAME"),
          API_HAS("type", STRING, "http"), API_HAS("name", STRING, "Its name"),
          API_HAS("connector", STRING, "The server"), API_HAS("enable", BOOL, "Whether it is used"),
          API_HAS("rules", ARRAY, "Ids of the rules that use it"));
API_SHAPE(engine_shape, "rule_engine",
          API_MAY("ignore_sys_message", BOOL, "true: rules are never about $SYS"),
          API_MAY("allow_link_local", BOOL, "rule_engine.allow_link_local"));
static const struct api_shape action_body = {
    "action_new",
    (const struct api_field[]){
        NEW_FIELDS,
        API_HAS("connector", STRING, "Name of a connector of this type"),
        API_MAY("parameters", OBJECT, "Of type http: method, path, headers, body: templates"),
        API_MAY("fallback_actions", ARRAY, "Ids of actions that all get what the server refuses"),
        API_MAY("resource_opts", OBJECT, "max_buffer_bytes, max_buffer_messages"),
        {0}},
    API_OPEN_REST,
    API_ANY,
};
static const struct api_shape change_body = {
    "rule_server_change",
    (const struct api_field[]){API_MAY("enable", BOOL, "Whether it is used"), {0}},
    API_OPEN_REST,
    API_ANY,
};

#define CALL(method_, path_, scope_, role_, run_, tag_, summary_)                                    \
    .method = API_##method_, .path = path_, .scope = API_##scope_, .role = API_##role_, .run = run_, \
    .tag = tag_, .summary = summary_
#define CALLS(base, tag, body_, one, many)                                                                 \
    {CALL(GET, base, ALL, VIEWER, list, tag, "All " many ", with their status"), .merge = list_merge,      \
     .answer = API_LIST, .shape = &resource_shape},                                                        \
        {CALL(POST, base, HERE, ADMIN, add, tag, "Make " one),                                             \
         .body = &body_,                                                                                   \
         .body_form = API_ONE,                                                                             \
         .answer = API_ONE,                                                                                \
         .shape = &resource_shape,                                                                         \
         .is_201 = true,                                                                                   \
         .refusals = "400 ALREADY_EXISTS"},                                                                \
        {CALL(GET, base "/{id}", ALL, VIEWER, show, tag, "Show " one), .merge = one_merge,                 \
         .answer = API_ONE, .shape = &resource_shape, .refusals = "404 NOT_FOUND"},                        \
        {CALL(PUT, base "/{id}", HERE, ADMIN, change, tag, "Change " one "; secrets sent as ****** stay"), \
         .body = &change_body,                                                                             \
         .body_form = API_ONE,                                                                             \
         .answer = API_ONE,                                                                                \
         .shape = &resource_shape,                                                                         \
         .refusals = "404 NOT_FOUND"},                                                                     \
        {CALL(DELETE, base "/{id}", HERE, ADMIN, resource_remove, tag, "Delete " one),                     \
         .refusals = "404 NOT_FOUND"},                                                                     \
        {CALL(PUT, base "/{id}/enable/{enable}", HERE, ADMIN, enable, tag, "Switch " one " on or off"),    \
         .refusals = "404 NOT_FOUND"},                                                                     \
        {CALL(POST, base "/{id}/start", ALL, ADMIN, resource_start, tag, "Retry the server at once"),      \
         .refusals = "404 NOT_FOUND"},                                                                     \
    {                                                                                                      \
        CALL(POST, base "_probe", HERE, ADMIN, resource_probe, tag,                                        \
             "Test whether the server answers; nothing is saved"),                                         \
            .body = &body_, .body_form = API_ONE, .refusals = "400 TEST_FAILED"                            \
    }

API_SHAPE(node_metrics_shape, "action_node_metrics", API_HAS("node", STRING, "Name of the node"),
          API_HAS("metrics", OBJECT, "What it has counted"));
API_SHAPE(metrics_shape, "action_metrics", API_HAS("id", STRING, "Id of the action"),
          API_HAS("metrics", OBJECT, "Sums of all nodes"),
          API_HAS_OF("node_metrics", ARRAY, node_metrics_shape, "The same of each"));

const struct api_route api_routes_resources[] = {
    CALLS("/connectors", "Connectors", connector_body, "a connector", "connectors"),
    CALLS("/actions", "Actions", action_body, "an action", "actions"),
    CALLS("/sources", "Sources", source_body, "a source", "sources"),
    {CALL(GET, "/actions_summary", HERE, VIEWER, resource_summary, "Actions",
          "All actions, and the rules that use them"),
     .answer = API_LIST, .shape = &summary_shape},
    {CALL(GET, "/sources_summary", HERE, VIEWER, resource_summary, "Sources",
          "All sources, and the rules that read them"),
     .answer = API_LIST, .shape = &summary_shape},
    {CALL(GET, "/sources/{id}/metrics", ALL, VIEWER, resource_metrics, "Sources", "Counters of a source"),
     .merge = rule_metrics_merge, .answer = API_ONE, .shape = &metrics_shape, .refusals = "404 NOT_FOUND"},
    {CALL(GET, "/rule_engine", HERE, VIEWER, engine_show, "Rules", "Settings of all rules"),
     .answer = API_ONE, .shape = &engine_shape},
    {CALL(PUT, "/rule_engine", HERE, ADMIN, engine_set, "Rules",
          "Accept the current settings; change them in the configuration"),
     .body = &engine_shape, .body_form = API_ONE, .answer = API_ONE, .shape = &engine_shape},
    {CALL(GET, "/actions/{id}/metrics", ALL, VIEWER, resource_metrics, "Actions",
          "Counters and queue of an action"),
     .merge = rule_metrics_merge, .answer = API_ONE, .shape = &metrics_shape, .refusals = "404 NOT_FOUND"},
    {CALL(PUT, "/actions/{id}/metrics/reset", ALL, ADMIN, resource_metrics_reset, "Actions",
          "Reset the counters of an action"),
     .refusals = "404 NOT_FOUND"},
    {CALL(GET, "/action_types", HERE, VIEWER, resource_types, "Actions", "Types of connectors and actions"),
     .answer = API_LIST},
    {0},
};
