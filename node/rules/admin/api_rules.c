/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api_parts.h"
#include "node/admin/api_call.h"
#include "node/admin/kit/numbers.h"
#include "node/admin/routes.h"
#include "node/rules/admin/rule_health.h"
#include "node/rules/admin/resources_i.h"
#include "node/admin/secret.h"
#include "node/admin/walk.h"
#include "node/core/node.h"
#include "node/rules/sql/tree.h"
#include "node/rules/connectors/keys.h"
#include "proto/base/clock.h"

#include <sodium.h>

/* The HTTP routes that create, change, list and delete rules and report their counters. A rule made here is
 * replicated to all nodes; a rule of a configuration file exists on that node only. */

static struct rule_registry *registry_of(const struct api_call *c)
{
    return c->env->conf.rule_registry;
}

/* ---- responses -------------------------------------------------------------------------------------- */

static void put_or(json_t *o, const char *name, const json_t *record, json_t *fallback)
{
    json_t *v = json_object_get(record, name);
    json_put(o, name, v ? json_incref(v) : json_incref(fallback));
    json_decref(fallback);
}

static json_t *sources_of(const struct rule *r)
{
    json_t *all = json_array();
    for (const struct sql_source *s = r ? r->sql->sources : NULL; s; s = s->next)
        json_push(all, json_of_bytes(s->name));
    return all;
}

static json_t *rule_of(const struct rule_entry *r)
{
    json_t *o = json_object();
    uint64_t created_ms = (uint64_t)json_int(r->record, "created_at", 0);
    json_put(o, "id", json_of_str(r->id));
    put_or(o, "name", r->record, json_string(""));
    put_or(o, "sql", r->record, json_string(""));
    put_or(o, "enable", r->record, json_true());
    put_or(o, "description", r->record, json_string(""));
    put_or(o, "actions", r->record, json_array());
    json_put(o, "from", sources_of(r->rule));
    json_put(o, "origin", json_of_str(r->is_from_config ? "config" : "api"));
    if (created_ms) {
        json_put(o, "created_at", json_of_time(created_ms));
        json_put(o, "last_modified_at", json_of_time((uint64_t)json_int(r->record, "modified_at", 0)));
    }
    if (!r->rule)
        json_put(o, "fault", json_of_str(r->error));
    return o;
}

/* ---- listing -------------------------------------------------------------------------------------- */

static bool has_action(const json_t *record, const char *id)
{
    size_t i;
    json_t *action;
    json_array_foreach (json_object_get(record, "actions"), i, action)
        if (json_is_string(action) && strcmp(json_string_value(action), id) == 0)
            return true;
    return !id;
}

static bool has_source(const struct rule *r, const char *is, const char *like)
{
    for (const struct sql_source *s = r ? r->sql->sources : NULL; s; s = s->next)
        if (walk_is(is, s->name) && walk_contains(like, s->name))
            return true;
    return !is && !like;
}

static bool matches_query(const json_t *query, const struct rule_entry *r)
{
    const char *description = json_str(r->record, "description");
    bool is_enabled = json_bool(r->record, "enable", true);
    return json_bool(query, "enable", is_enabled) == is_enabled &&
           walk_contains(json_str(query, "like_id"), bytes_str(r->id)) &&
           walk_contains(json_str(query, "like_description"), bytes_str(description ? description : "")) &&
           has_source(r->rule, json_str(query, "from"), json_str(query, "like_from")) &&
           (!json_str(query, "action") || has_action(r->record, json_str(query, "action")));
}

static void list(struct api_call *c)
{
    const struct rule_registry *b = registry_of(c);
    json_t *rows = json_array();
    for (uint32_t i = 0; i < rule_registry_count(b); i++)
        if (matches_query(c->query, rule_registry_at(b, i)))
            json_push(rows, rule_of(rule_registry_at(b, i)));
    walk_answer(c, rows);
}

