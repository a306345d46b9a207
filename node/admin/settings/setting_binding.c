/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/settings/setting_binding.h"

#include "node/admin/secrets/json_diff.h"
#include "node/admin/secrets/secret_binding.h"
#include "node/admin/secrets/setting_section.h"
#include "node/admin/settings/setting_table.h"
#include "proto/base/mem.h"

#include <stdio.h>

static bool is_blank(const json_t *value)
{
    const char *text = json_string_value(value);
    return text ? !*text || strcmp(text, "[]") == 0 : json_is_array(value) && !json_array_size(value);
}

/* Returns {PATH: {"value", "setting"}} of the fields in the section that are not blank. The values are
 * sorted, so a single key comes after its section, and replaces the section's field. */
static json_t *section_fields(const json_t *values, const char *section)
{
    const size_t n = strlen(section);
    json_t *fields = json_object(), *value;
    const char *key;
    json_object_foreach ((json_t *)(uintptr_t)values, key, value) {
        if (strncmp(key, section, n) != 0 || (key[n] && key[n] != '.'))
            continue;
        json_t *own = json_diff(key + n + (key[n] == '.'), NULL, value);
        for (size_t i = 0; i < json_array_size(own); i++) {
            const struct json_diff_field f = json_diff_at(own, i);
            if (is_blank(f.after))
                json_object_del(fields, f.path);
            else
                json_put(fields, f.path, json_pack("{sO ss}", "value", f.after, "setting", key));
        }
        json_decref(own);
    }
    return fields;
}

static bool is_same(const json_t *a, const json_t *b, const char *member)
{
    return json_equal(json_object_get(a, member), json_object_get(b, member));
}

/* Whether the caller has given the secret for this address. An import has to bring both. It fills the gaps of
 * its file with this node's secrets, so a secret that stays the same is not given. */
static bool is_given_for(const struct config_change *change, const json_t *secret, bool is_kept,
                         const json_t *address)
{
    if (!json_object_get(change->keys, json_str(secret, "setting")))
        return false;
    return change->way == CHANGE_SET || (change->way == CHANGE_IMPORT && !is_kept &&
                                         json_object_get(change->keys, json_str(address, "setting")));
}

/* Returns the path of an address that another setting gives to a secret, and that is new to the secret, or
 * NULL. */
static const char *foreign_address(const struct config_change *change, const char *section, const char *path,
                                   const json_t *before, json_t *after)
{
    const json_t *secret = json_object_get(after, path);
    const bool is_kept = is_same(json_object_get(before, path), secret, "value");
    const bool was_in_force = is_same(json_object_get(before, path), secret, "setting") &&
                              (is_kept || change->way != CHANGE_IMPORT);
    const char *name;
    json_t *field;
    json_object_foreach (after, name, field)
        if (!is_same(field, secret, "setting") && binding_binds(section, path, name) &&
            !is_given_for(change, secret, is_kept, field) &&
            !(was_in_force && is_same(json_object_get(before, name), field, "value")))
            return name;
    return NULL;
}

char *setting_binding_check(const struct setting_change_view *change)
{
    char section[SETTING_KEY_MAX + 1], secret[sizeof section + JSON_DIFF_PATH_MAX];
    snprintf(section, sizeof section, "%.*s", (int)setting_section_length(change->key), change->key);
    json_t *before = section_fields(change->before, section), *after = section_fields(change->after, section),
           *field;
    struct text why = {0};
    const char *path, *address;
    json_object_foreach (after, path, field) {
        snprintf(secret, sizeof secret, "%s.%s", section, path);
        if (why.n || !change->is_secret(secret))
            continue;
        if ((address = foreign_address(change->whole, section, path, before, after)))
            text_printf(
                &why, "%s: was not given for this %s; remove the secret first, and enter it again afterwards",
                secret, address);
    }
    char *fault = why.n ? mem_dup(why.p, why.n) : NULL;
    text_fini(&why);
    json_decref(after);
    json_decref(before);
    return fault;
}

bool setting_binding_has_moved(const struct setting_change_view *change)
{
    const char *key = change->key, *rest = key + setting_section_length(key);
    const json_t *before = json_object_get(change->before, key), *after = json_object_get(change->after, key);
    if (setting_section_kind(key) == SECTION_LOGIN)
        return after && binding_has_moved(before, after);
    return json_is_string(after) && *rest && binding_is_address(rest + 1) && !json_equal(before, after);
}
