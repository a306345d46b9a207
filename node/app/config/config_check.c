/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/config/config_build.h"

#include "node/app/config/settings.h"
#include "node/change/auto_subscribe.h"
#include "node/change/rewrite.h"
#include "node/io/access/authn_files.h"
#include "node/io/access/authn_jwt.h"
#include "node/io/access/http_fetch.h"
#include "node/io/unix_socket.h"
#include "node/kit/ip_net.h"
#include "node/kit/node_name.h"
#include "node/watch/topic_metrics.h"
#include "proto/base/check.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

void config_build_note(struct config_build *b, enum config_severity severity, const struct config_item *item,
                       const char *message)
{
    const char *where = item->origin == CONFIG_FROM_DEFAULT ? "" : item->where;
    config_report_add(b->report, severity, where, item->path, "%s", message);
}

/* A certificate or key: a regular file that can be read. */
static void path_is_file_check(struct config_build *b, const struct config_item *item, const char *path)
{
    struct stat st;
    int trouble = 0;
    if (*path == 0 || b->source->files != CONFIG_FILES_CHECKED)
        return;
    if (stat(path, &st) != 0 || access(path, R_OK) != 0)
        trouble = errno;
    else if (!S_ISREG(st.st_mode))
        trouble = EINVAL;
    if (trouble)
        config_build_note(b, CONFIG_ERROR, item,
                          config_arena_printf(b->report->arena, "cannot read %s: %s", path,
                                              trouble == EINVAL ? "not a file" : strerror(trouble)));
}

void config_build_file_check(struct config_build *b, const struct config_item *item)
{
    path_is_file_check(b, item, item->text);
}

static void jwt_texts_check(struct config_build *b, size_t other_keys_n)
{
    const struct authn_jwt_conf jwt = authn_conf_of(b->conf, NULL).jwt;
    const struct config_item *item =
        config_build_item(b, *jwt.secret ? "authentication.jwt.secret" : "authentication.jwt.public_key");
    const char *why;
    jwt_keys_free(authn_jwt_keys_of_text(&jwt, &why));
    if (*item->text && (other_keys_n || (*jwt.secret && *jwt.public_key)))
        why = "cannot be set together with another secret, key or URL of jwt";
    if (why)
        config_build_note(b, CONFIG_ERROR, item, why);
}

static void jwt_files_check(struct config_build *b)
{
    static const char *const files[] = {"authentication.jwt.secret_file",
                                        "authentication.jwt.public_key_file", "authentication.jwt.jwks_file"};
    const struct config_list *claims = &b->conf->auth.jwt_verify_claims;
    const char *fault;
    size_t n = 0;
    for (size_t i = 0; i < array_len(files); i++) {
        const struct config_item *item = config_build_item(b, files[i]);
        config_build_file_check(b, item);
        n += *item->text != 0;
        if (*item->text && n > 1)
            config_build_note(b, CONFIG_ERROR, item,
                              "is one file too many: one of the files of jwt is enough");
    }
    const struct config_item *url = config_build_item(b, "authentication.jwt.jwks_url");
    fault = !*b->conf->auth.jwt_jwks_url ? NULL
            : n                          ? "cannot be set together with a file of jwt"
                                         : http_fetch_url_judge(b->conf->auth.jwt_jwks_url);
    if (fault)
        config_build_note(b, CONFIG_ERROR, url, fault);
    jwt_texts_check(b, n + (*url->text != 0));
    config_build_file_check(b, config_build_item(b, "authentication.jwt.jwks_cacertfile"));
    if ((fault = http_fetch_proxy_judge(b->conf->auth.jwt_jwks_proxy)))
        config_build_note(b, CONFIG_ERROR, config_build_item(b, "authentication.jwt.jwks_proxy"), fault);
    const struct authn_conf authn = authn_conf_of(b->conf, NULL);
    if (authn_jwt_admits_strangers(&authn.jwt))
        config_build_note(b, CONFIG_WARNING, url,
                          "admits every token that these keys have signed, also one for another service or "
                          "tenant: set iss and aud in verify_claims, or allow_any_audience");
    for (size_t i = 0; i < claims->n; i++)
        if ((fault = authn_jwt_claim_judge(claims->v[i])))
            config_build_note(b, CONFIG_ERROR, config_build_item(b, "authentication.jwt.verify_claims"),
                              config_arena_printf(b->report->arena, "\"%s\" %s", claims->v[i], fault));
}

