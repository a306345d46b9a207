/* SPDX-License-Identifier: Apache-2.0 */
#include "node/tenants/record.h"

#include "node/admin/env.h"
#include "node/admin/kit/json.h"
#include "node/core/node.h"
#include "node/kit/merge.h"

#include <ctype.h>
#include <stdio.h>

enum { PAUSE_TICKS = 30 };

/* The hash keeps names apart that differ only in characters which a key cannot have. */
const char *tenant_record_key(char out[SETTING_KEY_MAX + 1], const char *node_name)
{
    snprintf(out, SETTING_KEY_MAX + 1, TENANT_RECORD_PREFIX "%.64s-%08x", node_name,
             (unsigned)merge_hash(bytes_str(node_name)));
    for (char *c = out; *c; c++)
        if (!isalnum((unsigned char)*c) && *c != '.')
            *c = '-';
    return out;
}

static void on_record_stored(void *writer, enum err result)
{
    ((struct tenant_record_writer *)writer)->pause_ticks = result == OK ? 0 : PAUSE_TICKS;
}

static bool tenant_record_is(const struct admin_env *env, const char *key, const char *text)
{
    const char *stored = json_str(setting_state(env->stored_settings, key), "default");
    return strcmp(text, stored ? stored : TENANT_RECORD_EMPTY) == 0;
}

static void tenant_record_put(struct tenant_record_writer *w, struct admin_env *env, const char *key,
                              const char *text)
{
    if (!tenant_record_is(env, key, text))
        setting_put(env->stored_settings, key, json_pack("{sb ss}", "unset", true, "default", text),
                    on_record_stored, w);
}

void tenant_record_update(struct tenant_record_writer *w, struct admin_env *env)
{
    char key[SETTING_KEY_MAX + 1] = TENANT_RECORD_SINGLE;
    const char *wanted = node_settings(env->conf.node)->tenant_record;
    /* While the table's values are not in force, `wanted` may lack entries that the stored record has. */
    if ((w->pause_ticks && --w->pause_ticks) || !wanted || !env->stored_settings || *env->settings_fault)
        return;
    if (env->conf.cluster)
        tenant_record_key(key, node_conf(env->conf.node)->name);
    const bool was_single = env->conf.cluster && tenant_record_is(env, TENANT_RECORD_SINGLE, wanted);
    tenant_record_put(w, env, key, wanted);
    if (was_single)
        tenant_record_put(w, env, TENANT_RECORD_SINGLE, TENANT_RECORD_EMPTY);
}
