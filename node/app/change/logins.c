/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/change/logins.h"

#include "node/admin/secrets/setting_section.h"
#include "node/app/change/candidate.h"
#include "node/app/config/settings.h"
#include "node/auth/jwt.h"
#include "node/io/access/authn.h"
#include "node/io/access/authz.h"
#include "node/io/access/http_fetch.h"
#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>

static char *http_server_try(const struct hook_server_conf *conf)
{
    const struct bytes name = bytes_str(SETTING_TRIAL_NAME);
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
    char *why = hook_server_try(server, &client,
                                conf->timeout_ms < SETTING_TRIAL_MS ? conf->timeout_ms : SETTING_TRIAL_MS);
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

static char *server_try(const struct config *conf, const json_t *stored, struct bytes key)
{
    const struct authn_conf authn = authn_conf_of(conf, NULL);
    const struct authz_conf authz = authz_conf_of(conf);
    const struct setting_section *section = setting_member_section((const char *)key.p);
    if (section)
        return section->try_server(json_object_get(stored, (const char *)key.p), conf->rules_link_local);
    if (bytes_starts(key, bytes_str("authentication.jwt")))
        return key_set_try(&authn.jwt);
    return http_server_try(bytes_starts(key, bytes_str("authentication.")) ? &authn.http.server
                                                                           : &authz.server);
}

char *setting_trial_run(const struct config *boot, const char *const *env, const json_t *stored,
                        const char *key)
{
    json_t *keys = json_pack("{sn}", key);
    struct candidate next = candidate_of_change((struct candidate_request){
        .boot = boot, .now = boot, .env = env, .stored = stored, .keys = keys, .tries_keys = true});
    char *why = next.conf ? server_try(next.conf, stored, bytes_str(key)) : NULL;
    candidate_fini(&next);
    json_decref(keys);
    return why;
}
