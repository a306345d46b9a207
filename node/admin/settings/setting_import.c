/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/settings/setting_import.h"

#include "node/admin/kit/json.h"
#include "node/admin/secrets/setting_section.h"
#include "node/admin/settings/setting_table.h"
#include "proto/base/mem.h"
#include "proto/topic/attrs.h"

#include <fnmatch.h>
#include <stdlib.h>

void setting_import_add(struct setting_import *i, struct bytes entry)
{
    const char *key = (const char *)entry.p;
    const size_t key_n = strlen(key) + 1;
    json_t *state = json_loadb(key + key_n, entry.n - key_n, 0, NULL);
    if (!i->states)
        i->states = json_object();
    json_put(i->states, key, state ? state : json_object());
}

struct import_trial {
    const struct admin_conf *conf;
    struct setting_import *import;
    json_t *taken; /* {KEY: state} of the node, with the imported ones that work */
};

/* Takes all these settings, or else each half by itself. So checks are repeated for each fault, and not for
 * each setting. */
static void settings_take(struct import_trial *t, const char *const *keys, size_t n)
{
    json_t *states = json_copy(t->taken);
    for (size_t k = 0; k < n; k++)
        json_put(states, keys[k], json_incref(json_object_get(t->import->states, keys[k])));
    json_t *values = setting_values_of(states);
    char *fault = t->conf->settings_check(t->conf->reload_ctx, values, "");
    if (!fault) {
        json_object_update(t->taken, states);
        for (size_t k = 0; k < n; k++)
            json_object_del(t->import->left_out, keys[k]);
    } else if (n == 1) {
        json_put(t->import->left_out, keys[0], json_of_str(fault));
    } else {
        settings_take(t, keys, n / 2);
        settings_take(t, keys + n / 2, n - n / 2);
    }
    free(fault);
    json_decref(values);
    json_decref(states);
}

/* Older limits would delete recorded messages, and older readers would get the newer ones. A history
 * outlives its definition, so one that was unset counts too. */
static bool changes_history(const struct setting_table *t, const char *key, const json_t *imported)
{
    const json_t *last = setting_state(t, key);
    if (!last || setting_section_kind(key) != SECTION_HISTORY)
        return false;
    if (!setting_is_set(last))
        last = json_object_get(setting_record(t, key), "before");
    return json_str(last, "section") &&
           !bytes_eq(json_bytes(last, "section"), json_bytes(imported, "section"));
}

/* Returns the client_attrs in the value of a setting, as a map or a string, or NULL if it sets none. */
static const json_t *client_attrs_in(const char *key, const json_t *value)
{
    if (setting_section_kind(key) == SECTION_LISTENER)
        value = json_object_get(value, "client_attrs");
    else if (fnmatch("*.client_attrs", key, 0) != 0)
        return NULL;
    return json_is_null(value) || bytes_eq(bytes_str(json_string_value(value)), bytes_str("auto")) ? NULL
                                                                                                   : value;
}

static bool attrs_have_tenant(const struct admin_conf *conf, const json_t *attrs)
{
    json_t *parsed = json_is_string(attrs) ? conf->yaml_map(json_string_value(attrs)) : NULL;
    const bool has_tenant = json_object_get(parsed ? parsed : attrs, ATTR_TENANT) != NULL;
    json_decref(parsed);
    return has_tenant;
}

/* settings_check() sees only the listeners that run on this node, whose file may override a setting. So the
 * cluster settings are also compared by themselves, for the other nodes. `values` has the present ones. */
static bool turns_tenants_off(const struct admin_conf *conf, const json_t *values, const char *key,
                              const json_t *imported)
{
    const json_t *present = json_object_get(values, key),
                 *inherited = json_object_get(values, "mqtt.client_attrs");
    const json_t *before = client_attrs_in(key, present), *after = client_attrs_in(key, imported);
    const bool is_new_listener = !present && setting_section_kind(key) == SECTION_LISTENER;
    return (before || after) && !is_new_listener && attrs_have_tenant(conf, before ? before : inherited) &&
           !attrs_have_tenant(conf, after ? after : inherited);
}

/* A setting may depend on a later one, so those that fail are tried again while others are taken. */
void setting_import_judge(struct setting_import *i, const struct admin_env *env)
{
    struct import_trial t = {&env->conf, i, setting_states(env->stored_settings)};
    const char **keys = mem_alloc((json_object_size(i->states) + 1) * sizeof *keys), *key;
    json_t *values = setting_values_of(i->states), *present = setting_values_of(t.taken), *state;
    size_t n = 0;
    i->left_out = json_object();
    json_object_foreach (i->states, key, state) {
        if (json_is_null(json_object_get(values, key)))
            json_put(i->left_out, key, json_of_str("the file lacks a secret of it"));
        else if (changes_history(env->stored_settings, key, state))
            json_put(i->left_out, key, json_of_str("it differs from the last definition of this history"));
        else if (turns_tenants_off(&env->conf, present, key, json_object_get(values, key)))
            json_put(i->left_out, key, json_of_str("it would turn tenants off"));
        else
            keys[n++] = key;
    }
    for (size_t before = SIZE_MAX; n && n < before;) {
        before = n;
        settings_take(&t, keys, before);
        n = 0;
        for (size_t k = 0; k < before; k++)
            if (json_object_get(i->left_out, keys[k]))
                keys[n++] = keys[k];
    }
    json_decref(values);
    json_decref(present);
    json_decref(t.taken);
    free(keys);
}

bool setting_import_leaves_out(const struct setting_import *i, struct bytes entry)
{
    return json_object_get(i->left_out, (const char *)entry.p) != NULL;
}

void setting_import_report(const struct setting_import *i, struct text *out)
{
    const char *key;
    json_t *why;
    json_object_foreach (i->left_out, key, why) {
        text_printf(out, "Left out: the cluster setting %s, which cannot work: ", key);
        text_shown(out, bytes_str(json_string_value(why)));
        text_add(out, "\n");
    }
}

void setting_import_fini(struct setting_import *i)
{
    json_decref(i->states);
    json_decref(i->left_out);
}