void config_socket_path_check(struct config_build *b, const struct config_item *item)
{
    if (!unix_socket_path_fits(item->text))
        config_build_note(b, CONFIG_ERROR, item,
                          config_arena_printf(b->report->arena,
                                              "the path of a socket has at most %zu bytes: %s",
                                              sizeof((struct sockaddr_un *)0)->sun_path - 1, item->text));
}

static void node_check(struct config_build *b)
{
    const struct config_node *node = &b->conf->node;
    if (!node_name_is_valid(node->name))
        config_build_note(b, CONFIG_ERROR, config_build_item(b, "node.name"),
                          "must be name@host without blanks, quotes, /, + or #");
    config_socket_path_check(b, config_build_item(b, "node.ctl_socket"));
}

/* Paths that must lead somewhere. */
static void paths_check(struct config_build *b)
{
    static const char *const paths[] = {"node.data_dir", "node.ctl_socket", "node.pid_file", "log.file"};
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        const struct config_item *item = config_build_item(b, paths[i]);
        if (*item->text == 0)
            config_build_note(b, CONFIG_ERROR, item, "must not be empty");
    }
}

static void mqtt_check(struct config_build *b)
{
    const struct config_mqtt *m = &b->conf->mqtt;
    if (m->receive_maximum > m->max_awaiting_rel)
        config_build_note(b, CONFIG_WARNING, config_build_item(b, "mqtt.receive_maximum"),
                          "is more than mqtt.max_awaiting_rel; the lower of the two is in force");
    if (m->server_keepalive_ms % 1000)
        config_build_note(b, CONFIG_ERROR, config_build_item(b, "mqtt.server_keepalive"),
                          "must be whole seconds");
    if (m->keepalive_multiplier_percent < 150)
        config_build_note(b, CONFIG_WARNING, config_build_item(b, "mqtt.keepalive_multiplier"),
                          "is less than the 1.5 that MQTT lets clients rely on");
}

static void bind_taken(struct config_build *b, const char *path, const struct config_http *http,
                       const char *by, const char *by_text)
{
    config_build_note(b, CONFIG_ERROR, config_build_item(b, path),
                      config_arena_printf(b->report->arena, "%s is taken by the listener %s on %s",
                                          http->bind_text, by, by_text));
}

static void http_bind_check(struct config_build *b, const char *path, const struct config_http *http)
{
    for (size_t i = 0; i < b->conf->listeners_n; i++) {
        const struct config_listener *l = &b->conf->listeners[i];
        if (l->enable && l->bind.len && config_addr_collides(&l->bind, &http->bind) &&
            !config_listener_blame(b, i, http == &b->conf->api_v4 ? "api_v4" : "the dashboard",
                                   http->bind_text))
            bind_taken(b, path, http, l->id, l->bind_text);
    }
}

static void https_check(struct config_build *b)
{
    const struct config_http *http = &b->conf->http, *https = &b->conf->https;
    static const char bind[] = "dashboard.listeners.https.bind";
    const struct config_item *certfile = config_build_item(b, "dashboard.listeners.https.certfile");
    const struct config_item *keyfile = config_build_item(b, "dashboard.listeners.https.keyfile");
    http_bind_check(b, bind, https);
    if (http->enable && config_addr_collides(&http->bind, &https->bind))
        bind_taken(b, bind, https, "dashboard.listeners.http", http->bind_text);
    if (!*certfile->text)
        config_build_note(b, CONFIG_ERROR, certfile, "must be given, since the listener is enabled");
    else if (!*keyfile->text)
        config_build_note(b, CONFIG_ERROR, keyfile, "must be given with certfile");
    config_build_file_check(b, certfile);
    config_build_file_check(b, keyfile);
}

static void api_v4_check(struct config_build *b)
{
    const struct config *conf = b->conf;
    static const char bind[] = "api_v4.bind";
    http_bind_check(b, bind, &conf->api_v4);
    if (conf->http.enable && config_addr_collides(&conf->http.bind, &conf->api_v4.bind))
        bind_taken(b, bind, &conf->api_v4, "dashboard.listeners.http", conf->http.bind_text);
    if (conf->https.enable && config_addr_collides(&conf->https.bind, &conf->api_v4.bind))
        bind_taken(b, bind, &conf->api_v4, "dashboard.listeners.https", conf->https.bind_text);
}

