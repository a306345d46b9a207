/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api_parts.h"
#include "node/admin/fan.h"
#include "node/admin/settings/list_text.h"
#include "node/admin/routes.h"
#include "node/admin/settings/setting_binding.h"
#include "node/admin/settings/setting_file.h"
#include "node/admin/secrets/setting_section.h"
#include "node/admin/settings/setting_status.h"
#include "node/admin/settings/setting_table.h"
#include "node/admin/settings/setting_try.h"
#include "node/admin/timeline/change_list.h"
#include "proto/base/mem.h"
#include "proto/base/textfile.h"

#include <stdlib.h>

extern const struct api_route api_routes_settings[];

static void statuses_list(struct api_call *c)
{
    api_reply(c, 200, setting_status_rows(c->env));
}

static json_t *key_row(const struct api_call *c, const struct admin_setting *m)
{
    const json_t *record = setting_record(c->api->settings, m->key), *state = json_object_get(record, "now");
    json_t *choices = json_array();
    for (const char *const *word = m->choices; word && *word; word++)
        json_push(choices, json_of_str(*word));
    return json_pack("{ss so so ss ss ss ss ss* so sb ss* ss* sb}", "key", m->key, "value",
                     json_of_str(m->value), "from", json_of_str(m->from), "default", m->def, "help", m->help,
                     "allowed", m->allowed, "type", m->type, "keyword", m->keyword, "choices", choices,
                     "secret", m->is_secret, "read_only", m->read_only, "stored",
                     setting_is_set(state) ? setting_shown(state) : NULL, "can_undo",
                     json_is_object(json_object_get(record, "before")));
}

static void keys_describe(struct api_call *c)
{
    json_t *rows = json_array();
    for (size_t i = 0; i < c->env->conf.settings_n; i++)
        json_push(rows, key_row(c, &c->env->conf.settings[i]));
    api_reply(c, 200, rows);
}

static void sections_list(struct api_call *c)
{
    json_t *states = setting_states(c->api->settings), *rows = json_array(), *state;
    const char *key;
    json_object_foreach (states, key, state) {
        json_t *section = setting_section_masked(state);
        if (section)
            json_push(rows, json_pack("{ss so sb}", "key", key, "value", section, "can_undo",
                                      json_is_object(
                                          json_object_get(setting_record(c->api->settings, key), "before"))));
    }
    json_decref(states);
    api_reply(c, 200, rows);
}

/* ---- a change ---- */

struct setting_change {
    struct api_call *call;
    struct api_call *check; /* asks all nodes for the status of the settings; NULL: not begun */
    json_t *state;
    char *warning; /* of its trial, or NULL */
    bool is_set;
    enum err result;
};

static void setting_change_free(void *state)
{
    struct setting_change *s = state;
    api_call_free(s->check);
    json_decref(s->state);
    free(s->warning);
    free(s);
}

static const json_t *status_of(const json_t *rows, const char *node, const char *key)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        if (bytes_eq(json_bytes(row, "node"), bytes_str(node)) &&
            bytes_eq(json_bytes(row, "key"), bytes_str(key)))
            return row;
    }
    return NULL;
}

/* Lists the running nodes that do not follow the change. The header Covey-Pending names the other nodes. */
static json_t *exceptions_list(struct api_call *c, const struct setting_change *s)
{
    json_t *nodes = fan_nodes(c), *out = json_array();
    const char *key = api_param(c, 0);
    for (size_t i = 0; s->check && i < json_array_size(nodes); i++) {
        const char *node = json_string_value(json_array_get(nodes, i));
        const json_t *row = status_of(s->check->answer, node, key);
        const char *missing = json_str(s->check->missing_why, node);
        if (row && !bytes_eq(json_bytes(row, "status"), bytes_str("in_force")))
            json_push(out, json_deep_copy(row));
        else if (!row && s->is_set && (!missing || strcmp(missing, "no_http") == 0))
            json_push(out, json_pack("{ss ss ss ss}", "key", key, "node", node, "status", "unused", "reason",
                                     "the node has not got the setting, or is of an earlier release"));
    }
    json_decref(nodes);
    return out;
}

