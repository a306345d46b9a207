/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/config/config_membership.h"

#include "node/admin/env.h"
#include "node/admin/kit/json.h"
#include "node/admin/nodes/access_copy.h"
#include "node/admin/settings/list_text.h"
#include "node/file/file_replace.h"

#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#define MEMBERSHIP_FILE "cluster_membership"
#define SECRET_FILE     "cluster_secret"

static const char *data_path(char out[PATH_MAX], const char *data_dir, const char *name)
{
    snprintf(out, PATH_MAX, "%s/%s", data_dir, name);
    return out;
}

/* Paths are relative to the data directory, so that it can be moved. */
static bool value_apply(struct config_build *b, const char *key, const json_t *value)
{
    char path[PATH_MAX];
    const char *text = json_string_value(value);
    const struct config_item *item = config_build_item(b, key);
    if (!item || !text)
        return false;
    if (item->origin == CONFIG_FROM_DEFAULT)
        config_build_set(b, CONFIG_FROM_MEMBERSHIP, MEMBERSHIP_ORIGIN, key,
                         item->key->type == CONFIG_PATH ? data_path(path, b->conf->node.data_dir, text)
                                                        : text);
    return true;
}

static void running_values_keep(struct config_build *b, enum config_origin origin)
{
    const struct config *running = b->source->running;
    for (const struct config_item *old = running->items; old < running->items + running->items_n; old++) {
        const struct config_item *item = old->origin == origin ? config_build_item(b, old->path) : NULL;
        if (item && item->origin == CONFIG_FROM_DEFAULT)
            config_build_set(b, origin, old->where, old->path, old->given);
    }
}

/* Applies each member of the JSON object in this file of the data directory, if there is such a file. */
static void values_apply(struct config_build *b, const char *name, enum config_origin origin,
                         bool (*apply)(struct config_build *b, const char *key, const json_t *value),
                         const char *fault)
{
    char path[PATH_MAX];
    const char *key;
    json_t *value;
    if (access(data_path(path, b->conf->node.data_dir, name), F_OK) != 0)
        return;
    json_t *values = json_load_file(path, 0, NULL);
    bool is_good = json_is_object(values);
    json_object_foreach (values, key, value)
        is_good &= apply(b, key, value);
    json_decref(values);
    if (!is_good && b->source->running && b->source->files == CONFIG_FILES_IGNORED)
        running_values_keep(b, origin);
    else if (!is_good)
        config_report_add(b->report, CONFIG_ERROR, path, "", "%s", fault);
}

void config_membership_apply(struct config_build *b)
{
    values_apply(b, MEMBERSHIP_FILE, CONFIG_FROM_MEMBERSHIP, value_apply,
                 "is damaged or cannot be read: it has this node's name and cluster keys");
}

/* `value` is a string, or an array with the names of files. Returns NULL if it is neither. */
static const char *copied_text(struct config_build *b, const struct config_key *key, const json_t *value)
{
    if (!json_is_array(value))
        return json_string_value(value);
    json_t *paths = json_array();
    for (size_t i = 0; i < json_array_size(value) && json_is_string(json_array_get(value, i)); i++)
        json_push(paths, json_sprintf("%s/" ACCESS_COPY_FOLDER "/%s", b->conf->node.data_dir,
                                      json_string_value(json_array_get(value, i))));
    const char *text = NULL;
    if (json_array_size(paths) && json_array_size(paths) == json_array_size(value))
        text = key->type == CONFIG_PATH
                   ? config_arena_str(b->report->arena, json_string_value(json_array_get(paths, 0)))
                   : config_arena_take(b->report->arena, list_text_of_array(paths));
    json_decref(paths);
    return text;
}

static bool copied_apply(struct config_build *b, const char *key, const json_t *value)
{
    const struct config_item *item = config_build_item(b, key);
    const char *text = item ? copied_text(b, item->key, value) : NULL;
    if (text && item->origin == CONFIG_FROM_DEFAULT)
        config_build_set(b, CONFIG_FROM_COPY, ACCESS_COPY_ORIGIN, key, text);
    return text != NULL;
}

void config_access_copy_apply(struct config_build *b)
{
    values_apply(b, ACCESS_COPY_INDEX, CONFIG_FROM_COPY, copied_apply,
                 "is damaged or cannot be read: it has this node's access control");
}

bool config_membership_write(const char *data_dir, const json_t *values, struct bytes secret)
{
    char path[PATH_MAX];
    size_t n;
    if (secret.n && !file_replace(data_path(path, data_dir, SECRET_FILE), secret, 0600))
        return false;
    data_path(path, data_dir, ACCESS_AWAITED_FILE);
    if (!json_object_get(values, "cluster.static.seeds"))
        unlink(path);
    else if (!file_replace(path, bytes_str(""), 0600))
        return false;
    json_t *all = json_deep_copy(values);
    if (secret.n)
        json_put(all, "cluster.secret_file", json_of_str(SECRET_FILE));
    char *text = json_text(all, &n);
    json_decref(all);
    const bool is_written = file_replace(data_path(path, data_dir, MEMBERSHIP_FILE), bytes_of(text, n), 0600);
    free(text);
    return is_written;
}

void config_membership_remove(const char *data_dir)
{
    char path[PATH_MAX];
    unlink(data_path(path, data_dir, MEMBERSHIP_FILE));
    unlink(data_path(path, data_dir, SECRET_FILE));
    unlink(data_path(path, data_dir, ACCESS_AWAITED_FILE));
    file_folder_sync(path);
}