static const struct rule_entry *rule_from_path(struct api_call *c)
{
    const struct rule_entry *r = rule_registry_find(registry_of(c), api_param(c, 0));
    if (!r)
        api_fail(c, 404, "NOT_FOUND", "There is no rule of this id.");
    return r;
}

static void show(struct api_call *c)
{
    const struct rule_entry *r = rule_from_path(c);
    if (r)
        api_reply(c, 200, rule_of(r));
}

/* ---- changes -------------------------------------------------------------------------------------- */

/* Returns the request body merged over the previous record. Replies with an error and returns NULL if the
 * result is no valid rule. */
static json_t *record_of(struct api_call *c, const char *id, const json_t *before)
{
    static const char *const names[] = {"name", "sql", "enable", "description", "actions"};
    json_t *record = json_object(), *created = json_object_get(before, "created_at");
    struct schema_report report = {.refuses_from = SCHEMA_FATAL};
    char error[RULE_ERROR_MAX];
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        json_t *v = json_object_get(c->body, names[i]);
        v = v ? v : json_object_get(before, names[i]);
        if (v)
            json_put(record, names[i], json_incref(v));
    }
    /* `covey ctl rules show` prints a record's keys in their order. In a rule that a command has created,
     * releases have created_at first. */
    if (strcmp(c->who.name, API_WHO_CTL) == 0)
        json_put(record, "created_at", json_null());
    json_put(record, "modified_at", json_of_u64(wall_ms()));
    json_put(record, "created_at", created ? json_incref(created) : json_of_u64(wall_ms()));
    if (record_check(RECORD_RULE, c->body, &report) && rule_record_validate(id, record, before, error))
        return record;
    api_fail(c, 400, "BAD_REQUEST", "%s", *report.refusal ? report.refusal : error);
    json_decref(record);
    return NULL;
}

/* Replies once the rule is stored. store() has left the status in c->status and the rule's id in
 * c->answer. */
static bool rule_stored(struct api_call *c)
{
    char id[RULE_ID_MAX + 1] = "";
    int status = c->status;
    snprintf(id, sizeof id, "%s", json_string_value(c->answer));
    const struct rule_entry *r = secret_is_stored(c) ? rule_registry_find(registry_of(c), id) : NULL;
    if (r)
        api_reply(c, status, rule_of(r));
    return false;
}

static void store(struct api_call *c, int status, const char *id, json_t *record)
{
    if (!record)
        return;
    api_reply(c, status, json_of_str(id));
    secret_store(c, ACCOUNT_RULE, id, record, rule_stored);
}

static void rule_create(struct api_call *c, int status, const char *id)
{
    if (rule_registry_count(registry_of(c)) >= RULES_MAX)
        api_fail(c, 400, "BAD_REQUEST", "There are %d rules already.", RULES_MAX);
    else
        store(c, status, id, record_of(c, id, NULL));
}

static void add(struct api_call *c)
{
    const char *given = json_str(c->body, "id");
    char id[RULE_ID_MAX + 1];
    if (given)
        snprintf(id, sizeof id, "%s", given);
    else
        snprintf(id, sizeof id, "rule_%08x", randombytes_random());
    if (rule_registry_find(registry_of(c), id))
        api_fail(c, 400, "BAD_REQUEST", "id: there is a rule of this id");
    else
        rule_create(c, 201, id);
}

/* Returns the rule that the path names. Replies with an error and returns NULL if the rule does not exist or
 * is defined in the configuration file. */
static const struct rule_entry *rule_editable(struct api_call *c)
{
    const struct rule_entry *r = rule_from_path(c);
    if (!r || !r->is_from_config)
        return r;
    api_fail(c, 400, "BAD_REQUEST", "This rule is of the configuration file: change it there.");
    return NULL;
}

static void change(struct api_call *c)
{
    if (json_object_get(c->body, "sql") && !rule_registry_find(registry_of(c), api_param(c, 0))) {
        rule_create(c, 200, api_param(c, 0));
        return;
    }
    const struct rule_entry *r = rule_editable(c);
    if (r)
        store(c, 200, r->id, record_of(c, r->id, r->record));
}

