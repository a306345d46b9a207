/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/tenants_loss.h"

#include "node/admin/kit/json.h"
#include "node/admin/secrets/setting_section.h"
#include "node/app/config/config_arena.h"
#include "node/file/file_replace.h"
#include "proto/base/log.h"
#include "proto/topic/attrs.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <unistd.h>

static const char *tenants_path(const struct config *conf)
{
    return config_arena_printf(conf->arena, "%s/tenant_listeners", conf->node.data_dir);
}

/* Returns the key from which the listener has its attributes. */
static const struct config_item *attrs_item(const struct config *conf, const struct config_listener *l)
{
    for (const struct config_item *own = conf->items; own < conf->items + conf->items_n; own++)
        if (own->listener == (size_t)(l - conf->listeners) && !own->is_auto &&
            strcmp(strrchr(own->path, '.'), ".client_attrs") == 0)
            return own;
    return config_item_find(conf, "mqtt.client_attrs");
}

static json_t *tenant_listeners(const struct config *conf)
{
    json_t *ids = json_object();
    for (const struct config_listener *l = conf->listeners; l < conf->listeners + conf->listeners_n; l++)
        if (l->enable && l->has_tenants)
            json_put(ids, l->id, json_boolean(config_item_is_local(attrs_item(conf, l))));
    return ids;
}

/* Takes `before`. */
static const char *loss_find(json_t *before, const struct config *next, enum tenants_change change)
{
    const char *fault = NULL;
    for (size_t i = 0; !fault && i < next->listeners_n; i++) {
        const struct config_listener *l = &next->listeners[i];
        if (!l->enable || l->has_tenants || !json_object_get(before, l->id))
            continue;
        const struct config_item *item = attrs_item(next, l);
        const bool is_empty_map = *item->text && !l->client_attrs.list;
        const bool is_key_lost = item->origin == CONFIG_FROM_DEFAULT && json_bool(before, l->id, false);
        if (change == TENANTS_IMPORT)
            fault =
                config_arena_printf(next->arena, "it would turn off the tenants of the listener %s", l->id);
        else if (!is_empty_map && (change == TENANTS_SET || config_item_is_local(item) || is_key_lost))
            fault = config_arena_printf(next->arena,
                                        "%s: the listener %s would lose its tenants: keep the attribute "
                                        "tenant, or first set client_attrs to {} to turn tenants off",
                                        item->path, l->id);
    }
    json_decref(before);
    return fault;
}

const char *tenants_loss_check(const struct config *now, const struct config *next,
                               enum tenants_change change)
{
    return loss_find(tenant_listeners(now), next, change);
}

const char *tenants_loss_check_start(const struct config *next)
{
    const char *path = tenants_path(next);
    json_t *before = access(path, F_OK) == 0 ? json_load_file(path, 0, NULL) : json_object();
    if (json_is_object(before))
        return loss_find(before, next, TENANTS_RELOAD);
    json_decref(before);
    return config_arena_printf(next->arena, "%s: cannot be read: check client_attrs, and delete this file",
                               path);
}

void tenants_loss_note(const struct config *conf, struct log_sink *log)
{
    const char *path = tenants_path(conf);
    json_t *ids = tenant_listeners(conf);
    size_t n;
    char *text = json_text(ids, &n);
    const bool is_noted = json_object_size(ids) ? file_replace(path, bytes_of(text, n), 0600)
                                                : unlink(path) == 0 || errno == ENOENT;
    if (!is_noted)
        LOG(log, LOG_ERROR, "config tenants not noted file=%s errno=%d", path, errno);
    free(text);
    json_decref(ids);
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

static bool attrs_have_tenant(const json_t *attrs)
{
    json_t *parsed = json_is_string(attrs) ? config_yaml_map(json_string_value(attrs)) : NULL;
    const bool has_tenant = json_object_get(parsed ? parsed : attrs, ATTR_TENANT) != NULL;
    json_decref(parsed);
    return has_tenant;
}

bool tenants_loss_in_setting(const json_t *values, const char *key, const json_t *imported)
{
    const json_t *present = json_object_get(values, key),
                 *inherited = json_object_get(values, "mqtt.client_attrs");
    const json_t *before = client_attrs_in(key, present), *after = client_attrs_in(key, imported);
    const bool is_new_listener = !present && setting_section_kind(key) == SECTION_LISTENER;
    return (before || after) && !is_new_listener && attrs_have_tenant(before ? before : inherited) &&
           !attrs_have_tenant(after ? after : inherited);
}
