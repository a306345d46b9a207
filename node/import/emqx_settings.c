/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_i.h"
#include "node/kit/node_name.h"
#include "proto/base/check.h"

#include <stdio.h>

/* The names of version 4, the settings that Covey has under the same name, and the last pass over all others.
 * A setting that no table here knows is not understood: see import_doubt(). */

/* ---- version 4 ------------------------------------------------------------------------------------ */

/* listener.tcp.external.max_connections: listeners.tcp.default.max_connections */
static const char *listener_path(struct import *i, const char *path)
{
    char kind[5], name[65];
    int n = 0;
    if (sscanf(path, "listener.%4[a-z].%64[A-Za-z0-9_-]%n", kind, name, &n) != 2 ||
        (path[n] && path[n] != '.'))
        return path;
    const char *key = path[n] ? path + n + 1 : "bind", *section = "";
    if (import_is_among(key, "keyfile certfile cacertfile verify fail_if_no_peer_cert ciphers tls_versions "
                             "handshake_timeout enable_crl_check"))
        section = "ssl_options.";
    else if (import_is_among(key,
                             "mqtt_path mqtt_piggyback max_frame_size fail_if_no_subprotocol check_origin* "
                             "allow_origin_absence"))
        section = "websocket.";
    else if (import_is_among(key, "backlog nodelay"))
        section = "tcp_options.";
    return import_text(i, "listeners.%s.%s.%s%s", kind,
                       strcmp(name, "external") == 0  ? "default"
                       : strcmp(name, "default") == 0 ? "external"
                                                      : name,
                       section, strcmp(key, "tls_versions") == 0 ? "versions" : key);
}

static const char *path_update(struct import *i, const char *path)
{
    static const char *const names[][2] = {
        {"acl_deny_action", "authorization.deny_action"},
        {"zone.external.acl_deny_action", "authorization.deny_action"},
        {"acl_cache_ttl", "authorization.cache.ttl"},
        {"enable_acl_cache", "authorization.cache.enable"},
        {"retainer.expiry_interval", "retainer.msg_expiry_interval"},
        {"broker.shared_subscription_strategy", "mqtt.shared_subscription_strategy"},
        {"broker.sys_interval", "sys_topics.sys_msg_interval"},
        {"broker.sys_heartbeat", "sys_topics.sys_heartbeat_interval"},
        {"module.delayed", "delayed.enable"},
    };
    for (size_t k = 0; k < array_len(names); k++)
        if (strcmp(path, names[k][0]) == 0)
            return names[k][1];
    return listener_path(i, path);
}

void emqx_names_update(struct emqx *e)
{
    for (struct hocon_item *item = e->conf.v; item < e->conf.v + e->conf.n; item++)
        hocon_move(&e->conf, item, path_update(e->i, item->path));
}

/* ---- settings with the same name ------------------------------------------------------------------ */

bool emqx_value_set(struct emqx *e, const struct hocon_item *item, const char *key, const char **why)
{
    const char *value = item->value;
    bool is_number = *value && strspn(value, "0123456789") == strlen(value);
    if (is_number && strcmp(key, "mqtt.server_keepalive") == 0) /* the one time that EMQX counts in seconds */
        value = value[strspn(value, "0")] ? import_text(e->i, "%ss", value) : "disabled";
    if (import_is_among(key, "mqtt.max_topic_levels mqtt.max_inflight") &&
        import_is_among(value, "0 infinity"))
        value = "65535"; /* no limit in EMQX, and the largest value here */
    else if (strcmp(key, "mqtt.idle_timeout") == 0 && strcmp(value, "infinity") == 0)
        value = "1h";
    value = e->i->fit(e->i->ctx, key, value, item->is_list, why);
    if (item->is_unsure && (value || *why))
        *why = "its value refers to a variable or another setting";
    if (!value || item->is_unsure)
        return false;
    import_set(e->i, key, "%s", value);
    return true;
}

/* The zone "external" of version 4, and "default" of version 5, stand for all listeners. */
static const char *key_of(const struct emqx *e, const char *path)
{
    if (e->is_4 && import_is_among(path, "zone.external.*"))
        return import_text(e->i, "mqtt%s", path + strlen("zone.external"));
    return import_is_among(path, "zones.default.mqtt.*") ? path + strlen("zones.default.") : path;
}

