/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/setting_losses.h"

#include "node/admin/kit/json.h"
#include "node/bridge/conf.h"
#include "node/io/io.h"

#include <unistd.h>

static const struct config_listener *listener_of_id(const struct config *conf, const char *id)
{
    for (const struct config_listener *l = conf->listeners; l < conf->listeners + conf->listeners_n; l++)
        if (strcmp(l->id, id) == 0)
            return l;
    return NULL;
}

static uint32_t listener_logins(const struct config_listener *l)
{
    uint32_t logins = l->allow_anonymous ? LOGIN_ANONYMOUS : 0;
    for (uint32_t i = 0; i < l->vet.n; i++)
        logins |= 1u << l->vet.step[i];
    return logins;
}

/* A reload removes, disables and moves only the listeners that are cluster settings, before or after it. */
static json_t *listener_losses(const struct config_listener *before, const struct config_listener *after)
{
    const bool is_dynamic = before->is_stored || (after && after->is_stored);
    const bool is_removed = is_dynamic && !after;
    const bool is_disabled = is_dynamic && after && before->enable && !after->enable;
    const bool is_moved = is_dynamic && after && strcmp(before->bind_text, after->bind_text) != 0;
    const bool is_stopped = after && !before->is_stopped && after->is_stopped;
    const uint32_t kept = is_disabled ? 0 : listener_logins(after ? after : before);
    return json_pack("{sb sb si}", "is_removed", is_removed, "closes",
                     is_removed || is_disabled || is_moved || is_stopped, "logins",
                     (int)(listener_logins(before) & ~kept));
}

static bool source_has_users(const json_t *record)
{
    return record && json_bool(record, "enable", true) && json_bool(record, "authenticate", true);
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

static json_t *losses_between(const struct config *now, const struct config *next)
{
    json_t *listeners = json_object();
    for (const struct config_listener *l = now->listeners; l < now->listeners + now->listeners_n; l++)
        json_put(listeners, l->id, listener_losses(l, listener_of_id(next, l->id)));
    return json_pack("{so so so so}", "listeners", listeners, "user_sources",
                     members_lost(now->user_sources, next->user_sources, source_has_users), "bridges",
                     members_lost(now->bridges, next->bridges, bridge_is_enabled), "groups",
                     members_lost(now->shared_groups, next->shared_groups, is_there));
}

/* Probes the addresses that cluster settings would open anew. */
static json_t *addresses_try(const struct config *now, const struct config *next, struct io *io)
{
    json_t *trials = json_object();
    for (const struct config_listener *l = next->listeners; l < next->listeners + next->listeners_n; l++) {
        const struct config_listener *before = listener_of_id(now, l->id);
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

json_t *setting_losses(const struct config *now, struct io *io, const char *const *env, const json_t *stored)
{
    const struct config_source source = {.file = now->file,
                                         .env = env,
                                         .is_root = geteuid() == 0,
                                         .files = CONFIG_FILES_IGNORED,
                                         .stored = stored};
    struct config_report report;
    config_report_init(&report);
    struct config *next = config_load(&source, &report);
    json_t *losses = next ? losses_between(now, next) : NULL;
    if (next)
        json_put(losses, "addresses", addresses_try(now, next, io));
    config_free(next);
    config_report_fini(&report);
    return losses;
}