static bool done_stored(struct api_call *c)
{
    if (secret_is_stored(c))
        api_reply(c, 204, NULL);
    return false;
}

static void rule_remove(struct api_call *c)
{
    if (rule_editable(c))
        secret_store(c, ACCOUNT_RULE, api_param(c, 0), NULL, done_stored);
}

/* Switching a rule is no modification: the rest of its record stays as it is. */
static void rule_switch(struct api_call *c)
{
    const struct rule_entry *r = rule_editable(c);
    json_t *record = r ? record_switched(c, r->record) : NULL;
    if (record)
        secret_store(c, ACCOUNT_RULE, r->id, record, done_stored);
}

/* ---- counters --------------------------------------------------------------------------------------- */

static void metrics(struct api_call *c)
{
    const struct rule_entry *r = rule_from_path(c);
    if (!r)
        return;
    json_t *o = json_object(), *all = json_object();
    for (int t = 0; r->rule && t < RULE_COUNTERS; t++)
        json_put(all, rule_counter_name((enum rule_counter)t),
                 json_of_u64(rule_registry_counter(registry_of(c), r, (enum rule_counter)t)));
    const struct rate rate = r->rule ? r->rule->counters->rate : (struct rate){.now = 0};
    json_put(all, "matched.rate", json_real(rate.now));
    json_put(all, "matched.rate.max", json_real(rate.most));
    json_put(all, "matched.rate.last5m", json_real(rate.last5m));
    json_put(all, "failed",
             json_integer(json_int(all, "failed.no_result", 0) + json_int(all, "failed.exception", 0)));
    json_put(o, "node", json_of_str(api_node_name(c)));
    json_put(o, "metrics", all);
    uint64_t queued;
    json_put(o, "last_failures", rule_health_failures(registry_of(c), r, api_node_name(c)));
    json_put(o, "stalled_actions", rule_health_stalls(registry_of(c), r, api_node_name(c), &queued));
    json_put(all, "actions.queuing", json_of_u64(queued));
    api_reply(c, 200, o);
}

/* Nodes that answer with an error are left out: a new rule may not have reached them yet. */
void rule_metrics_merge(struct api_call *c)
{
    json_t *sum = json_object(), *nodes = json_array(), *o, *part;
    size_t i;
    json_array_foreach ((json_t *)(uintptr_t)c->parts, i, part) {
        json_t *answer = json_object_get(part, "answer");
        if (json_int(part, "status", 500) >= 300)
            continue;
        numbers_add(sum, json_object_get(answer, "metrics"));
        json_push(nodes, json_incref(answer));
    }
    o = json_object();
    json_put(o, "id", json_of_str(api_param(c, 0)));
    json_put(o, "metrics", sum);
    json_put(o, "node_metrics", nodes);
    api_reply(c, 200, o);
}

/* Moves a list from the answers of the nodes into one. Nodes of version 0.1.0 send none. */
static json_t *lists_join(const struct api_call *c, const char *name)
{
    json_t *all = json_array(), *node;
    size_t i;
    json_array_foreach (json_object_get(c->answer, "node_metrics"), i, node) {
        json_array_extend(all, json_object_get(node, name));
        json_object_del(node, name);
    }
    return all;
}

static void metrics_merge(struct api_call *c)
{
    rule_metrics_merge(c);
    json_put(c->answer, "last_failures", rule_health_newest(lists_join(c, "last_failures")));
    json_put(c->answer, "stalled_actions", lists_join(c, "stalled_actions"));
}

static void metrics_reset(struct api_call *c)
{
    const struct rule_entry *r = rule_from_path(c);
    if (!r)
        return;
    rule_registry_counters_reset(registry_of(c), r);
    api_reply(c, 204, NULL);
}