static bool same_name_take(struct emqx *e, const struct hocon_item *item)
{
    const char *key = key_of(e, item->path), *why = NULL;
    if (!import_is_among(key,
                         "mqtt.* retainer.* delayed.* flapping_detect.* slow_subs.* overload_protection.* "
                         "sys_topics.* authorization.cache.* authorization.deny_action node.name") ||
        strcmp(key, "mqtt.allow_anonymous") == 0)
        return false;
    if (hocon_find(&e->conf, "", item->path) != item ||
        (key == item->path && import_is_among(key, "mqtt.*") &&
         hocon_find(&e->conf, e->is_4 ? "zone.external" : "zones.default.mqtt", key + strlen("mqtt.")))) {
        import_leave_out(e->i, item->at, item->name, IMPORT_REPLACED);
        return true;
    }
    if (strcmp(key, "node.name") == 0 && !node_name_is_valid(item->value)) {
        import_leave_out(e->i, item->at, item->name, "Covey needs NAME@HOST; set node.name for a cluster");
        return true;
    }
    size_t n = strlen(key);
    if (n > strlen(".enabled") && strcmp(key + n - strlen(".enabled"), ".enabled") == 0)
        key = import_keep(e->i, key, n - 1);
    if (emqx_value_set(e, item, key, &why))
        return true;
    if (why && import_is_among(key, "mqtt.wildcard_* mqtt.shared_subscription mqtt.retain_*"))
        import_doubt(e->i, item->at, item->name);
    else if (why)
        import_note_add(e->i, item->at, "%s is left out; %s; set %s", item->name, why, key);
    return why != NULL;
}

/* ---- settings that Covey does not have ------------------------------------------------------------ */

#define NOT_NEEDED "it tunes Erlang or EMQX, and Covey needs no such setting; nothing to do"
#define UNUSED     "it has no effect in this configuration; nothing to do"

/* No setting of these sections keeps a client out. Behind the first row, notes name only the section. */
static const struct {
    const char *names, *why;
} sections[] = {
    {"node rpc sysmon vm_mon os_mon alarm broker force_gc force_shutdown conn_congestion stats telemetry "
     "statsd "
     "license crl_cache crl_cache_* acl_cache_max_size auth_order acl_order config_backup_interval name host "
     "node_name node_cookie wait_for_erlang_stop overload_protection",
     NOT_NEEDED},
    {"durable_sessions durable_storage persistent_session_store session_persistence",
     "Covey keeps every session on disk; nothing to do"},
    {"bridge bridges", "set them up anew as connectors and actions; see docs/guide/connectors.md"},
    {"actions connectors sources rule_engine schema_registry",
     "Covey has no such setting; see docs/guide/rules.md"},
    {"api_key dashboard management audit",
     "Covey has other keys for it; see docs/guide/dashboard-and-api.md"},
    {"cluster", "this node begins as a cluster of its own; see docs/operations/cluster.md"},
    {"gateway coap lwm2m stomp exproto file_transfer", "Covey speaks MQTT only"},
    {"log trace", "Covey logs to the journal or to log.file; see \"covey config explain log\""},
    {"prometheus",
     "Covey does not push to a Pushgateway; let Prometheus scrape /api/v4/emqx_prometheus?type=prometheus, "
     "/api/v5/prometheus/stats or /metrics; see docs/guide/emqx-api.md"},
    {"opentelemetry", "/metrics is always there; see docs/reference/metrics.md"},
    {"auto_subscribe rewrite topic_metrics module modules retainer delayed "
     "slow_subs "
     "sys_topics flapping_detect flapping_detect_policy limiter",
     "Covey has other keys for it; see \"covey config keys\""},
    {"psk_authentication", "name the keys in ssl_options.psk_file of a listener"},
    {"exhook", "there is no server of hooks; nothing to do"},
};

/* Single settings, by their keys below mqtt or a zone. */
static const struct {
    const char *names, *why;
} singles[] = {
    {"mqtt.strict_mode mqtt.retry_interval mqtt.keepalive_check_interval mqtt.enable_stats mqtt.enable_ban "
     "mqtt.force_* mqtt.shared_subscription_initial_sticky_pick mqtt.acl_deny_action "
     "plugins.etc_dir plugins.loaded_file plugins.expand_plugins_dir plugins.install_dir "
     "plugins.check_interval "
     "authorization.cache.* authorization.node_cache.* authentication_settings.node_cache.*",
     NOT_NEEDED},
    {"mqtt.mqueue_priorities mqtt.mqueue_default_priority mqtt.message_expiry_interval "
     "mqtt.keepalive_backoff "
     "mqtt.enable_flapping_detect mqtt.rate_limit.* mqtt.quota.* mqtt.limiter.* mqtt.publish_limit",
     "Covey has other keys for it; see \"covey config keys\""},
    {"mqtt.client_attrs_init*", "set client_attrs in mqtt or in a listener"},
    {"rule_engine.*", "Covey has no such setting; see docs/guide/rules.md"},
    {"mqtt.use_username_as_clientid mqtt.peer_cert_as_* mqtt.clientid_override mqtt.allow_anonymous "
     "mqtt.acl_nomatch mqtt.enable_acl mqtt.bypass_auth_plugins mqtt.mountpoint allow_anonymous acl_nomatch "
     "acl_file",
     UNUSED},
};

