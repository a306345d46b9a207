/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/settings/setting_try.h"

#include "node/admin/api_parts.h"
#include "node/admin/secrets/setting_section.h"
#include "node/admin/settings/setting_table.h"
#include "proto/base/mem.h"

#include <fnmatch.h>
#include <stdlib.h>

struct setting_try {
    struct api_call *call;
    const char *key;
    json_t *values;
    char **warning;
};

static bool key_names_server(const char *key)
{
    const struct setting_section *section = setting_member_section(key);
    return setting_section_kind(key) == SECTION_LOGIN || (section && section->try_server) ||
           fnmatch("auth*.http.*", key, 0) == 0 || fnmatch("authentication.jwt.jwks_*", key, 0) == 0;
}

static void setting_try_work(void *arg)
{
    const struct setting_try *t = arg;
    const struct admin_conf *conf = &t->call->env->conf;
    struct text sentence = {0};
    if (__atomic_load_n(&t->call->api->is_stopping, __ATOMIC_RELAXED))
        return;
    char *why = conf->settings_try(conf->reload_ctx, t->values, t->key);
    if (!why)
        return;
    text_add(&sentence, "The server has failed a trial from this node: ");
    text_shown(&sentence, bytes_str(why));
    *t->warning = mem_dup(sentence.p, sentence.n);
    text_fini(&sentence);
    free(why);
}

static void setting_try_done(void *arg)
{
    struct setting_try *t = arg;
    struct api_call *c = t->call;
    json_decref(t->values);
    free(t);
    api_call_wake(c);
}

bool setting_try_begin(struct api_call *c, const char *key, const json_t *state, char **warning)
{
    if (!setting_is_set(state) || !key_names_server(key))
        return false;
    struct setting_try *t = mem_alloc(sizeof *t);
    *t = (struct setting_try){c, key, setting_values(c->api->settings, key, state), warning};
    if (offload_run(c->api->trials, setting_try_work, setting_try_done, t))
        return true;
    *warning = mem_text("The server was not tried: too many trials are under way.");
    json_decref(t->values);
    free(t);
    return false;
}
