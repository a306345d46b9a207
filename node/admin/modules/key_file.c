/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the keys of api_key.bootstrap_file in force as the file changes. */
#include "node/admin/accounts/key_file.h"

#include "node/admin/api_parts.h"
#include "node/admin/module.h"
#include "proto/base/mem.h"

#include <stdlib.h>
#include <sys/stat.h>

extern const struct admin_module key_file_module;

struct key_file_state {
    struct key_file file;
    struct stat seen; /* at the last look; zeros if the file was missing */
    bool is_read;     /* that version of the file is in force */
};

enum { ALARM_API_KEY_FILE, ALARM_API_KEY_PUBLIC };
static const struct alarm_help key_file_alarms[] = {
    [ALARM_API_KEY_FILE] =
        {
            "Configuration and certificates",
            "api_key_file",
            LEVEL_WARNING,
            "The node cannot read api_key.bootstrap_file, or a line of it. It refuses the keys that it "
            "cannot read.",
            "Correct the file. The node reads it again by itself.",
        },
    [ALARM_API_KEY_PUBLIC] =
        {
            "Configuration and certificates",
            "api_key_public",
            LEVEL_WARNING,
            "A key in api_key.bootstrap_file has a well-known secret, so whoever reaches the API can use it.",
            "Choose a random secret, in the file and in the programs that use the key.",
        },
    {0},
};

/* Returns true if the file has changed since the last look. */
static bool key_file_look(struct key_file_state *s, const char *path)
{
    const struct stat before = s->seen;
    if (stat(path, &s->seen) != 0)
        s->seen = (struct stat){0};
    return before.st_ino != s->seen.st_ino || before.st_size != s->seen.st_size ||
           before.st_ctim.tv_sec != s->seen.st_ctim.tv_sec ||
           before.st_ctim.tv_nsec != s->seen.st_ctim.tv_nsec;
}

static void key_file_load(struct key_file_state *s, struct admin_env *env)
{
    json_t *before = s->file.keys, *record;
    const char *name;
    key_file_look(s, env->conf.api_key_file);
    key_file_read(&s->file, env->conf.api_key_file);
    s->is_read = true;
    json_object_foreach (s->file.keys, name, record)
        json_put(record, "created_at", json_of_u64((uint64_t)s->seen.st_ctim.tv_sec * 1000));
    if (!json_equal(before, s->file.keys))
        LOG(env->conf.log, LOG_NOTICE, "api key file read keys=%zu", json_object_size(s->file.keys));
    env->api->file_keys = s->file.keys;
    json_decref(before);
}

/* A file that is being written may lack a role or a part of a secret, so it has to be unchanged for a tick.
 */
static void key_file_tick(struct admin_env *env, uint64_t wall_ms)
{
    struct key_file_state *s = module_state(env, &key_file_module);
    if (!s)
        return;
    if (key_file_look(s, env->conf.api_key_file))
        s->is_read = false;
    else if (!s->is_read || *s->file.fault.text)
        key_file_load(s, env);
    if (*s->file.fault.text)
        alarm_on(&env->alarms, wall_ms, &key_file_alarms[ALARM_API_KEY_FILE], NULL,
                 "API keys are left out: %s", s->file.fault.text);
    if (s->file.has_public_secret)
        alarm_on(&env->alarms, wall_ms, &key_file_alarms[ALARM_API_KEY_PUBLIC], NULL,
                 "A key in api_key.bootstrap_file has a well-known secret");
}

static void key_file_on_reload(struct admin_env *env)
{
    struct key_file_state *s = module_state(env, &key_file_module);
    if (s && env->api)
        key_file_load(s, env);
}

static void *key_file_start(struct admin_env *env)
{
    if (!env->conf.api_key_file || !*env->conf.api_key_file)
        return NULL;
    struct key_file_state *s = mem_zalloc(sizeof *s);
    key_file_load(s, env);
    return s;
}

static void key_file_free(struct admin_env *env)
{
    struct key_file_state *s = module_state(env, &key_file_module);
    if (s)
        json_decref(s->file.keys);
    free(s);
}

const struct admin_module key_file_module = {
    .alarms = {key_file_alarms},
    .tick = key_file_tick,
    .on_reload = key_file_on_reload,
    .start = key_file_start,
    .free = key_file_free,
};
