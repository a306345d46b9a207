/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/setting_trial.h"

#include "node/admin/kit/json.h"
#include "node/app/config/settings.h"
#include "node/auth/jwt.h"
#include "node/io/access/authn.h"
#include "node/io/access/authz.h"
#include "node/io/access/http_fetch.h"
#include "node/io/sources/trial.h"
#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define TRIAL_NAME "covey-trial"
enum { TRIAL_MS = 3000 };

static char *http_server_try(const struct hook_server_conf *conf)
{
    const struct bytes name = bytes_str(TRIAL_NAME);
    const struct hook_values client = {.client_id = name,
                                       .username = name,
                                       .password = name,
                                       .peerhost = bytes_str("127.0.0.1"),
                                       .topic = name,
                                       .action = bytes_str("publish"),
                                       .qos = bytes_str("0"),
                                       .retain = bytes_str("false")};
    if (!*conf->url)
        return NULL;
    struct hook_server *server = hook_server_new(conf, NULL);
    char *why = hook_server_try(server, &client, conf->timeout_ms < TRIAL_MS ? conf->timeout_ms : TRIAL_MS);
    hook_server_thread_end();
    hook_server_free(server);
    return why;
}

static char *key_set_try(const struct authn_jwt_conf *conf)
{
    static const bool is_stopping = false;
    char status[32];
    if (!*conf->jwks_url)
        return NULL;
    struct http_fetched r = http_fetch_run(&(struct http_fetch){.url = conf->jwks_url,
                                                                .cafile = conf->jwks_cafile,
                                                                .proxy = conf->jwks_proxy,
                                                                .accept = "application/json",
                                                                .is_stopping = &is_stopping});
    const char *why = r.error ? r.error : status;
    snprintf(status, sizeof status, "status %ld", r.status);
    struct jwt_keys *keys =
        !r.error && r.status == 200 ? jwt_keys_of_published_jwks(bytes_of(r.body, r.body_n), &why) : NULL;
    char *copy = keys ? NULL : mem_text(why);
    jwt_keys_free(keys);
    http_fetched_fini(&r);
    return copy;
}

static void on_no_job(void *set, struct pool_job *j)
{
    (void)set, (void)j;
}

/* The pool's threads never start: this one asks. */
static char *source_record_try(const json_t *record, bool allows_link_local)
{
    const struct bytes name = bytes_str(TRIAL_NAME);
    const struct login client = {{[LOGIN_USERNAME] = name,
                                  [LOGIN_CLIENT_ID] = name,
                                  [LOGIN_PEERHOST] = bytes_str("127.0.0.1"),
                                  [LOGIN_CERT_NAME] = name,
                                  [LOGIN_PASSWORD] = name}};
    size_t n;
    json_t *all = json_pack("{sO}", "trial", record);
    char *text = json_text(all, &n), *why = NULL;
    struct hook_pool *pool = source_set_new(&(struct source_set_conf){
        .text = text, .allows_link_local = allows_link_local, .run = on_no_job, .drop = on_no_job});
    json_t *answer = pool ? source_trial_run(hook_pool_ctx(pool), &client) : NULL;
    const json_t *steps = json_object_get(answer, "steps");
    for (size_t i = 0; !why && i < json_array_size(steps); i++)
        if (json_str(json_array_get(steps, i), "error"))
            why = mem_text(json_str(json_array_get(steps, i), "error"));
    json_decref(answer);
    hook_pool_free(pool);
    free(text);
    json_decref(all);
    return why;
}

/* A source with users is not asked for the ACL of an unknown client, so a second trial leaves the users out.
 */
static char *user_source_try(const json_t *section, bool allows_link_local)
{
    json_t *record = json_deep_copy(section);
    json_put(record, "request_timeout", json_integer(TRIAL_MS));
    char *why = source_record_try(record, allows_link_local);
    json_put(record, "authenticate", json_false());
    why = why ? why : source_record_try(record, allows_link_local);
    json_decref(record);
    return why;
}

static char *server_try(const struct config *conf, const json_t *stored, struct bytes key)
{
    const struct authn_conf authn = authn_conf_of(conf, NULL);
    const struct authz_conf authz = authz_conf_of(conf);
    if (bytes_starts(key, bytes_str("user_sources.")))
        return user_source_try(json_object_get(stored, (const char *)key.p), conf->rules_link_local);
    if (bytes_starts(key, bytes_str("authentication.jwt")))
        return key_set_try(&authn.jwt);
    return http_server_try(bytes_starts(key, bytes_str("authentication.")) ? &authn.http.server
                                                                           : &authz.server);
}

char *setting_trial_run(const struct config *boot, const char *const *env, const json_t *stored,
                        const char *key)
{
    const struct config_source source = {.file = boot->file,
                                         .env = env,
                                         .is_root = geteuid() == 0,
                                         .files = CONFIG_FILES_IGNORED,
                                         .stored = stored,
                                         .tried_key = key};
    struct config_report report;
    config_report_init(&report);
    struct config *conf = config_load(&source, &report);
    char *why = conf ? server_try(conf, stored, bytes_str(key)) : NULL;
    config_free(conf);
    config_report_fini(&report);
    return why;
}
