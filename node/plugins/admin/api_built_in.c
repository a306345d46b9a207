/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api_call.h"
#include "node/admin/routes.h"
#include "node/bridge/bridge_manager.h"
#include "node/io/access/acl_file.h"
#include "node/io/access/authn.h"
#include "node/io/access/authz.h"
#include "node/rules/admin/rule_registry.h"
#include "proto/base/check.h"

/* The built-in features that are plugins or modules in other brokers, with their state on each node. */

enum built_in_state { BUILT_IN_OFF, BUILT_IN_ON, BUILT_IN_FAILING };

static enum built_in_state on_if(bool is_on)
{
    return is_on ? BUILT_IN_ON : BUILT_IN_OFF;
}

static enum built_in_state health_of(bool is_on, bool is_failing)
{
    return is_on && is_failing ? BUILT_IN_FAILING : on_if(is_on);
}

static bool is_given(const char *text)
{
    return text && *text;
}

static bool key_is_given(const struct admin_conf *conf, const char *key)
{
    for (size_t i = 0; i < conf->settings_n; i++)
        if (strcmp(conf->settings[i].key, key) == 0)
            return is_given(conf->settings[i].value);
    return false;
}

static bool has_login_method(const struct admin_conf *conf, enum vet_step step)
{
    return conf->login_methods >> step & 1;
}

static enum built_in_state bridges_state(const struct bridge_manager *m)
{
    struct bridge_status s;
    bool is_on = false, is_failing = false;
    for (size_t i = 0; bridge_manager_status_at(m, i, &s); i++) {
        is_on |= s.state != BRIDGE_OFF;
        is_failing |= s.state == BRIDGE_DISCONNECTED;
    }
    return health_of(is_on, is_failing);
}

struct built_in {
    const char *name;
    const char *keys; /* a part of the names of its settings */
    enum built_in_state state;
};

static void built_in_push(struct api_call *c, const struct built_in *all, size_t n)
{
    static const char *const states[] = {
        [BUILT_IN_OFF] = "off", [BUILT_IN_ON] = "on", [BUILT_IN_FAILING] = "failing"};
    for (size_t i = 0; i < n; i++) {
        json_t *o = json_object();
        json_put(o, "name", json_of_str(all[i].name));
        json_put(o, "node", json_of_str(api_node_name(c)));
        json_put(o, "state", json_of_str(states[all[i].state]));
        json_put(o, "keys", json_of_str(all[i].keys));
        json_push(c->answer, o);
    }
}

static void access_features_push(struct api_call *c)
{
    const struct admin_conf *a = &c->env->conf;
    struct acl_fault fault;
    const struct built_in all[] = {
        {"auth_built_in_database", "authentication.built_in_database",
         on_if(has_login_method(a, VET_DATABASE))},
        {"auth_password_file", "password_file", on_if(has_login_method(a, VET_PASSWORD_FILE))},
        {"auth_jwt", "authentication.jwt.",
         health_of(has_login_method(a, VET_JWT), authn_is_jwks_failing(a->authn))},
        {"auth_http", "authentication.http.",
         health_of(has_login_method(a, VET_HTTP), authn_is_server_down(a->authn))},
        {"auth_user_sources", "user_sources", on_if(has_login_method(a, VET_SOURCES))},
        {"auth_certificate", "ssl_options.", on_if(has_login_method(a, VET_CERTIFICATE))},
        {"auth_psk", "ssl_options.psk", on_if(has_login_method(a, VET_PSK))},
        {"acl_built_in_database", "authorization.built_in_database", on_if(acl_has_made(a->acl_file))},
        {"acl_file", "authorization.file",
         health_of(key_is_given(a, "authorization.file"), acl_file_is_stale(a->acl_file, &fault))},
        {"acl_http", "authorization.http.", health_of(authz_is_on(a->authz), authz_is_down(a->authz))},
        {"sso_oidc", "dashboard.oidc.", on_if(is_given(a->sso.oidc.issuer))},
        {"sso_proxy", "dashboard.proxy_login.", on_if(a->sso.proxy.from_n != 0)},
    };
    built_in_push(c, all, array_len(all));
}

static void message_features_push(struct api_call *c)
{
    const struct admin_conf *a = &c->env->conf;
    const struct settings *s = node_settings(a->node);
    const struct built_in all[] = {
        {"bridges", "bridges", bridges_state(a->bridges)},
        {"rules", "rule_engine.rules", on_if(rule_registry_count(a->rule_registry) != 0)},
        {"connectors", "rule_engine.connectors",
         on_if(json_object_size(rule_registry_connectors(a->rule_registry)) != 0)},
        {"retainer", "retainer.", on_if(s->retain_available)},
        {"delayed", "delayed.", on_if(s->delayed_available)},
        {"rewrite", "rewrite.", on_if(is_given(s->rewrite_rules))},
        {"auto_subscribe", "auto_subscribe.", on_if(is_given(s->auto_subscribe))},
        {"exclusive_subscription", "mqtt.exclusive_subscription", on_if(s->exclusive_available)},
        {"client_events", "sys_topics.sys_event_messages.", on_if(s->events != 0)},
        {"topic_metrics", "topic_metrics.", on_if(is_given(s->topic_metrics))},
        {"slow_subs", "slow_subs.", on_if(s->slow_subs_ms != 0)},
        {"flapping_detect", "flapping_detect.", on_if(s->flapping_count_max != 0)},
        {"limits", "limits.", on_if(limits_are_on(s->limits))},
        {"overload_protection", "overload_protection.", on_if(s->overload.is_on)},
        {"prometheus", "dashboard.listeners.", BUILT_IN_ON},
    };
    built_in_push(c, all, array_len(all));
}

static void built_in_list(struct api_call *c)
{
    api_reply(c, 200, json_array());
    access_features_push(c);
    message_features_push(c);
}

API_SHAPE(built_in_shape, "built_in_feature", API_HAS("name", STRING, "Such as auth_jwt or delayed"),
          API_HAS("node", STRING, "The node that this row is about"),
          API_HAS_WORD("state", "off|on|failing", "failing: it is on, and its server or file cannot be used"),
          API_HAS("keys", STRING, "A part of the names of its settings"));

const struct api_route api_routes_built_in[] = {
    {.method = API_GET,
     .path = "/built_in_features",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = built_in_list,
     .answer = API_LIST,
     .shape = &built_in_shape,
     .tag = "Plugins",
     .summary = "The features that need no plugin, with their state on each node"},
    {0},
};