static bool setting_change_answer(struct api_call *c)
{
    const struct setting_change *s = c->state;
    if (s->result != OK)
        api_fail(c, 503, "SERVICE_UNAVAILABLE", "It cannot be stored: %s.", err_name(s->result));
    else
        api_reply(c, 200,
                  json_pack("{so ss*}", "not_in_force", exceptions_list(c, s), "warning", s->warning));
    return false;
}

static void on_statuses(void *arg, const json_t *missing)
{
    (void)missing; /* the check has them too */
    api_call_wake(((struct setting_change *)arg)->call);
}

static void on_setting_stored(void *arg, enum err result)
{
    struct setting_change *s = arg;
    s->result = result;
    if (result != OK || s->call->api->is_stopping) {
        api_call_wake(s->call);
        return;
    }
    s->check = api_call_new(s->call->api, &api_routes_settings[0]);
    fan_run(s->check, on_statuses, s);
}

static bool setting_change_store(struct api_call *c)
{
    struct setting_change *s = c->state;
    if (c->api->is_stopping)
        api_fail(c, 503, "SERVICE_UNAVAILABLE", "The node is stopping.");
    else if (s->warning && json_bool(c->query, "strict", false))
        api_fail(c, 400, "TRIAL_FAILED", "%s", s->warning);
    if (c->status)
        return false;
    c->step = setting_change_answer;
    c->is_waiting = c->is_replicated = true;
    setting_put(c->api->settings, api_param(c, 0), json_incref(s->state), on_setting_stored, s);
    return true;
}

/* Returns why the key cannot have the state, from malloc(), or NULL. Marks the state as bound, and
 * notes the changes in the call. */
static char *setting_change_check(struct api_call *c, json_t *state)
{
    const struct admin_conf *conf = &c->env->conf;
    const char *key = api_param(c, 0);
    const json_t *old = json_object_get(setting_record(c->api->settings, key), "now");
    json_t *before = setting_values(c->api->settings, NULL, NULL);
    json_t *after = setting_values(c->api->settings, key, state);
    const struct setting_change_view change = {key, c->route->method == API_PUT, before, after,
                                               conf->key_is_secret};
    if (setting_is_set(state) && (json_bool(old, "bound", false) || setting_binding_has_moved(&change)))
        json_put(state, "bound", json_true());
    json_t *values = setting_values(c->api->settings, key, state);
    char *fault = conf->settings_check(conf->reload_ctx, values, key);
    fault = fault ? fault : setting_binding_check(&change);
    if (!fault) {
        c->changes = json_array();
        change_list_add(c->changes, key, json_object_get(before, key), json_object_get(after, key),
                        conf->key_is_secret);
    }
    json_decref(values);
    json_decref(after);
    json_decref(before);
    return fault;
}

/* Takes the state. */
static void setting_change(struct api_call *c, json_t *state)
{
    const char *key = api_param(c, 0);
    char *fault = setting_change_check(c, state);
    if (fault) {
        api_fail(c, 400, "UPDATE_FAILED", "%s", fault);
        json_decref(state);
        free(fault);
        return;
    }
    struct setting_change *s = c->state = mem_zalloc(sizeof *s);
    *s = (struct setting_change){.call = c, .state = state, .is_set = setting_is_set(state)};
    c->state_free = setting_change_free;
    c->is_waiting = c->route->method == API_PUT && setting_try_begin(c, key, state, &s->warning);
    if (c->is_waiting)
        c->step = setting_change_store;
    else
        setting_change_store(c);
}

