/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/settings/setting_status.h"

#include "node/admin/secrets/setting_section.h"
#include "node/admin/settings/setting_file.h"
#include "node/admin/settings/setting_table.h"

const char *setting_shown(const json_t *state)
{
    return json_str(state, "value") ? json_str(state, "value") : "(hidden)";
}

static void status_set(json_t *row, const char *status, const char *reason)
{
    json_put(row, "status", json_of_str(status));
    if (reason)
        json_put(row, "reason", json_of_bytes(bytes_of(reason, strcspn(reason, "\n"))));
}

const char *setting_listener_key(char out[SETTING_KEY_MAX + 1], const char *id)
{
    const int type_n = (int)strcspn(id, ":");
    snprintf(out, SETTING_KEY_MAX + 1, "listeners.%.*s.%s", type_n, id, id + type_n + 1);
    return out;
}

bool setting_unbound_find(const struct admin_env *env, const char *key, struct io_listener_info *l)
{
    for (uint32_t i = 0; i < io_listeners(env->conf.io); i++) {
        char section[SETTING_KEY_MAX + 1];
        io_listener_info(env->conf.io, i, l);
        if (l->bind_error && (!key || strcmp(setting_listener_key(section, l->name), key) == 0))
            return true;
    }
    return false;
}

/* Returns where the first key that overrides the setting or a part of it is set, or NULL. */
static const char *override_first(const struct admin_env *env, const char *key)
{
    void *first = json_object_iter(json_object_get(env->conf.setting_overrides, key));
    return json_string_value(json_object_iter_value(first));
}

static void section_status_find(json_t *row, const struct admin_env *env, const char *key)
{
    const char *override = override_first(env, key);
    struct io_listener_info l;
    if (setting_unbound_find(env, key, &l)) {
        status_set(row, "failed", l.bind_fault);
    } else if (override) {
        status_set(row, "overridden", override);
        json_put(row, "overrides", json_deep_copy(json_object_get(env->conf.setting_overrides, key)));
    } else {
        status_set(row, "in_force", NULL);
    }
}

static void status_find(json_t *row, const struct admin_env *env, const char *key)
{
    const struct admin_setting *m = admin_setting_find(env, key);
    const char *fault = json_str(env->conf.setting_faults, key), *rival = override_first(env, key);
    if (fault)
        status_set(row, "failed", fault);
    else if (setting_section_kind(key) != SECTION_NONE)
        section_status_find(row, env, key);
    else if (!m)
        status_set(row, "unused", "the node has no such listener");
    else if (strcmp(m->from, SETTING_ORIGIN) != 0)
        status_set(row, "overridden", rival ? rival : m->from);
    else
        status_set(row, "in_force", json_str(setting_state(env->stored_settings, key), "why"));
}

static json_t *status_row_add(json_t *rows, const struct admin_env *env, const char *key, const char *value)
{
    json_t *row = json_pack("{ss so ss*}", "key", key, "node", json_of_str(node_conf(env->conf.node)->name),
                            "value", value);
    json_push(rows, row);
    return row;
}

json_t *setting_status_rows(const struct admin_env *env)
{
    json_t *values = setting_values(env->stored_settings, NULL, NULL), *rows = json_array(), *value;
    json_t *taken = *env->settings_fault ? setting_file_read(env->conf.data_dir) : json_incref(values);
    const char *key;
    json_object_foreach (values, key, value) {
        if (setting_key_is_reserved(key))
            continue;
        const json_t *state = setting_state(env->stored_settings, key);
        json_t *row = status_row_add(rows, env, key, setting_shown(state));
        if (json_equal(value, json_object_get(taken, key)))
            status_find(row, env, key);
        else
            status_set(row, "failed", env->settings_fault);
    }
    json_object_foreach (taken, key, value)
        if (!json_object_get(values, key) && !setting_key_is_reserved(key))
            status_set(status_row_add(rows, env, key, NULL), "failed", env->settings_fault);
    json_decref(taken);
    json_decref(values);
    return rows;
}

enum { ALARM_CLUSTER_SETTING };
const struct alarm_help setting_alarms[] = {
    [ALARM_CLUSTER_SETTING] =
        {
            "Configuration and certificates",
            "cluster_setting/KEY",
            LEVEL_WARNING,
            "This node cannot use a cluster setting. If the key is about access, the node refuses the "
            "clients that it concerns.",
            "Read the cause in the alarm. Correct the node's file, or set or unset the key with `covey ctl "
            "config`.",
        },
    {0},
};

void setting_alarms_check(struct admin_env *env, uint64_t wall_ms)
{
    struct io_listener_info l;
    if (!*env->settings_fault && !json_object_size(env->conf.setting_faults) &&
        !setting_unbound_find(env, NULL, &l))
        return;
    json_t *rows = setting_status_rows(env);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        if (strcmp(json_str(row, "status"), "failed") == 0)
            alarm_on(&env->alarms, wall_ms, &setting_alarms[ALARM_CLUSTER_SETTING], json_str(row, "key"),
                     "This node cannot use the cluster setting: %s", json_str(row, "reason"));
    }
    json_decref(rows);
}
