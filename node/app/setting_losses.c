/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/setting_losses.h"

#include "node/admin/kit/json.h"
#include "node/app/config/config_arena.h"
#include "node/bridge/conf.h"
#include "node/core/history/definition.h"
#include "node/io/io.h"
#include "proto/base/check.h"
#include "proto/base/tenant_id.h"
#include "proto/topic/topic.h"

#include <unistd.h>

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

static bool is_there(const json_t *record)
{
    return record != NULL;
}

/* Returns {NAME: true} of the members that are in use in the first map, and not in the second. */
static json_t *members_lost(const char *before, const char *after, bool (*is_used)(const json_t *record))
{
    json_t *old = json_loads(before, 0, NULL), *now = json_loads(after, 0, NULL), *lost = json_object(),
           *record;
    const char *name;
    json_object_foreach (old, name, record)
        if (is_used(record) && !is_used(json_object_get(now, name)))
            json_put(lost, name, json_true());
    json_decref(now);
    json_decref(old);
    return lost;
}

static json_t *bridges_discarding(const char *before, const char *after,
                                  bool (*discards)(const json_t *before, const json_t *after))
{
    json_t *old = json_loads(before, 0, NULL), *now = json_loads(after, 0, NULL), *names = json_object(),
           *record;
    const char *name;
    json_object_foreach (now, name, record)
        if (discards(json_object_get(old, name), record))
            json_put(names, name, json_true());
    json_decref(now);
    json_decref(old);
    return names;
}

static uint64_t group_keep_ms(const struct config *conf, const char *name)
{
    for (uint32_t i = 0; i < conf->groups_n; i++)
        if (conf->groups[i].keep_ms && strcmp(conf->groups[i].name, name) == 0)
            return conf->groups[i].keep_ms;
    return CONFIG_INFINITY;
}

static json_t *groups_expiring(const struct config *now, const struct config *next)
{
    json_t *names = json_object();
    for (uint32_t i = 0; i < next->groups_n; i++)
        if (group_keep_ms(next, next->groups[i].name) < group_keep_ms(now, next->groups[i].name))
            json_put(names, next->groups[i].name, json_true());
    return names;
}

static bool is_within_restricted_history(const struct config *conf, const char *filter)
{
    for (uint32_t i = 0; i < conf->histories_n; i++) {
        const struct history_definition *d = &conf->history_definitions[i];
        if (d->readers && topic_filter_covers(bytes_str(d->topic), bytes_str(filter)))
            return true;
    }
    return false;
}

/* "open" are the histories without readers that had some, or come to lie within a wider one that has some.
 * Any other new definition has false: it opens only messages that an earlier definition has left. */
static json_t *histories_changed(const struct config *now, const struct config *next)
{
    const struct settings before = {.histories = now->history_definitions, .histories_n = now->histories_n};
    json_t *limits = json_object(), *hidden = json_object(), *open = json_object();
    for (uint32_t i = 0; i < next->histories_n; i++) {
        const struct history_definition *d = &next->history_definitions[i];
        const struct history_definition *old = history_definition_find(&before, bytes_str(d->name));
        if (!old || d->age_ms_max < old->age_ms_max || d->bytes_max < old->bytes_max)
            json_put(limits, d->name,
                     json_pack("{so so}", "age_ms", json_of_u64(d->age_ms_max), "bytes",
                               json_of_u64(d->bytes_max)));
        const bool is_passed_over = is_within_restricted_history(next, d->topic) &&
                                    !(old && is_within_restricted_history(now, d->topic));
        if (!d->readers && (!old || old->readers || is_passed_over))
            json_put(open, d->name, json_boolean(old || is_passed_over));
        for (uint32_t k = 0; !old && k < before.histories_n; k++)
            if (history_definition_hides(d, &before.histories[k]))
                json_put(hidden, before.histories[k].name, json_true());
    }
    return json_pack("{so so so}", "limits", limits, "hidden", hidden, "open", open);
}

static bool config_has_tenants(const struct config *conf)
{
    for (size_t i = 0; i < conf->listeners_n; i++)
        if (conf->listeners[i].has_tenants)
            return true;
    return false;
}

static json_t *ids_reserved(const struct config *now, const struct config *next)
{
    const struct settings before = {.histories = now->history_definitions, .histories_n = now->histories_n};
    json_t *ids = json_object();
    if (config_has_tenants(next) && !config_has_tenants(now))
        json_put(ids, TENANT_ID_PREFIX, json_true());
    for (uint32_t i = 0; i < next->histories_n; i++) {
        const char *name = next->history_definitions[i].name;
        if (!history_definition_find(&before, bytes_str(name)))
            json_put(ids, config_arena_printf(next->arena, HISTORY_PREFIX "%s", name), json_true());
    }
    return ids;
}

static json_t *losses_between(const struct config *now, const struct config *next)
{
    json_t *listeners = json_object();
    for (const struct config_listener *l = now->listeners; l < now->listeners + now->listeners_n; l++)
        json_put(listeners, l->id, listener_losses(now, next, l));
    return json_pack("{so so so so so so so so sb}", "listeners", listeners, "reserved_ids",
                     ids_reserved(now, next), "histories", histories_changed(now, next), "bridges",
                     members_lost(now->bridges, next->bridges, bridge_is_enabled), "groups",
                     members_lost(now->shared_groups, next->shared_groups, is_there), "discarding_bridges",
                     bridges_discarding(now->bridges, next->bridges, bridge_change_discards), "clean_bridges",
                     bridges_discarding(now->bridges, next->bridges, bridge_change_discards_remote),
                     "expiring_groups", groups_expiring(now, next), "orphans_expire_sooner",
                     next->mqtt.orphaned_queue_expiry_ms < now->mqtt.orphaned_queue_expiry_ms);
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

struct config *setting_config_load(const struct config *now, const char *const *env, const json_t *stored,
                                   const json_t *switches)
{
    const struct config_source source = {.file = now->file,
                                         .env = env,
                                         .is_root = geteuid() == 0,
                                         .files = CONFIG_FILES_IGNORED,
                                         .stored = stored,
                                         .switches = switches};
    struct config_report report;
    config_report_init(&report);
    struct config *next = config_load(&source, &report);
    config_report_fini(&report);
    return next;
}

json_t *setting_losses(const struct config *now, struct io *io, const char *const *env, const json_t *stored)
{
    struct config *next = setting_config_load(now, env, stored, NULL);
    json_t *losses = next ? losses_between(now, next) : NULL;
    if (next)
        json_put(losses, "addresses", addresses_try(now, next, io));
    config_free(next);
    return losses;
}
