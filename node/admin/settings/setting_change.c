/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/settings/setting_change.h"

#include "node/admin/api_parts.h"
#include "node/admin/fan.h"
#include "node/admin/secrets/setting_section.h"
#include "node/admin/settings/setting_binding.h"
#include "node/admin/settings/setting_cost.h"
#include "node/admin/settings/setting_status.h"
#include "node/admin/settings/setting_table.h"
#include "node/admin/settings/setting_try.h"
#include "node/admin/timeline/change_list.h"
#include "node/admin/replica/version.h"
#include "proto/base/mem.h"
#include "proto/base/textfile.h"

#include <stdlib.h>

extern const struct api_route api_routes_settings[], api_routes_certificate[];

struct setting_change {
    struct api_call *call;
    struct api_call *check; /* asks all nodes for the status of the settings; NULL: not begun */
    char *key;
    const char *const *part; /* the keys of the section that change; NULL: any */
    json_t *state;
    char *warning; /* of its trial, or NULL */
    struct change_plan plan;
    struct setting_cost cost;
    bool is_set;
    enum err result;
};

static void setting_change_free(void *state)
{
    struct setting_change *s = state;
    api_call_free(s->check);
    json_decref(s->state);
    setting_cost_fini(&s->cost);
    change_plan_fini(&s->plan);
    free(s->key);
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

/* Adds a node's status to the list, unless the node overrides only keys that the change leaves alone. */
static void exception_add(json_t *list, const json_t *row, const char *const *part)
{
    const json_t *overrides = part ? json_object_get(row, "overrides") : NULL;
    while (overrides && *part && !json_str(overrides, *part))
        part++;
    if (overrides && !*part)
        return;
    json_t *exception = json_deep_copy(row);
    if (overrides)
        json_put(exception, "reason", json_of_str(json_str(overrides, *part)));
    json_push(list, exception);
}

/* Lists the running nodes that do not follow the change. The header Covey-Pending names the other nodes. */
static json_t *exceptions_list(struct api_call *c, const struct setting_change *s)
{
    json_t *nodes = fan_nodes(c), *out = json_array();
    const char *key = s->key;
    for (size_t i = 0; s->check && i < json_array_size(nodes); i++) {
        const char *node = json_string_value(json_array_get(nodes, i));
        const json_t *row = status_of(s->check->answer, node, key);
        const char *missing = json_str(s->check->missing_why, node);
        if (row && !bytes_eq(json_bytes(row, "status"), bytes_str("in_force")))
            exception_add(out, row, s->part);
        else if (!row && s->is_set && (!missing || strcmp(missing, "no_http") == 0))
            json_push(out, json_pack("{ss ss ss ss}", "key", key, "node", node, "status", "unused", "reason",
                                     "the node has not got the setting, or is of an earlier release"));
    }
    json_decref(nodes);
    return out;
}

static const char *caution_of(const struct setting_change *s)
{
    return json_string_value(json_array_get(s->plan.warnings, 0));
}

static bool setting_change_answer(struct api_call *c)
{
    const struct setting_change *s = c->state;
    if (s->result != OK)
        api_fail(c, 503, "SERVICE_UNAVAILABLE", "It cannot be stored: %s.", err_name(s->result));
    else
        api_reply(c, 200,
                  json_pack("{so ss* ss*}", "not_in_force", exceptions_list(c, s), "warning", s->warning,
                            "caution", caution_of(s)));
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

uint64_t setting_version(const struct setting_table *t, const char *key)
{
    return setting_is_set(setting_state(t, key)) ? (uint64_t)json_int(setting_record(t, key), "stamp", 0) : 0;
}

static bool is_dry_run(const struct api_call *c)
{
    return json_bool(c->query, "dry_run", false);
}

static void dry_run_answer(struct api_call *c, const struct setting_change *s)
{
    json_t *value = s->is_set ? setting_section_masked(s->state) : NULL;
    if (s->is_set && !value)
        value = json_of_str(setting_shown(s->state));
    api_reply(c, 200,
              setting_cost_put(&s->cost, json_pack("{s[] ss* ss* sb sb so*}", "not_in_force", "warning",
                                                   s->warning, "caution", caution_of(s), "dry_run", true,
                                                   "is_set", s->is_set, "value", value)));
}

static struct change_plan call_plan(const struct api_call *c, const char *key, json_t *state,
                                    const json_t *reports)
{
    const struct config_change change = {c->route->body ? CHANGE_SET : CHANGE_UNDO, json_object(), reports};
    json_put(change.keys, key, json_incref(state));
    const struct change_plan plan = c->env->conf.change_plan(c->env, &change);
    json_decref(change.keys);
    return plan;
}

static void changes_note(struct api_call *c, const struct setting_change *s)
{
    json_t *before = setting_values(c->api->settings, NULL, NULL),
           *after = setting_values(c->api->settings, s->key, s->state);
    c->changes = json_array();
    change_list_add(c->changes, s->key, json_object_get(before, s->key), json_object_get(after, s->key),
                    c->env->conf.key_is_secret);
    json_decref(after);
    json_decref(before);
}

static bool setting_change_store(struct api_call *c)
{
    struct setting_change *s = c->state;
    if (!api_version_check(c, setting_version(c->api->settings, s->key)))
        return false;
    const json_t *unusable = s->is_set ? setting_cost_unusable_address(&s->cost, s->key) : NULL;
    if (s->plan.needs_reports && !c->api->is_stopping) {
        change_plan_fini(&s->plan);
        s->plan = call_plan(c, s->key, s->state, s->cost.reports);
    }
    if (c->api->is_stopping)
        api_fail(c, 503, "SERVICE_UNAVAILABLE", "The node is stopping.");
    else if (s->warning && json_bool(c->query, "strict", false))
        api_fail(c, 400, "TRIAL_FAILED", "%s", s->warning);
    else if (unusable)
        api_fail(c, 400, "UPDATE_FAILED", "%s.bind: no node can listen on %s: %s", s->key,
                 json_str(unusable, "bind"), json_str(unusable, "fault"));
    else if (s->plan.refusal)
        api_fail(c, 400, "UPDATE_FAILED", "%s", s->plan.refusal);
    else if (is_dry_run(c))
        dry_run_answer(c, s);
    if (c->status)
        return false;
    changes_note(c, s);
    c->step = setting_change_answer;
    c->is_waiting = c->is_replicated = true;
    /* A renewal hook may run twice, and the undo must still bring the earlier certificate back. */
    if (c->route == &api_routes_certificate[0] &&
        json_equal(s->state, setting_state(c->api->settings, s->key)))
        setting_repeat(c->api->settings, s->key, on_setting_stored, s);
    else
        setting_put(c->api->settings, s->key, json_incref(s->state), on_setting_stored, s);
    return true;
}

static bool setting_change_count(struct api_call *c)
{
    struct setting_change *s = c->state;
    const bool sets_listener = s->is_set && setting_section_kind(s->key) == SECTION_LISTENER;
    c->is_waiting = !c->api->is_stopping && (is_dry_run(c) || sets_listener || s->plan.needs_reports) &&
                    setting_cost_begin(&s->cost, c->api,
                                       json_pack("{s{sO} sb}", "settings", s->key, s->state, "skips_clients",
                                                 !is_dry_run(c)),
                                       setting_cost_wake, c);
    if (!c->is_waiting)
        return setting_change_store(c);
    c->step = setting_change_store;
    return true;
}

/* Marks the state as bound. Fails the call if the plan has a refusal. */
static struct change_plan setting_change_plan(struct api_call *c, const char *key, json_t *state)
{
    const json_t *old = setting_state(c->api->settings, key);
    json_t *before = setting_values(c->api->settings, NULL, NULL);
    json_t *after = setting_values(c->api->settings, key, state);
    const struct setting_change_view change = {.key = key, .before = before, .after = after};
    if (setting_is_set(state) && (json_bool(old, "bound", false) || setting_binding_has_moved(&change)))
        json_put(state, "bound", json_true());
    json_decref(after);
    json_decref(before);
    const struct change_plan plan = call_plan(c, key, state, NULL);
    if (plan.refusal)
        api_fail(c, 400, "UPDATE_FAILED", "%s", plan.refusal);
    return plan;
}

/* Returns false and fails the call if the key cannot have the state. */
static bool setting_change_is_valid(struct api_call *c, const char *key, json_t *state)
{
    struct change_plan plan = setting_change_plan(c, key, state);
    const bool is_valid = !plan.refusal;
    change_plan_fini(&plan);
    return is_valid;
}

void setting_change_part(struct api_call *c, const char *key, json_t *state, const char *const *part)
{
    struct change_plan plan = setting_change_plan(c, key, state);
    if (plan.refusal) {
        change_plan_fini(&plan);
        json_decref(state);
        return;
    }
    struct setting_change *s = c->state = mem_zalloc(sizeof *s);
    *s = (struct setting_change){.call = c,
                                 .key = mem_text(key),
                                 .part = part,
                                 .state = state,
                                 .plan = plan,
                                 .is_set = setting_is_set(state)};
    c->state_free = setting_change_free;
    c->is_waiting = c->route->method == API_PUT && setting_try_begin(c, s->key, state, &s->warning);
    if (c->is_waiting)
        c->step = setting_change_count;
    else
        setting_change_count(c);
}

void setting_change(struct api_call *c, const char *key, json_t *state)
{
    setting_change_part(c, key, state, NULL);
}

/* The command line gives the object as a text, in JSON or YAML. */
static json_t *section_read(const struct api_call *c)
{
    json_t *value = json_object_get(c->body, "value");
    struct bytes text = json_bytes(c->body, "value");
    if (!json_is_string(value))
        return json_incref(value);
    text_begin(&text);
    json_t *section = json_loadb((const char *)text.p, text.n, JSON_REJECT_DUPLICATES, NULL);
    return section || text.n > SETTING_VALUE_MAX ? section : c->env->conf.yaml_map(json_string_value(value));
}

json_t *setting_section_of_call(struct api_call *c, const char *key)
{
    const json_t *before = setting_state(c->api->settings, key);
    json_t *section = section_read(c), *state = NULL;
    struct text why = {0};
    const struct setting_section *parent = setting_member_section(key);
    if (parent && parent->normalize)
        parent->normalize(section);
    if (!json_is_object(section))
        api_fail(c, 400, "UPDATE_FAILED", "value: must be a JSON object with the keys of the section");
    else if (json_dumpb(section, NULL, 0, JSON_COMPACT) > SETTING_VALUE_MAX)
        api_fail(c, 400, "UPDATE_FAILED", "value: has more than %d bytes", SETTING_VALUE_MAX);
    else if (!(state = setting_section_state(key, section, before, c->env->conf.key_is_secret, &why)))
        api_fail(c, 400, "UPDATE_FAILED", "%.*s", (int)why.n, why.p);
    text_fini(&why);
    json_decref(section);
    return state;
}

json_t *setting_section_to_test(struct api_call *c, const char *key)
{
    json_t *state = setting_section_of_call(c, key);
    json_t *section = state && setting_change_is_valid(c, key, state) ? setting_section_whole(state) : NULL;
    json_decref(state);
    return section;
}