/* The command line gives the object as a JSON text. */
static void section_set(struct api_call *c, json_t *value)
{
    const char *key = api_param(c, 0);
    const json_t *before = json_object_get(setting_record(c->api->settings, key), "now");
    struct bytes text = json_bytes(c->body, "value");
    text_begin(&text);
    json_t *section = json_is_string(value)
                          ? json_loadb((const char *)text.p, text.n, JSON_REJECT_DUPLICATES, NULL)
                          : json_incref(value);
    struct text why = {0};
    json_t *state = NULL;
    if (!json_is_object(section))
        api_fail(c, 400, "UPDATE_FAILED", "value: must be a JSON object with the keys of the section");
    else if (json_dumpb(section, NULL, 0, JSON_COMPACT) > SETTING_VALUE_MAX)
        api_fail(c, 400, "UPDATE_FAILED", "value: has more than %d bytes", SETTING_VALUE_MAX);
    else if (!(state = setting_section_state(key, section, before, c->env->conf.key_is_secret, &why)))
        api_fail(c, 400, "UPDATE_FAILED", "%.*s", (int)why.n, why.p);
    text_fini(&why);
    json_decref(section);
    if (state)
        setting_change(c, state);
}

/* A list is stored as a text, which nodes of all releases read. Returns the body's value. */
static json_t *value_take(struct api_call *c, const struct admin_setting *m)
{
    const json_t *value = json_object_get(c->body, "value");
    char *text = m && m->takes_list && json_is_array(value) ? list_text_of_array(value) : NULL;
    if (text)
        json_put(c->body, "value", json_of_str(text));
    free(text);
    return json_object_get(c->body, "value");
}

static void value_set(struct api_call *c)
{
    const struct admin_setting *m = admin_setting_find(c->env, api_param(c, 0));
    json_t *value = value_take(c, m);
    const bool is_secret = (m && m->is_secret) || setting_has_private_key(value);
    if (api_param_bytes(c, 0).n > SETTING_KEY_MAX)
        api_fail(c, 400, "UPDATE_FAILED", "The key is too long.");
    else if (strcmp(api_param(c, 0), SETTING_BOUND) == 0)
        api_fail(c, 400, "UPDATE_FAILED", "%s: unknown key", SETTING_BOUND);
    else if (setting_section_kind(api_param(c, 0)) != SECTION_NONE)
        section_set(c, value);
    else if (!json_is_string(value))
        api_fail(c, 400, "BAD_REQUEST",
                 "value: must be a string, unless the key is a section with a valid name");
    else if (json_string_length(value) > SETTING_VALUE_MAX)
        api_fail(c, 400, "BAD_REQUEST", "value: has more than %d bytes", SETTING_VALUE_MAX);
    else
        setting_change(c, json_pack("{sO}", is_secret ? "secret" : "value", value));
}

static void value_unset(struct api_call *c)
{
    if (setting_is_set(json_object_get(setting_record(c->api->settings, api_param(c, 0)), "now")))
        setting_change(c, json_pack("{sb}", "unset", true));
    else
        api_fail(c, 404, "NOT_FOUND", "The cluster has no setting of this key.");
}

static void value_undo(struct api_call *c)
{
    json_t *before = json_object_get(setting_record(c->api->settings, api_param(c, 0)), "before");
    if (json_is_object(before))
        setting_change(c, json_deep_copy(before));
    else
        api_fail(c, 404, "NOT_FOUND", "This key has no change to undo.");
}

/* ---- the table ---- */

API_SHAPE(status_shape, "cluster_setting", API_HAS("key", STRING, "As mqtt.max_packet_size"),
          API_HAS("node", STRING, "The node"),
          API_MAY("value", STRING, "The stored value; (hidden) for a secret or a section"),
          API_HAS_WORD("status", SETTING_STATUSES,
                       "overridden: the node's file or environment sets the key. unused: it does not apply"),
          API_MAY("reason", STRING,
                  "Where the key is overridden, why the value is not used, or why Covey has set it"));
API_SHAPE(outcome_shape, "cluster_setting_result",
          API_HAS_OF("not_in_force", ARRAY, status_shape, "The running nodes that do not follow the change"),
          API_MAY("warning", STRING, "Why the server of a login method or user source has failed its trial"));
