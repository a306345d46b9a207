/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/settings/setting_import.h"

#include "node/admin/kit/json.h"
#include "node/admin/reload.h"
#include "node/admin/settings/setting_sort.h"
#include "node/admin/settings/setting_status.h"
#include "node/admin/settings/setting_table.h"
#include "node/schema/change_plan.h"

void setting_import_add(struct setting_import *i, struct bytes entry)
{
    const char *key = (const char *)entry.p;
    const size_t key_n = strlen(key) + 1;
    json_t *state = json_loadb(key + key_n, entry.n - key_n, 0, NULL);
    if (!i->states)
        i->states = json_object();
    json_put(i->states, key, state ? state : json_object());
}

static json_t *imported_try(const void *ctx, json_t *states)
{
    const struct admin_env *env = ctx;
    if (!json_object_size(states))
        return NULL;
    struct change_plan plan =
        env->conf.change_plan(env, &(struct config_change){.way = CHANGE_IMPORT, .keys = states});
    json_t *fault = plan.refusal ? json_of_str(plan.refusal) : NULL;
    change_plan_fini(&plan);
    return fault;
}

void setting_import_judge(struct setting_import *i, const struct admin_env *env)
{
    json_t *values = setting_values_of(i->states), *whole = json_object(), *refused = json_object(), *state;
    const char *key;
    i->taken = json_object();
    i->left_out = json_object();
    json_object_foreach (i->states, key, state) {
        if (json_is_null(json_object_get(values, key)))
            json_put(i->left_out, key, json_of_str("the file lacks a secret of it"));
        else
            json_put(whole, key, json_incref(state));
    }
    settings_sort_out(whole, imported_try, env, i->taken, refused);
    json_object_update(i->left_out, refused);
    json_object_foreach (i->left_out, key, state)
        if (env->conf.key_controls_access(key) && !setting_is_set(setting_state(env->stored_settings, key)))
            plan_warn(&i->plan,
                      "%s controls access and is NOT in force: clients that it kept out may get in until you "
                      "set it",
                      key);
    json_decref(refused);
    json_decref(whole);
    json_decref(values);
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
    cautions_put(out, i->plan.warnings);
}

void setting_import_apply(const struct setting_import *i, struct admin_env *env, struct text *cautions)
{
    struct change_plan plan = {0};
    struct io_listener_info listener;
    const char *key;
    json_t *each;
    if (json_object_size(i->taken) && setting_table_load_imported(env->stored_settings))
        cautions_put(cautions, env->reload->warnings);
    json_object_foreach (i->taken, key, each)
        if (setting_unbound_find(env, key, &listener))
            plan_warn(&plan, "%s: %s", key, listener.bind_fault);
    cautions_put(cautions, plan.warnings);
    change_plan_fini(&plan);
}

void setting_import_fini(struct setting_import *i)
{
    json_decref(i->states);
    change_plan_fini(&i->plan);
    json_decref(i->taken);
    json_decref(i->left_out);
}
