/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/settings/setting_file.h"

#include "node/admin/settings/setting_guard.h"
#include "node/file/file_replace.h"

#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

static const char *setting_path(char path[PATH_MAX], const char *data_dir)
{
    snprintf(path, PATH_MAX, "%s/" SETTING_FILE, data_dir);
    return path;
}

json_t *setting_guards_added(const json_t *by_key)
{
    json_t *all = json_object(), *each;
    const char *key;
    json_object_foreach ((json_t *)(uintptr_t)by_key, key, each) {
        const char *guard = setting_guard_find(bytes_str(key));
        json_put(all, key, json_incref(each));
        if (guard)
            json_put(all, guard, json_incref(each));
    }
    return all;
}

json_t *setting_file_read(const char *data_dir)
{
    char path[PATH_MAX];
    if (access(setting_path(path, data_dir), F_OK) != 0)
        return json_object();
    json_t *values = json_load_file(path, 0, NULL), *value;
    const char *key;
    void *next;
    json_object_foreach_safe (values, next, key, value) {
        if (setting_is_guard(bytes_str(key)))
            json_object_del(values, key);
    }
    if (json_is_object(values))
        return values;
    json_decref(values);
    return NULL;
}

bool setting_file_write(const char *data_dir, const json_t *values)
{
    char path[PATH_MAX];
    size_t n;
    json_t *guarded = setting_guards_added(values);
    char *text = json_text(guarded, &n);
    json_decref(guarded);
    const bool is_written = file_replace(setting_path(path, data_dir), bytes_of(text, n), 0600);
    free(text);
    return is_written;
}

static const char *awaited_path(char path[PATH_MAX], const char *data_dir)
{
    snprintf(path, PATH_MAX, "%s/" SETTING_AWAITED_FILE, data_dir);
    return path;
}

bool settings_are_awaited(const char *data_dir)
{
    char path[PATH_MAX];
    return access(awaited_path(path, data_dir), F_OK) == 0;
}

bool settings_await_begin(const char *data_dir)
{
    char path[PATH_MAX];
    return file_replace(awaited_path(path, data_dir), bytes_str(""), 0600);
}

void settings_await_end(const char *data_dir)
{
    char path[PATH_MAX];
    unlink(awaited_path(path, data_dir));
}
