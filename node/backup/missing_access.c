/* SPDX-License-Identifier: Apache-2.0 */
#include "node/backup/missing_access.h"

#include "node/admin/fan.h"
#include "node/admin/settings/drift.h"
#include "node/admin/settings/setting_status.h"
#include "node/file/file_replace.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

static const char *access_mark_path(char out[PATH_MAX], const char *data_dir)
{
    snprintf(out, PATH_MAX, "%s/" RESTORED_ACCESS_FILE, data_dir);
    return out;
}

static bool controls_access(const struct admin_setting *m)
{
    return m && m->decides_access && m->compared && !drift_restricts_nobody(m->key, bytes_str(m->value));
}

json_t *missing_access_list(const struct admin_env *env)
{
    const struct admin_conf *conf = &env->conf;
    json_t *keys = missing_access_check(env);
    keys = keys ? keys : json_array();
    for (const struct admin_setting *m = conf->settings; m < conf->settings + conf->settings_n; m++)
        if (m->own && controls_access(m))
            fan_name_put(keys, m->key);
    return keys;
}

bool missing_access_mark(const char *data_dir, const json_t *keys)
{
    char path[PATH_MAX];
    size_t n;
    access_mark_path(path, data_dir);
    if (!json_array_size(keys))
        return unlink(path) == 0 ? file_folder_sync(path) : errno == ENOENT;
    char *text = json_text(keys, &n);
    const bool is_written = file_replace(path, bytes_of(text, n), 0600);
    free(text);
    return is_written;
}

json_t *missing_access_check(const struct admin_env *env)
{
    char path[PATH_MAX];
    const char *data_dir = env->conf.data_dir;
    if (!data_dir || (access(access_mark_path(path, data_dir), F_OK) != 0 && errno == ENOENT))
        return NULL;
    json_t *marked = json_load_file(path, 0, NULL), *unset = json_array();
    bool is_understood = json_is_array(marked);
    for (size_t i = 0; i < json_array_size(marked); i++) {
        const char *key = json_string_value(json_array_get(marked, i));
        is_understood &= key != NULL;
        if (key && !controls_access(admin_setting_find(env, key)))
            fan_name_put(unset, key);
    }
    json_decref(marked);
    if (!is_understood || json_array_size(unset))
        return unset;
    json_decref(unset);
    (void)missing_access_mark(data_dir, NULL); /* a file that stays is checked again at the next start */
    return NULL;
}

bool missing_access_is_awaited(const struct admin_env *env)
{
    json_t *keys = missing_access_check(env);
    const bool is_awaited = keys != NULL;
    json_decref(keys);
    return is_awaited;
}
