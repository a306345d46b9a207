/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api_parts.h"
#include "node/admin/settings/list_text.h"
#include "node/admin/routes.h"
#include "node/admin/settings/cost_count.h"
#include "node/admin/settings/section_cost.h"
#include "node/admin/settings/setting_change.h"
#include "node/admin/settings/setting_cost.h"
#include "node/admin/settings/setting_file.h"
#include "node/admin/secrets/setting_section.h"
#include "node/admin/settings/setting_status.h"
#include "node/admin/settings/setting_table.h"
#include "node/admin/replica/version.h"

#include <stdlib.h>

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
    return json_pack("{ss so so ss ss ss ss ss* so sb ss* ss* sb so}", "key", m->key, "value",
                     json_of_str(m->value), "from", json_of_str(m->from), "default", m->def, "help", m->help,
                     "allowed", m->allowed, "type", m->type, "keyword", m->keyword, "choices", choices,
                     "secret", m->is_secret, "read_only", m->read_only, "stored",
                     setting_is_set(state) ? setting_shown(state) : json_str(state, "default"), "can_undo",
                     json_is_object(json_object_get(record, "before")), "version",
                     api_version_json(setting_version(c->api->settings, m->key)));
}

static void keys_describe(struct api_call *c)
{
    json_t *rows = json_array();
    for (size_t i = 0; i < c->env->conf.settings_n; i++)
        json_push(rows, key_row(c, &c->env->conf.settings[i]));
    api_reply(c, 200, rows);
}

static void stored_sections_list(struct api_call *c)
{
    json_t *states = setting_states(c->api->settings), *rows = json_array(), *state;
    const char *key;
    json_object_foreach (states, key, state) {
        json_t *section = setting_section_masked(state);
        if (section)
            json_push(rows, json_pack("{ss so so sb}", "key", key, "version",
                                      api_version_json(setting_version(c->api->settings, key)), "value",
                                      section, "can_undo",
                                      json_is_object(
                                          json_object_get(setting_record(c->api->settings, key), "before"))));
    }
    json_decref(states);
    api_reply(c, 200, rows);
}

/* ---- a change ---- */

static void section_set(struct api_call *c)
{
    json_t *state = setting_section_of_call(c, api_param(c, 0));
    if (state)
        setting_change(c, api_param(c, 0), state);
}

/* Returns the JSON of a map that is written as YAML, from malloc(), or NULL. */
static char *yaml_as_json(const struct api_call *c, const char *text)
{
    json_t *json = json_loads(text, 0, NULL), *map = json ? NULL : c->env->conf.yaml_map(text);
    size_t n;
    char *converted = map ? json_text(map, &n) : NULL;
    json_decref(map);
    json_decref(json);
    return converted;
}

/* A list is stored as a text, and the map of all groups as JSON, which nodes of all releases read. Returns
 * the body's value. */
static json_t *value_take(struct api_call *c, const struct admin_setting *m)
{
    const json_t *value = json_object_get(c->body, "value");
    char *text = m && m->takes_list && json_is_array(value) ? list_text_of_array(value) : NULL;
    if (strcmp(api_param(c, 0), "shared_groups") == 0 && json_is_string(value) &&
        json_string_length(value) <= SETTING_VALUE_MAX)
        text = yaml_as_json(c, json_string_value(value));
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
    else if (setting_key_is_reserved(api_param(c, 0)))
        api_fail(c, 400, "UPDATE_FAILED", "%s: unknown key", api_param(c, 0));
    else if (setting_section_kind(api_param(c, 0)) != SECTION_NONE)
        section_set(c);
    else if (!json_is_string(value))
        api_fail(c, 400, "BAD_REQUEST",
                 "value: must be a string, unless the key is a section with a valid name");
    else if (json_string_length(value) > SETTING_VALUE_MAX)
        api_fail(c, 400, "BAD_REQUEST", "value: has more than %d bytes", SETTING_VALUE_MAX);
    else
        setting_change(c, api_param(c, 0), json_pack("{sO}", is_secret ? "secret" : "value", value));
}

static void value_unset(struct api_call *c)
{
    const json_t *state = setting_state(c->api->settings, api_param(c, 0));
    if (setting_is_set(state) || json_str(state, "default"))
        setting_change(c, api_param(c, 0), json_pack("{sb}", "unset", true));
    else
        api_fail(c, 404, "NOT_FOUND", "The cluster has no setting of this key.");
}

static void value_undo(struct api_call *c)
{
    json_t *before = json_object_get(setting_record(c->api->settings, api_param(c, 0)), "before");
    if (json_is_object(before))
        setting_change(c, api_param(c, 0), json_deep_copy(before));
    else
        api_fail(c, 404, "NOT_FOUND", "This key has no change to undo.");
}

/* ---- the table ---- */