/* ---- listening -------------------------------------------------------------------------------------- */

static void listen_poll(struct api_call *c)
{
    char error[RULE_ERROR_MAX];
    json_t *messages = rule_registry_listen(registry_of(c), json_str(c->body, "id"),
                                            json_object_get(c->body, "filters"), error);
    if (messages)
        api_reply(c, 200, messages);
    else
        api_fail(c, 400, "BAD_REQUEST", "%s", error);
}

/* ---- the route table -------------------------------------------------------------------------------- */

#define RULE_FIELDS                                                                       \
    API_MAY("name", STRING, "For people"), API_MAY("enable", BOOL, "true by default"),    \
        API_MAY("description", STRING, "For people"),                                     \
        API_MAY("actions", ANY,                                                           \
                "A list: \"http:NAME\", {\"function\": \"republish\", \"args\": {topic, " \
                "payload, qos, retain}}, {\"function\": \"console\"}")
API_SHAPE(rule_shape, "rule", API_HAS("id", STRING, "Its id"),
          API_HAS("sql", STRING, "What it is about and what it makes"), RULE_FIELDS,
          API_HAS("from", ARRAY, "Its sources: topic filters and events"),
          API_HAS_WORD("origin", "config|api", "Where it was written"),
          API_MAY("created_at", TIME, "When it was made"),
          API_MAY("last_modified_at", TIME, "When it was changed"),
          API_MAY("fault", STRING, "Why this node does not run it"));
static const struct api_shape rule_new_body = {
    "rule_new",
    (const struct api_field[]){
        {"id", API_STRING, 0, 1, RULE_ID_MAX, NULL, NULL, "Letters, digits, _ and -; made up by default"},
        API_HAS("sql", STRING, "SELECT .. FROM .. WHERE .."),
        RULE_FIELDS,
        {0},
    },
    API_OPEN_REST,
    API_ANY,
};
static const struct api_shape rule_change_body = {
    "rule_change",
    (const struct api_field[]){API_MAY("sql", STRING, "SELECT .. FROM .. WHERE .."), RULE_FIELDS, {0}},
    API_OPEN_REST,
    API_ANY,
};
API_SHAPE(node_metrics_shape, "rule_node_metrics", API_HAS("node", STRING, "Name of the node"),
          API_HAS("metrics", OBJECT, "What it has counted"));
API_SHAPE(metrics_shape, "rule_metrics", API_HAS("id", STRING, "Id of the rule"),
          API_HAS("metrics", OBJECT, "Sums of all nodes"),
          API_HAS_OF("node_metrics", ARRAY, node_metrics_shape, "The same of each"),
          API_HAS_OF("last_failures", ARRAY, rule_failure_shape,
                     "Of the statement and the actions, newest first"),
          API_HAS_OF("stalled_actions", ARRAY, rule_stall_shape,
                     "Actions whose messages wait, since their server takes none"));
API_SHAPE(test_body, "rule_tried", API_HAS("context", OBJECT, "The event, as of /rule_test"),
          API_MAY("stop_action_after_template_rendering", BOOL, "true, which is the default"));
API_SHAPE(tested_shape, "rule_trial",
          API_HAS("conditions", ANY, "Those of WHERE: from, to in the SQL; is_true; the values compared"),
          API_HAS("result", ANY, "What the statement gives; of FOREACH a list"),
          API_HAS("actions", ANY, "Of each result and action: action, and message, request, line, or fault"));
API_SHAPE(listen_body, "rule_listen",
          {"id", API_STRING, API_REQUIRED, 1, RULE_ID_MAX, NULL, NULL,
           "A name for this listener: letters, digits, _ and -"},
          API_HAS("filters", ARRAY, "Topic filters"));
