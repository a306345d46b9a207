/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/generation.h"

#include "node/app/config/config_load.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

/* A disabled listener without a certificate or a path is not even one that could be started later. */
static bool is_usable(const struct config_listener *l)
{
    bool tls = l->kind == LISTENER_SSL || l->kind == LISTENER_WSS;
    if (l->kind == LISTENER_UNIX)
        return l->path[0];
    return l->enable || !tls || config_has_tls_identity(&l->ssl);
}

static const char *name_keep(json_t *names, const char *id)
{
    if (!json_object_get(names, id))
        CHECK(json_object_set_new(names, id, json_string(id)) == 0);
    return json_string_value(json_object_get(names, id));
}

/* The listener without an address for the dashboard's WebSocket tool. The admin thread has checked the login.
 */
static void dashboard_listener_add(struct generation *g)
{
    struct settings *s = &g->listener_settings[g->listeners_n];
    *s = g->settings;
    s->publisher_properties = g->conf->mqtt.publisher_properties.list;
    s->listener = "dashboard:local";
    s->is_internal = s->anonymous_allowed = true;
    s->tenant_access = TENANT_ACCESS_ALL;
    s->limits[LIMIT_ADDRESS].is_on = false;
    g->listeners[g->listeners_n++] =
        (struct io_listener_conf){.kind = IO_WS, .name = s->listener, .ws.path = "/mqtt", .settings = s};
}

/* The listener without an address by which bridges reach their own node. The other broker's limits apply to
 * a bridge, and not those for this node's clients. */
static void bridge_listener_add(struct generation *g)
{
    struct settings *s = &g->listener_settings[g->listeners_n];
    *s = g->settings;
    s->publisher_properties = g->conf->mqtt.publisher_properties.list;
    s->listener = "bridge:local";
    s->is_internal = s->is_for_bridges = s->anonymous_allowed = s->wildcard_available = true;
    s->client_id_bytes_max = s->inflight_max = s->receive_max = UINT16_MAX;
    s->topic_levels_max = s->server_keep_alive_s = 0;
    s->subscriptions_max = s->flapping_count_max = 0;
    s->session_expiry_max_s = SECONDS_FOREVER;
    s->tenant_access = TENANT_ACCESS_ALL;
    s->limits[LIMIT_ADDRESS].is_on = false;
    g->listeners[g->listeners_n++] = (struct io_listener_conf){.name = s->listener, .settings = s};
}

struct generation *generation_new(const struct config *boot, json_t *names, const struct config *conf,
                                  struct config *owned)
{
    struct generation *g = mem_zalloc(sizeof *g);
    size_t n = conf->listeners_n + 2;
    *g = (struct generation){.conf = conf, .owned = owned, .settings = settings_of(conf)};
    g->listeners = mem_zalloc(n * sizeof *g->listeners);
    g->listener_settings = mem_zalloc(n * sizeof *g->listener_settings);
    g->strings = mem_zalloc(n * sizeof *g->strings);
    for (size_t i = 0; i < conf->listeners_n; i++) {
        const struct config_listener *l = &conf->listeners[i], *known = config_listener_find(boot, l->id);
        uint32_t at = g->listeners_n;
        if ((!known && !l->is_stored) || l->is_incomplete || !is_usable(l))
            continue;
        g->listener_settings[at] = settings_of_listener(conf, l);
        g->listener_settings[at].listener = name_keep(names, l->id);
        listener_conf_of(&g->listeners[at], l, &g->listener_settings[at], &g->strings[at]);
        g->listeners[at].name = g->listener_settings[at].listener;
        g->listeners[at].is_dynamic |= known && (known->is_stored || known->is_incomplete);
        g->listeners_n++;
    }
    dashboard_listener_add(g);
    bridge_listener_add(g);
    g->settings.listeners = g->listener_settings;
    g->settings.listeners_n = g->listeners_n;
    return g;
}

void generation_free(struct generation *g)
{
    if (!g)
        return;
    for (uint32_t i = 0; i < g->listeners_n; i++) {
        free(g->strings[i].ciphers);
        free(g->strings[i].ciphersuites);
    }
    free(g->strings);
    free(g->listeners);
    free(g->listener_settings);
    config_free(g->owned);
    free(g);
}

bool generation_is_used(const struct generation *g, struct io *io)
{
    bool is_used = false;
    for (uint32_t i = 0; i < g->listeners_n; i++)
        is_used |= io_settings_used(io, &g->listener_settings[i]);
    return is_used;
}
