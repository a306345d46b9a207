/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/tenants_loss.h"

#include "node/admin/kit/json.h"
#include "node/admin/secrets/setting_section.h"
#include "node/app/config/config_arena.h"
#include "node/app/config/config_tenants.h"
#include "node/file/file_replace.h"
#include "proto/base/log.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <unistd.h>

static const char *tenants_path(const struct config *conf)
{
    return config_arena_printf(conf->arena, "%s/tenant_listeners", conf->node.data_dir);
}

static json_t *tenant_listeners(const struct config *conf)
{
    json_t *ids = json_object();
    for (const struct config_listener *l = conf->listeners; l < conf->listeners + conf->listeners_n; l++)
        if (l->has_tenants && config_listener_is_defined(conf, l))
            json_put(ids, l->id, json_boolean(config_item_is_local(config_attrs_item(conf, l))));
    return ids;
}

/* Takes `before`. */
static const char *loss_find(json_t *before, const struct config *next, enum tenants_change change)
{
    const char *fault = NULL;
    for (size_t i = 0; !fault && i < next->listeners_n; i++) {
        const struct config_listener *l = &next->listeners[i];
        if (l->has_tenants || !json_object_get(before, l->id) || !config_listener_is_defined(next, l))
            continue;
        const struct config_item *item = config_attrs_item(next, l);
        const bool is_key_lost = item->origin == CONFIG_FROM_DEFAULT && json_bool(before, l->id, false);
        if (change == TENANTS_IMPORT)
            fault =
                config_arena_printf(next->arena, "it would turn off the tenants of the listener %s", l->id);
        else if (!config_attrs_are_off(item) &&
                 (change == TENANTS_SET || config_item_is_local(item) || is_key_lost))
            fault = config_arena_printf(next->arena,
                                        "%s: the listener %s would lose its tenants: keep the attribute "
                                        "tenant, or first set client_attrs to {} to turn tenants off",
                                        item->path, l->id);
    }
    json_decref(before);
    return fault;
}

/* An import may bring a new listener for back ends, but gives the clients of no present one all tenants. */
static const char *opening_find(const struct config *now, const struct config *next)
{
    for (size_t i = 0; now->tenant_roots.n && i < next->listeners_n; i++) {
        const struct config_listener *l = &next->listeners[i], *old = config_listener_find(now, l->id);
        if (l->all_tenants && !l->has_tenants && old && !old->all_tenants &&
            config_listener_is_defined(now, old))
            return config_arena_printf(next->arena,
                                       "it would open the topics of all tenants to the listener %s", l->id);
    }
    return NULL;
}

const char *tenants_loss_check(const struct config *now, const struct config *next,
                               enum tenants_change change)
{
    const char *fault = loss_find(tenant_listeners(now), next, change);
    return fault || change != TENANTS_IMPORT ? fault : opening_find(now, next);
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

bool tenants_loss_in_setting(const json_t *values, const char *key, const json_t *imported)
{
    const json_t *present = json_object_get(values, key),
                 *inherited = json_object_get(values, "mqtt.client_attrs");
    const json_t *before = client_attrs_in(key, present), *after = client_attrs_in(key, imported);
    const bool is_new_listener = !present && setting_section_kind(key) == SECTION_LISTENER;
    return (before || after) && !is_new_listener && config_attrs_name_tenant(before ? before : inherited) &&
           !config_attrs_name_tenant(after ? after : inherited);
}
