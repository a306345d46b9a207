/* SPDX-License-Identifier: Apache-2.0 */
#include "node/users/switch_file.h"

#include "node/admin/kit/json.h"
#include "node/file/file_replace.h"

#include <limits.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

/* The state that the file lacks: a bit for each switch, and the bit SWITCHES. 0: the file is current. */
static atomic_uint unwritten_switches;

const char *switch_name(enum device_switch s)
{
    return s == SWITCH_AUTHENTICATION ? "authentication" : "authorization";
}

const char *switch_key(enum device_switch s)
{
    return s == SWITCH_AUTHENTICATION ? "authentication.built_in_database"
                                      : "authorization.built_in_database";
}

enum device_switch switch_find(struct bytes name)
{
    enum device_switch s = 0;
    while (s < SWITCHES && !bytes_eq(name, bytes_str(switch_name(s))))
        s++;
    return s;
}

static const char *path_of(char path[PATH_MAX], const char *data_dir)
{
    snprintf(path, PATH_MAX, "%s/device_switches", data_dir);
    return path;
}

void switch_file_read(const char *data_dir, bool is_on[SWITCHES])
{
    char path[PATH_MAX];
    const unsigned unwritten = atomic_load(&unwritten_switches);
    const bool exists = data_dir && access(path_of(path, data_dir), F_OK) == 0;
    json_t *all = exists ? json_load_file(path, 0, NULL) : NULL;
    for (enum device_switch s = 0; s < SWITCHES; s++)
        is_on[s] = unwritten ? unwritten >> s & 1 : exists && json_bool(all, switch_name(s), true);
    json_decref(all);
}

bool switch_file_write(const char *data_dir, const bool is_on[SWITCHES])
{
    char path[PATH_MAX];
    json_t *all = json_object();
    size_t n;
    unsigned bits = 1u << SWITCHES;
    for (enum device_switch s = 0; s < SWITCHES; s++) {
        json_put(all, switch_name(s), json_boolean(is_on[s]));
        bits |= is_on[s] ? 1u << s : 0;
    }
    char *text = json_text(all, &n);
    json_decref(all);
    const bool is_written = file_replace(path_of(path, data_dir), bytes_of(text, n), 0600);
    free(text);
    atomic_store(&unwritten_switches, is_written ? 0 : bits);
    return is_written;
}

void switch_file_retry(const char *data_dir)
{
    bool is_on[SWITCHES];
    if (!atomic_load(&unwritten_switches))
        return;
    switch_file_read(data_dir, is_on);
    switch_file_write(data_dir, is_on);
}