static void http_check(struct config_build *b)
{
    if (b->conf->http.enable)
        http_bind_check(b, "dashboard.listeners.http.bind", &b->conf->http);
    if (b->conf->http.enable && !b->conf->https.enable && !config_addr_is_loopback(&b->conf->http.bind))
        config_build_note(b, CONFIG_WARNING, config_build_item(b, "dashboard.listeners.http.bind"),
                          "can be reached from other machines, and passwords go there in clear text: use "
                          "dashboard.listeners.https, or ssh -L");
    if (b->conf->https.enable)
        https_check(b);
    if (b->conf->api_v4.enable)
        api_v4_check(b);
}

static void overload_check(struct config_build *b)
{
    const struct config_overload *o = &b->conf->overload;
    if (o->critical_lag_ms < o->max_lag_ms)
        config_build_note(b, CONFIG_ERROR, config_build_item(b, "overload_protection.critical_lag"),
                          "must not be less than overload_protection.max_lag");
    if (o->critical_memory < o->max_memory)
        config_build_note(b, CONFIG_ERROR, config_build_item(b, "overload_protection.critical_memory"),
                          "must not be less than overload_protection.max_memory");
}

/* A topic may have a comma, but hardly one that is meant. */
static void topics_judge(struct config_build *b, const char *path)
{
    const struct config_item *item = config_build_item(b, path);
    if (strchr(item->text, ',') && !strchr(item->text, ';'))
        config_build_note(b, CONFIG_WARNING, item,
                          "is one topic with a comma in it: several are parted by semicolons");
}

static void rules_check(struct config_build *b)
{
    char why[400];
    topics_judge(b, "topic_metrics.topics");
    topics_judge(b, "auto_subscribe.topics");
    if (!rewrite_check(b->conf->rewrite_rules, why, sizeof why))
        config_build_note(b, CONFIG_ERROR, config_build_item(b, "rewrite.rules"),
                          config_arena_printf(b->report->arena, "%s", why));
    if (!topic_metrics_check(b->conf->topic_metrics_topics, why, sizeof why))
        config_build_note(b, CONFIG_ERROR, config_build_item(b, "topic_metrics.topics"),
                          config_arena_printf(b->report->arena, "%s", why));
    if (!auto_subscribe_check(b->conf->auto_subscribe_topics, why, sizeof why))
        config_build_note(b, CONFIG_ERROR, config_build_item(b, "auto_subscribe.topics"),
                          config_arena_printf(b->report->arena, "%s", why));
}

static void limits_check(struct config_build *b)
{
    struct config_limits *l = &b->conf->limits[LIMIT_ADDRESS];
    struct ip_net *nets = config_arena_alloc(b->conf->arena, (l->except.n + 1) * sizeof *nets);
    for (size_t i = 0; i < l->except.n; i++)
        if (!ip_net_parse(&nets[i], bytes_str(l->except.v[i])))
            config_build_note(b, CONFIG_ERROR, config_build_item(b, "limits.address.except"),
                              config_arena_printf(b->report->arena,
                                                  "\"%s\" is no address or network, such as 10.0.0.0/8",
                                                  l->except.v[i]));
    l->except_nets = nets;
}

void config_check(struct config_build *b)
{
    size_t enabled = 0;
    const struct config_list *users = &b->conf->auth.password_files;
    for (size_t i = 0; i < users->n; i++)
        path_is_file_check(b, config_build_item(b, "authentication.password_file"), users->v[i]);
    jwt_files_check(b);
    config_hooks_check(b);
    config_attrs_check(b);
    node_check(b);
    paths_check(b);
    config_build_file_check(b, config_build_item(b, "authorization.file"));
    mqtt_check(b);
    overload_check(b);
    limits_check(b);
    rules_check(b);
    config_records_check(b);
    config_cluster_check(b);
    http_check(b);
    config_sso_check(b);
    for (size_t i = 0; i < b->conf->listeners_n; i++) {
        config_listener_check(b, i);
        b->conf->listeners[i].enable &= !b->conf->listeners[i].is_incomplete;
        enabled += b->conf->listeners[i].enable;
    }
    if (enabled == 0)
        config_report_add(b->report, CONFIG_WARNING, "", "listeners", "none is enabled: nobody can connect");
}