/* A zone has the keys of mqtt, or sections of its own. NULL: the path is in no zone. */
static const char *zone_key(const struct emqx *e, const char *path)
{
    const char *dot = import_is_among(path, "zone.* zones.*") ? strchr(strchr(path, '.') + 1, '.') : NULL;
    return !dot ? NULL : path[strlen("zone")] == '.' ? import_text(e->i, "mqtt%s", dot) : dot + 1;
}

static void zone_name(struct emqx *e, const struct hocon_item *item, const char *key)
{
    if (import_is_among(key, "mqtt.wildcard_subscription mqtt.shared_subscription mqtt.retain_available") &&
        !emqx_is_on(item))
        import_widen(e->i, item->at, "%s is left out; Covey has no zones; set %s for all", item->name, key);
    else
        import_leave_out(e->i, item->at,
                         import_keep(e->i, item->name, strlen(item->name) - strlen(strrchr(key, '.'))),
                         "Covey has no zones; the settings below mqtt apply to all listeners");
}

/* Would clients or their messages miss a setting that is left out? Not if its section is switched off. */
static bool is_missed(struct emqx *e, const struct hocon_item *item)
{
    if (!import_is_among(
            item->path,
            "bridge.* bridges.* gateway.* coap.* lwm2m.* stomp.* exproto.* rewrite.* module.rewrite.* "
            "auto_subscribe.* psk_authentication.enable file_transfer.enable management.listener.https "
            "dashboard.listener.https dashboard.listeners.https.bind prometheus.push.gateway.server "
            "prometheus.push_gateway.enable prometheus.enable") ||
        !*item->value || strcmp(item->value, "0") == 0)
        return false;
    const struct hocon_item *server = hocon_find(&e->conf, "prometheus", "push_gateway_server");
    server = server ? server : hocon_find(&e->conf, "prometheus", "push_gateway.url");
    if (import_is_among(item->path, "prometheus.*") && server && !*server->value)
        return false;
    for (const char *dot = item->path; (dot = strchr(dot + 1, '.'));)
        if (emqx_is_off(e, import_keep(e->i, item->path, (size_t)(dot - item->path))))
            return false;
    return true;
}

static void rest_name(struct emqx *e, const struct hocon_item *item)
{
    const char *in_zone = zone_key(e, item->path), *key = in_zone ? in_zone : item->path, *why = NULL;
    const char *section = import_keep(e->i, key, strcspn(key, "."));
    if (import_is_among(key, "mqtt.client_attrs_init*"))
        import_break(e->i, (struct import_place){item->at.file, 0},
                     "whatever uses the client attributes that are left out");
    for (size_t k = 0; k < array_len(singles); k++) {
        if (import_is_among(key, singles[k].names)) {
            import_leave_out(e->i, item->at, item->name, singles[k].why);
            return;
        }
    }
    for (size_t k = 0; k < array_len(sections); k++) {
        if (import_is_among(section, sections[k].names)) {
            (is_missed(e, item) ? import_lose : import_leave_out)(
                e->i, item->at, k == 0 ? item->name : section, sections[k].why);
            return;
        }
    }
    if (in_zone && strchr(key, '.') && (e->i->fit(e->i->ctx, key, item->value, item->is_list, &why) || why))
        zone_name(e, item, key);
    else if ((item->is_list && !*item->value) ||
             (strcmp(key, "authorization.include_mountpoint") == 0 && strcmp(item->value, "false") == 0))
        import_leave_out(e->i, item->at, item->name, UNUSED);
    else
        import_doubt(e->i, item->at, item->name);
}

void emqx_rest(struct emqx *e)
{
    if (e->main) { /* EMQX's defaults where those of Covey are narrower */
        import_set(e->i, "mqtt.mqueue_store_qos0", "true");
        import_set(e->i, "mqtt.max_mqueue_bytes", "infinity");
    }
    for (const struct hocon_item *item = e->conf.v; item < e->conf.v + e->conf.n; item++) {
        if (item->is_done && item->is_unsure) /* whoever took it has read the reference as text */
            import_doubt(e->i, item->at, item->name);
        if (!item->is_done && !same_name_take(e, item))
            rest_name(e, item);
    }
}
