/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_i.h"
#include "proto/base/check.h"

#include <strings.h>

/* The plugin emqx_web_hook of EMQX 4 as one connector, one action, and a rule for each of its events. Each
 * rule selects the fields of the body that EMQX 4.3 sends. */

#define WEB_HOOK_CONNECTOR "connectors.http.web_hook"

#define OF_CLIENT   "clientid, username"
#define OF_CONNECT  OF_CLIENT ", peerhost AS ipaddress, keepalive, proto_ver"
#define OF_FILTER   OF_CLIENT ", regex_replace(topic, '^[$](share/[^/]+|queue)/', '') AS topic"
#define OF_OPTIONS  "qos AS opts.qos, nl AS opts.nl, rap AS opts.rap, rh AS opts.rh"
#define OF_MESSAGE  "topic, qos, flags.retain AS retain, publish_received_at AS ts"
#define OF_DELIVERY OF_CLIENT ", from_clientid AS from_client_id, from_username, " OF_MESSAGE

static const struct web_hook_event {
    const char *name;
    const char *source; /* below $events/; NULL: the messages themselves */
    const char *fields;
    const char *difference; /* NULL: none */
} web_hook_events[] = {
    {"client_connect", "client_connack", OF_CONNECT,
     "comes after the login, and may lack username and keepalive for a refused client"},
    {"client_connack", "client_connack", OF_CONNECT ", connected_at, reason_code AS conn_ack",
     "may lack username and keepalive for a refused client"},
    {"client_connected", "client_connected", OF_CONNECT ", connected_at", NULL},
    {"client_disconnected", "client_disconnected",
     OF_CLIENT ", replace(reason, 'takenover', 'takeovered') AS reason, connected_at, disconnected_at", NULL},
    {"client_subscribe", "session_subscribed", OF_FILTER ", " OF_OPTIONS,
     "is sent only for a subscription that is granted"},
    {"client_unsubscribe", "session_unsubscribed", OF_FILTER ", map_new() AS opts",
     "is sent only for a subscription that existed"},
    {"session_subscribed", "session_subscribed",
     OF_FILTER ", " OF_OPTIONS ", is_new AS opts.is_new, map_new() AS opts.sub_props", NULL},
    {"session_unsubscribed", "session_unsubscribed", OF_FILTER, NULL},
    {"session_terminated", "session_terminated", OF_CLIENT ", reason",
     "is not sent when an operator deletes a persistent session"},
    {"message_publish", NULL,
     "coalesce(clientid, api_clientid()) AS from_client_id, username AS from_username, " OF_MESSAGE,
     "is not sent for a payload that is not UTF-8, unless the encoding is base64"},
    {"message_delivered", "message_delivered", OF_DELIVERY,
     "has the time of the delivery as ts, and no publisher for a message that was queued"},
    {"message_acked", "message_acked", OF_DELIVERY,
     "has the time of the acknowledgement as ts, and no publisher"},
};

/* filter NULL: every topic. */
static const char *web_hook_sql(struct import *i, const struct web_hook_event *event, const char *filter,
                                const char *payload)
{
    const bool is_message = import_is_among(event->name, "message_*");
    const char *sql = import_text(i, "SELECT '%s' AS action, node, %s%s", event->name, event->fields,
                                  is_message ? payload : "");
    if (!event->source)
        return import_text(i, "%s FROM \"%s\"", sql, filter ? filter : "#");
    sql = import_text(i, "%s FROM \"$events/%s\"", sql, event->source);
    if (strcmp(event->name, "session_terminated") == 0) /* EMQX has other events for these reasons */
        return import_text(i, "%s WHERE reason <> 'discarded' AND reason <> 'takenover'", sql);
    if (filter && strstr(event->fields, "topic"))
        return import_text(i, "%s WHERE topic =~ '%s'", sql, filter);
    return is_message ? import_text(i, "%s WHERE NOT (topic =~ '$SYS/#')", sql) : sql;
}

/* under: "web.hook.rule.client.connected.1", with {"action": "on_client_connected"}, and perhaps "topic". */
static void web_hook_rule_take(struct emqx *e, const char *under, const char *payload)
{
    const struct hocon_item first = *hocon_first(&e->conf, under);
    const bool is_text = strcmp(first.path, under) == 0;
    json_t *rule = is_text ? json_loads(first.value, 0, NULL) : hocon_json(&e->conf, under);
    const char *action = json_string_value(json_object_get(rule, "action"));
    const char *filter = json_string_value(json_object_get(rule, "topic"));
    const struct web_hook_event *event = NULL;
    char *id = import_keep(e->i, under + strlen("web.hook.rule."), strlen(under) - strlen("web.hook.rule."));
    for (char *dot = id; (dot = strchr(dot, '.'));)
        *dot = '_';
    for (const struct web_hook_event *v = web_hook_events;
         action && v < web_hook_events + array_len(web_hook_events); v++)
        if (strcmp(action, import_text(e->i, "on_%s", v->name)) == 0 &&
            import_is_among(id, import_text(e->i, "%s_*", v->name)))
            event = v;
    if (is_text && !*first.value && !first.is_unsure) {
        hocon_leave_out(&e->conf, under, under, "it is off; nothing to do");
    } else if (!action) {
        hocon_lose(&e->conf, under, under, "it is not valid JSON with an \"action\"");
    } else if (!event) {
        hocon_lose(&e->conf, under, under, "the rules of Covey have no such event");
    } else if (first.is_unsure || (filter && (strpbrk(filter, "'\"\\") || filter[0] == '$'))) {
        hocon_lose(&e->conf, under, under, "the importer cannot write its topic into a rule");
    } else {
        hocon_take_all(&e->conf, under);
        hocon_put_text(&e->conf, first.at, import_text(e->i, "rule_engine.rules.web_hook_%s.sql", id),
                       web_hook_sql(e->i, event, filter, payload));
        hocon_put_text(&e->conf, first.at, import_text(e->i, "rule_engine.rules.web_hook_%s.actions.1", id),
                       "http:web_hook");
        if (event->difference)
            import_remind(e->i, first.at, "the web hook's %s %s", event->name, event->difference);
    }
    json_decref(rule);
}