API_SHAPE(heard_shape, "rule_heard", API_HAS("timestamp", INT, "Unix time in ms"),
          API_HAS("topic", STRING, "Its topic"),
          API_HAS("payload_base64", STRING, "Its payload; messages above 64 KB are left out"),
          API_HAS("qos", INT, "Its QoS"), API_MAY("flags", OBJECT, "retain and dup"),
          API_MAY("clientid", STRING, "Of the publisher"), API_MAY("username", STRING, "Of the publisher"),
          API_MAY("peerhost", STRING, "Of the publisher"));
static const struct api_field list_query[] = {
    WALK_PAGE_FIELDS,
    ORDER_FIELDS("id|enable|description", "the id, SQL or description"),
    API_MAY("enable", BOOL, "Only those that are on, or off"),
    API_MAY("like_id", STRING, "Those with this in their ids"),
    API_MAY("like_description", STRING, "Those with this in their descriptions"),
    API_MAY("from", STRING, "Those with exactly this source"),
    API_MAY("like_from", STRING, "Those with this in a source"),
    API_MAY("action", STRING, "Those with this action, as http:NAME"),
    {0},
};

#define ROUTE(method_, path_, role_, run_)                                                       \
    .method = API_##method_, .path = path_, .scope = API_HERE, .role = API_##role_, .run = run_, \
    .tag = "Rules"

const struct api_route api_routes_rules[] = {
    {ROUTE(GET, "/rules", VIEWER, list), .query = list_query, .answer = API_PAGE, .shape = &rule_shape,
     .summary = "A page of the rules"},
    {ROUTE(POST, "/rules", ADMIN, add), .body = &rule_new_body, .body_form = API_ONE, .answer = API_ONE,
     .shape = &rule_shape, .is_201 = true, .summary = "Make a rule; it is in force on all nodes"},
    {ROUTE(GET, "/rules/{id}", VIEWER, show), .answer = API_ONE, .shape = &rule_shape, .summary = "One rule",
     .refusals = "404 NOT_FOUND"},
    {ROUTE(PUT, "/rules/{id}", ADMIN, change), .body = &rule_change_body, .body_form = API_ONE,
     .answer = API_ONE, .shape = &rule_shape,
     .summary = "Change a rule, or switch it off; with sql, create it if it is missing",
     .refusals = "404 NOT_FOUND"},
    {ROUTE(PUT, "/rules/{id}/enable/{enable}", ADMIN, rule_switch), .summary = "Switch a rule on or off",
     .refusals = "404 NOT_FOUND"},
    {ROUTE(DELETE, "/rules/{id}", ADMIN, rule_remove), .summary = "Delete a rule",
     .refusals = "404 NOT_FOUND"},
    {.method = API_GET,
     .path = "/rules/{id}/metrics",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = metrics,
     .merge = metrics_merge,
     .answer = API_ONE,
     .shape = &metrics_shape,
     .tag = "Rules",
     .summary = "Counters and last failures of a rule",
     .refusals = "404 NOT_FOUND"},
    {.method = API_PUT,
     .path = "/rules/{id}/metrics/reset",
     .scope = API_ALL,
     .role = API_ADMIN,
     .run = metrics_reset,
     .tag = "Rules",
     .summary = "Reset the counters of a rule",
     .refusals = "404 NOT_FOUND"},
    {ROUTE(POST, "/rules/{id}/test", ADMIN, rule_test), .body = &test_body, .body_form = API_ONE,
     .answer = API_ONE, .shape = &tested_shape, .is_unaudited = true,
     .summary = "What a rule and its actions would make of an event; nothing is published or sent",
     .refusals = "404 NOT_FOUND, 412 NOT_MATCH"},
    {.method = API_POST,
     .path = "/rule_listen",
     .scope = API_ALL,
     .role = API_ADMIN,
     .run = listen_poll,
     .body = &listen_body,
     .body_form = API_ONE,
     .answer = API_LIST,
     .shape = &heard_shape,
     .is_unaudited = true,
     .tag = "Rules",
     .summary =
         "Up to 12 messages of each node since the last call; a listener ends 10 s after its last call"},
    {0},
};
