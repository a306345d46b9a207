/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/settings/setting_file.h"

#include "node/file/file_replace.h"

#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

static const char *setting_path(char path[PATH_MAX], const char *data_dir)
{
    snprintf(path, PATH_MAX, "%s/" SETTING_FILE, data_dir);
    return path;
}

json_t *setting_file_read(const char *data_dir)
{
    char path[PATH_MAX];
    if (access(setting_path(path, data_dir), F_OK) != 0)
        return json_object();
    json_t *values = json_load_file(path, 0, NULL);
    if (json_is_object(values))
        return values;
    json_decref(values);
    return NULL;
}

bool setting_file_write(const char *data_dir, const json_t *values)
{
    char path[PATH_MAX];
    size_t n;
    char *text = json_text(values, &n);
    const bool is_written = file_replace(setting_path(path, data_dir), bytes_of(text, n), 0600);
    free(text);
    return is_written;
}
