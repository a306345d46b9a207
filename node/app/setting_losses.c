/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/setting_losses.h"

#include "node/admin/kit/json.h"
#include "node/io/io.h"
#include "proto/base/check.h"

/* ---- limits: only what a client does later shows whether they affect it ---- */

static bool number_falls(const void *before, const void *after)
{
    return *(const uint64_t *)after < *(const uint64_t *)before;
}

static bool switch_goes_off(const void *before, const void *after)
{
    return *(const bool *)before && !*(const bool *)after;
}

#define IN_LISTENER(field) offsetof(struct config_listener, field), true
#define IN_CONFIG(field)   offsetof(struct config, field), false

static const struct restriction {
    bool (*is_stricter)(const void *before, const void *after);
    size_t offset;
    bool is_in_listener;
    const char *limit; /* the key */
} restrictions[] = {
    {number_falls, IN_LISTENER(max_packet_size), "max_packet_size"},
    {number_falls, IN_LISTENER(ws.max_frame_size), "websocket.max_frame_size"},
    {number_falls, IN_CONFIG(mqtt.max_qos_allowed), "mqtt.max_qos_allowed"},
    {number_falls, IN_CONFIG(mqtt.max_clientid_len), "mqtt.max_clientid_len"},
    {number_falls, IN_CONFIG(mqtt.max_topic_levels), "mqtt.max_topic_levels"},
    {number_falls, IN_CONFIG(mqtt.max_subscriptions), "mqtt.max_subscriptions"},
    {number_falls, IN_CONFIG(mqtt.session_expiry_interval_ms), "mqtt.session_expiry_interval"},
    {number_falls, IN_CONFIG(mqtt.max_session_expiry_interval_ms), "mqtt.max_session_expiry_interval"},
    {switch_goes_off, IN_CONFIG(mqtt.retain_available), "mqtt.retain_available"},
    {switch_goes_off, IN_CONFIG(mqtt.wildcard_subscription), "mqtt.wildcard_subscription"},
    {switch_goes_off, IN_CONFIG(mqtt.shared_subscription), "mqtt.shared_subscription"},
    {switch_goes_off, IN_CONFIG(mqtt.exclusive_subscription), "mqtt.exclusive_subscription"},
    {switch_goes_off, IN_CONFIG(retainer.enable), "retainer.enable"},
    {switch_goes_off, IN_CONFIG(delayed.enable), "delayed.enable"},
};

static const void *restriction_value(const struct restriction *r, const struct config *conf,
                                     const struct config_listener *l)
{
    return (r->is_in_listener ? (const char *)l : (const char *)conf) + r->offset;
}

/* ---- losses ---- */

/* A reload removes, disables and moves only the listeners that are cluster settings, before or after it. */
static json_t *listener_losses(const struct config *now, const struct config *next,
                               const struct config_listener *before)
{
    const struct config_listener *after = config_listener_find(next, before->id);
    const bool is_dynamic = before->is_stored || (after && after->is_stored);
    const bool is_removed = is_dynamic && !after;
    const bool is_disabled = is_dynamic && after && before->enable && !after->enable;
    const bool is_moved = is_dynamic && after && strcmp(before->bind_text, after->bind_text) != 0;
    const bool is_stopped = after && !before->is_stopped && after->is_stopped;
    json_t *limits = json_array();
    for (const struct restriction *r = restrictions; after && r < restrictions + array_len(restrictions); r++)
        if (r->is_stricter(restriction_value(r, now, before), restriction_value(r, next, after)))
            json_push(limits, json_of_str(r->limit));
    return json_pack("{sb so sb}", "closes", is_removed || is_disabled || is_moved || is_stopped, "limits",
                     limits, "ends_tenants", after && before->has_tenants && !after->has_tenants);
}

/* Probes the addresses that cluster settings would open anew. */
static json_t *addresses_try(const struct config *now, const struct config *next, struct io *io)
{
    json_t *trials = json_object();
    for (const struct config_listener *l = next->listeners; l < next->listeners + next->listeners_n; l++) {
        const struct config_listener *before = config_listener_find(now, l->id);
        struct sockaddr_storage addr = {0};
        if (!l->is_stored || !l->enable ||
            (before && before->enable && strcmp(before->bind_text, l->bind_text) == 0))
            continue;
        memcpy(&addr, &l->bind.u, l->bind.len);
        json_put(trials, l->id,
                 json_pack("{ss ss*}", "bind", l->bind_text, "fault", io_listener_try(io, l->id, addr)));
    }
    return trials;
}

json_t *setting_losses(const struct config *now, const struct config *next, struct io *io)
{
    json_t *listeners = json_object();
    for (const struct config_listener *l = now->listeners; l < now->listeners + now->listeners_n; l++)
        json_put(listeners, l->id, listener_losses(now, next, l));
    return json_pack("{so so}", "listeners", listeners, "addresses", addresses_try(now, next, io));
}