/* The plugin always sends JSON, and verifies no server unless it is told to. */
static void web_hook_connector_make(struct emqx *e, struct hocon_item *url)
{
    const struct import_place at = url->at;
    const bool has_tls = import_is_among(url->value, "https:*");
    const bool verifies = emqx_is_on(hocon_take(&e->conf, "web.hook", "ssl.verify"));
    hocon_move(&e->conf, url, WEB_HOOK_CONNECTOR ".url");
    hocon_each (item, &e->conf, "web.hook") {
        char *key =
            import_keep(e->i, item->path + strlen("web.hook"), strlen(item->path) - strlen("web.hook"));
        for (char *c = key; import_is_among(key, ".headers.*") && (c = strchr(c, '_'));)
            *c = '-';
        item->is_quoted = true;
        if (strcasecmp(key, ".headers.content-type") == 0)
            item->is_done = true;
        else if (!item->is_done && import_is_among(key, ".headers.* .ssl.*"))
            hocon_move(&e->conf, item, import_text(e->i, WEB_HOOK_CONNECTOR "%s", key));
    }
    hocon_put_text(&e->conf, at, WEB_HOOK_CONNECTOR ".headers.content-type", "application/json");
    if (has_tls)
        hocon_put_text(&e->conf, at, WEB_HOOK_CONNECTOR ".ssl.verify",
                       verifies ? "verify_peer" : "verify_none");
    hocon_put_text(&e->conf, at, "actions.http.web_hook.connector", "web_hook");
}

/* NULL, or why the plugin is left out. */
static const char *web_hook_convert(struct emqx *e)
{
    struct hocon_item *old_url = hocon_find(&e->conf, "web.hook", "api.url"); /* up to EMQX 4.2 */
    struct hocon_item *url = old_url ? old_url : hocon_find(&e->conf, "web.hook", "url");
    const char *encoding = hocon_take_value(
        &e->conf, "web.hook", old_url ? "encode_payload" : "body.encoding_of_payload_field", "plain");
    if (!url || (!emqx_is_in_a_file(e, "web.hook") &&
                 (old_url || emqx_may_have_own(e, "etc/plugins/emqx_web_hook.conf"))))
        return "give etc/plugins/emqx_web_hook.conf too";
    if (!import_is_among(encoding, "plain base64"))
        return "Covey sends a payload only as it is, or in Base64";
    if (old_url)
        import_remind(e->i, url->at, "the web hook gets the bodies of EMQX 4.3, and this file is older");
    import_remind(e->i, url->at,
                  "unlike EMQX, Covey retries a request of the web hook that fails or gets a 5xx, and later "
                  "events wait behind it; let the server answer 2xx to an event that it cannot use");
    web_hook_connector_make(e, url);
    const char *payload =
        strcmp(encoding, "plain") == 0 ? ", payload" : ", base64_encode(payload) AS payload";
    for (const char *const *group = hocon_members(&e->conf, "web.hook.rule"); *group; group++)
        for (const char *const *event = hocon_members(&e->conf, *group); *event; event++)
            for (const char *const *rule = hocon_members(&e->conf, *event); *rule; rule++)
                web_hook_rule_take(e, *rule, payload);
    return NULL;
}

void emqx_web_hook(struct emqx *e)
{
    const char *why = NULL;
    if (emqx_is_loaded(e, "emqx_web_hook", "web.hook"))
        why = web_hook_convert(e);
    else if (e->plugins.names && import_is_among("emqx_web_hook", e->plugins.names))
        import_lose(e->i, e->plugins.at, "the web hook", "give etc/plugins/emqx_web_hook.conf too");
    else if (e->plugins.is_whole)
        hocon_leave_out(&e->conf, "web.hook", "the web hook", "the plugin is not loaded; nothing to do");
    else
        why = "if it is in use, add emqx_web_hook to EMQX_LOADED_PLUGINS";
    if (why)
        hocon_lose(&e->conf, "web.hook", "the web hook", why);
    hocon_leave_out(&e->conf, "web.hook", "the tuning of the web hook", "Covey needs none; nothing to do");
}
