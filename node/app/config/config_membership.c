/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/config/config_membership.h"

#include "node/admin/env.h"
#include "node/admin/kit/json.h"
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
static bool value_apply(struct config_build *b, const char *key, const char *text)
{
    char path[PATH_MAX];
    const struct config_item *item = config_build_item(b, key);
    if (!item || !text)
        return false;
    if (item->origin == CONFIG_FROM_DEFAULT)
        config_build_set(b, CONFIG_FROM_ENV, MEMBERSHIP_ORIGIN, key,
                         item->key->type == CONFIG_PATH ? data_path(path, b->conf->node.data_dir, text)
                                                        : text);
    return true;
}

void config_membership_apply(struct config_build *b)
{
    char path[PATH_MAX];
    const char *key;
    json_t *value;
    if (access(data_path(path, b->conf->node.data_dir, MEMBERSHIP_FILE), F_OK) != 0)
        return;
    json_t *values = json_load_file(path, 0, NULL);
    bool is_good = json_is_object(values);
    json_object_foreach (values, key, value)
        is_good &= value_apply(b, key, json_string_value(value));
    json_decref(values);
    if (!is_good)
        config_report_add(b->report, CONFIG_ERROR, path, "",
                          "is damaged or cannot be read: it has this node's name and cluster keys");
}

bool config_membership_write(const char *data_dir, const json_t *values, struct bytes secret)
{
    char path[PATH_MAX];
    size_t n;
    if (secret.n && !file_replace(data_path(path, data_dir, SECRET_FILE), secret, 0600))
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
    file_folder_sync(path);
}