static const struct api_field strict_query[] = {
    API_MAY("strict", BOOL, "true: a login method or user source that fails its trial is not saved"), {0}};
API_SHAPE(value_body, "cluster_setting_value",
          API_HAS("value", ANY,
                  "Of a key, a string as in the environment: 64, 1MB, [a, b]. Of a list, also an array of "
                  "strings. Of a section, an object with its keys, in which ****** keeps a stored secret "
                  "while the address stays the same"));
API_SHAPE(section_shape, "config_section",
          API_HAS("key", STRING, "As listeners.ssl.devices or bridges.office"),
          API_HAS("value", OBJECT, "Its keys, with ****** in place of each secret"),
          API_HAS("can_undo", BOOL, "Whether its last change can be undone"));
API_SHAPE(key_shape, "config_key", API_HAS("key", STRING, "As mqtt.max_packet_size"),
          API_HAS("value", STRING, "The value in force on this node"),
          API_HAS("from", STRING, "default, cluster, the file with its line, or a variable"),
          API_HAS("default", STRING, "The default"), API_HAS("help", STRING, "What the key does"),
          API_HAS("allowed", STRING, "Which values it takes"),
          API_HAS_WORD("type", "boolean|number|duration|size|rate|byte_rate|choice|list|string",
                       "The type of its values"),
          API_MAY("keyword", STRING, "infinity, disabled or auto, if the key takes that word too"),
          API_HAS("choices", ARRAY, "All values, if the key takes one of a few words"),
          API_HAS("secret", BOOL, "Whether the value is hidden"),
          API_MAY("read_only", STRING, "Why the key cannot be a cluster setting"),
          API_MAY("stored", STRING, "The cluster setting, if there is one"),
          API_HAS("can_undo", BOOL, "Whether its last change can be undone"));

#define SETTING_CHANGE_FIELDS \
    .role = API_ADMIN, .answer = API_ONE, .shape = &outcome_shape, .tag = "Configuration"

const struct api_route api_routes_settings[] = {
    {.method = API_GET,
     .path = "/cluster_settings",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = statuses_list,
     .answer = API_LIST,
     .shape = &status_shape,
     .tag = "Configuration",
     .summary = "The cluster settings, and their status on each node"},
    {.method = API_PUT,
     .path = "/cluster_settings/{key}",
     SETTING_CHANGE_FIELDS,
     .run = value_set,
     .query = strict_query,
     .body = &value_body,
     .body_form = API_ONE,
     .summary = "Set a key, a listener, a bridge or a login method for all nodes; every node reloads",
     .refusals = "400 UPDATE_FAILED, 400 TRIAL_FAILED, 503 SERVICE_UNAVAILABLE"},
    {.method = API_DELETE,
     .path = "/cluster_settings/{key}",
     SETTING_CHANGE_FIELDS,
     .run = value_unset,
     .summary = "Remove a cluster setting",
     .refusals = "400 UPDATE_FAILED, 404 NOT_FOUND, 503 SERVICE_UNAVAILABLE"},
    {.method = API_POST,
     .path = "/cluster_settings/{key}/undo",
     SETTING_CHANGE_FIELDS,
     .run = value_undo,
     .summary = "Undo the last change of a cluster setting",
     .refusals = "400 UPDATE_FAILED, 404 NOT_FOUND, 503 SERVICE_UNAVAILABLE"},
    {.method = API_GET,
     .path = "/configs/keys",
     .role = API_VIEWER,
     .run = keys_describe,
     .answer = API_LIST,
     .shape = &key_shape,
     .tag = "Configuration",
     .summary = "The keys of this node, with their values and help texts"},
    {.method = API_GET,
     .path = "/configs/sections",
     .role = API_ADMIN,
     .run = sections_list,
     .answer = API_LIST,
     .shape = &section_shape,
     .tag = "Configuration",
     .summary = "The listeners, bridges and login methods that are cluster settings"},
    {0},
};