static const struct api_field status_fields[] = {
    API_HAS("key", STRING, "As mqtt.max_packet_size"),
    API_HAS("node", STRING, "The node"),
    API_MAY("value", STRING, "The stored value; (hidden) for a secret or a section"),
    API_HAS_WORD("status", SETTING_STATUSES,
                 "overridden: the node's file or environment sets the key. unused: it does not apply"),
    API_MAY("reason", STRING,
            "Where the key is overridden, why the value is not used, or why Covey has set it"),
    API_MAY("overrides", OBJECT, "For a section: each key that the node overrides, and where"),
    {0},
};
const struct api_shape setting_status_shape = {"cluster_setting", status_fields, API_CLOSED, API_ANY};
static const struct api_field cost_fields[] = {
    API_HAS_WORD("kind", cost_kind_words, "What is counted: nodes, clients or messages"),
    API_HAS("name", STRING,
            "The listener, topic, rule, bridge, group or history; for clients_limited, the key"),
    API_HAS("count", INT, "The sum over all nodes; never 0"),
    API_HAS("text", STRING, "The same in words"),
    API_MAY("clients", ARRAY, "The ids of up to 50 of the clients"),
    API_MAY("action", STRING, "For a topic: publish, subscribe or will"),
    API_MAY("stranger", STRING, "For strangers_admitted: who gets in, such as anonymous or no_certificate"),
    API_MAY("topic", STRING, "The filter on which a rule, bridge or history loses its traffic"),
    {0}};
const struct api_shape cost_shape = {"cluster_setting_cost", cost_fields, API_CLOSED, API_ANY};
static const struct api_field cost_sample_fields[] = {
    API_HAS("judged", INT, "The sessions and retained messages in the sample"),
    API_HAS("known", INT, "About how many there are"),
    {0}};
const struct api_shape cost_sample_shape = {"cost_sample", cost_sample_fields, API_CLOSED, API_ANY};
static const struct api_field cost_answer_fields[] = {COST_FIELDS, {0}};
const struct api_shape cost_answer_shape = {"cost_result", cost_answer_fields, API_CLOSED, API_ANY};
static const struct api_field outcome_fields[] = {
    API_HAS_OF("not_in_force", ARRAY, setting_status_shape,
               "The running nodes that do not follow the change"),
    API_MAY("warning", STRING, "Why the server of a login method or user source has failed its trial"),
    API_MAY("caution", STRING, "A likely slip in the value, such as a number without its unit"),
    API_MAY("is_set", BOOL, "Whether the cluster would have this setting"),
    API_MAY("value", ANY, "The value that it would have, without secrets"),
    COST_FIELDS,
    {0}};
const struct api_shape setting_outcome_shape = {"cluster_setting_result", outcome_fields, API_CLOSED,
                                                API_ANY};
#define DRY_RUN_FIELD \
    API_MAY("dry_run", BOOL, "true: check the change and count its cost, but change nothing")
static const struct api_field dry_run_query[] = {DRY_RUN_FIELD, API_VERSION_FIELD, {0}};
static const struct api_field set_query[] = {
    API_MAY("strict", BOOL, "true: a login method or user source that fails its trial is not saved"),
    DRY_RUN_FIELD,
    API_VERSION_FIELD,
    {0}};
API_SHAPE(value_body, "cluster_setting_value",
          API_HAS("value", ANY,
                  "Of a key, a string as in the environment: 64, 1MB, [a, b]. Of a list, also an array of "
                  "strings. Of a section, an object with its keys, in which ****** keeps a stored secret "
                  "while the address stays the same"));
API_SHAPE(section_shape, "config_section",
          API_HAS("key", STRING, "As listeners.ssl.devices or bridges.office"),
          API_HAS("value", OBJECT, "Its keys, with ****** in place of each secret"),
          API_HAS("version", STRING, "What a change can name"),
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
          API_HAS("version", STRING, "What a change can name"),
          API_HAS("can_undo", BOOL, "Whether its last change can be undone"));

#define SETTING_CHANGE_FIELDS \
    .role = API_ADMIN, .answer = API_ONE, .shape = &setting_outcome_shape, .tag = "Configuration"

const struct api_route api_routes_settings[] = {
    {.method = API_GET,
     .path = "/cluster_settings",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = statuses_list,
     .answer = API_LIST,
     .shape = &setting_status_shape,
     .tag = "Configuration",
     .summary = "The cluster settings, and their status on each node"},
    {.method = API_PUT,
     .path = "/cluster_settings/{key}",
     SETTING_CHANGE_FIELDS,
     .run = value_set,
     .query = set_query,
     .body = &value_body,
     .body_form = API_ONE,
     .summary = "Set a key, a listener, a bridge, a shared group or a login method for all nodes; every node "
                "reloads",
     .refusals = "400 UPDATE_FAILED, 400 TRIAL_FAILED, 409 CONFLICT, 503 SERVICE_UNAVAILABLE"},
    {.method = API_DELETE,
     .path = "/cluster_settings/{key}",
     SETTING_CHANGE_FIELDS,
     .run = value_unset,
     .query = dry_run_query,
     .summary = "Remove a cluster setting",
     .refusals = "400 UPDATE_FAILED, 404 NOT_FOUND, 409 CONFLICT, 503 SERVICE_UNAVAILABLE"},
    {.method = API_POST,
     .path = "/cluster_settings/{key}/undo",
     SETTING_CHANGE_FIELDS,
     .run = value_undo,
     .query = dry_run_query,
     .summary = "Undo the last change of a cluster setting",
     .refusals = "400 UPDATE_FAILED, 404 NOT_FOUND, 409 CONFLICT, 503 SERVICE_UNAVAILABLE"},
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
     .run = stored_sections_list,
     .answer = API_LIST,
     .shape = &section_shape,
     .tag = "Configuration",
     .summary = "The listeners, bridges, shared groups and login methods that are cluster settings"},
    {0},
};
