/* SPDX-License-Identifier: Apache-2.0 */
/* The modules of the users and ACL entries of devices, and of the switches that put them in force. */
#include "node/users/module.h"

#include "node/admin/api_parts.h"
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"
#include "node/io/access/acl_file.h"
#include "node/tables/legacy.h"
#include "node/users/device_import.h"
#include "node/users/device_undo.h"
#include "node/users/devices.h"
#include "node/users/device_rights.h"
#include "node/users/switch_table.h"
#include "proto/base/mem.h"

#include <stdlib.h>

extern const struct api_route api_routes_devices[], api_routes_device_rules[], api_routes_switches[],
    api_routes_device_changes[], api_routes_device[];
extern const struct command commands_acl[], commands_devices[];
extern const struct admin_module switches_module, users_module;

/* ---- the ACL ---- */

static const struct ctl_listing acl_listings[] = {
    {CTL_COMMAND("acl", "list", "node from line refused entry"), .flags = LISTING_ON_REQUEST},
    {0},
};

static bool acl_serve(struct admin_env *env, const struct peer_request *r)
{
    return survey_serve(env, r, &device_rights_survey);
}

const struct admin_module acl_module = {
    .routes = {api_routes_device},
    .commands = {commands_acl},
    .help_groups = {[HELP_ACCESS] = "acl"},
    .listings = acl_listings,
    .serve = acl_serve,
};

/* ---- the table of the switches ---- */

static struct table switches_table(struct admin_env *env, struct replica *r)
{
    switch_table_teller_set(env->switches, replica_tell_all, r);
    return switch_table_shared(env->switches);
}

static void *switches_start(struct admin_env *env)
{
    env->switches = env->api->switches = switch_table_new(env, env->api->offload);
    return env->switches;
}

static void switches_ready(struct admin_env *env)
{
    switch_table_apply(env->switches);
}

static void switches_free(struct admin_env *env)
{
    switch_table_free(module_state(env, &switches_module));
}

const struct admin_module switches_module = {
    .tables = {.table = switches_table},
    .start = switches_start,
    .ready = switches_ready,
    .free = switches_free,
};

/* ---- the table of users and ACL entries ---- */

static_assert((int)REGISTRY_BUCKETS == TABLE_BUCKETS, "the engine's buckets are those of the registry");

struct users_state *users_state_of(const struct admin_env *env)
{
    return module_state(env, &users_module);
}

static void devices_items(void *devices, const bool *buckets, json_t *out)
{
    const struct registry *r = devices_registry(devices);
    for (int k = 0; k < REGISTRY_KINDS; k++)
        for (uint32_t at = 0; at < registry_places(r, (enum registry_kind)k); at++) {
            const struct registry_record *m = registry_at(r, (enum registry_kind)k, at);
            if (buckets[registry_bucket(m)])
                json_push(out, device_item(m));
        }
}

static void devices_take(void *devices, const json_t *items)
{
    devices_merge(devices, items);
}

static void devices_digest(void *devices, char out[TABLE_DIGEST_N])
{
    snprintf(out, TABLE_DIGEST_N, "%016llx", (unsigned long long)registry_digest(devices_registry(devices)));
}

static uint64_t devices_bucket_digest(void *devices, uint32_t bucket)
{
    return registry_bucket_digest(devices_registry(devices), bucket);
}

static uint32_t devices_count(void *devices)
{
    return registry_places_all(devices_registry(devices));
}

static void devices_give_up(void *devices, const json_t *theirs)
{
    (void)theirs;
    devices_forget(devices);
}

static struct table users_table(struct admin_env *env, struct replica *r)
{
    struct devices *devices = users_state_of(env)->devices;
    devices_teller_set(devices, replica_tell_all, r);
    return (struct table){.name = TABLE_DEVICES,
                          .sync = TABLE_SYNC_BUCKETS,
                          .ctx = devices,
                          .items = devices_items,
                          .merge = devices_take,
                          .digest = devices_digest,
                          .bucket_digest = devices_bucket_digest,
                          .count = devices_count,
                          .give_up = devices_give_up};
}

static void users_on_event(struct admin_env *env, enum tables_event event)
{
    struct users_state *s = users_state_of(env);
    if (event == TABLES_FILL_BEGINS) {
        devices_fill_begin(s->devices);
    } else if (event == TABLES_ARE_CURRENT) {
        initial_database_enter(&s->initial, env);
        devices_catch_up_end(s->devices);
    }
}

static bool users_need_records(struct admin_env *env)
{
    return initial_database_is_named(env) || acl_has_made(env->conf.acl_file) ||
           devices_are_let_in(users_state_of(env)->devices);
}

static void users_settle(struct admin_env *env, void (*done)(void *arg), void *arg)
{
    devices_settle(users_state_of(env)->devices, done, arg);
}

/* ---- users ---- */

static const struct ctl_listing user_listings[] = {
    {CTL_PAGES("devices", "list", "/authentication/password_based:built_in_database/users",
               "user_id is_superuser"),
     .argument = "like_user_id", .flags = LISTING_ON_REQUEST},
    {CTL_ARRAY("devices", "changes", "/device_changes", "id at changed"), .flags = LISTING_ON_REQUEST},
    {0},
};

static void *users_start(struct admin_env *env)
{
    struct users_state *s = mem_zalloc(sizeof *s);
    list_init(&s->imports);
    undo_log_init(&s->undo_log, env);
    env->api->devices = s->devices = devices_new(&(struct devices_conf){.registry = env->conf.registry,
                                                                        .node = env->conf.node,
                                                                        .writer = env->conf.writer,
                                                                        .acl_file = env->conf.acl_file,
                                                                        .io = env->conf.io,
                                                                        .log = env->conf.log,
                                                                        .offload = env->api->offload,
                                                                        .base = env->base,
                                                                        .undo_log = &s->undo_log,
                                                                        .conflicts = &env->conflicts});
    initial_database_await(env);
    return s;
}

static void users_ready(struct admin_env *env)
{
    if (!env->conf.cluster)
        initial_database_enter(&users_state_of(env)->initial, env);
    device_import_resume(env->api);
}

static void users_tick(struct admin_env *env, uint64_t now_ms)
{
    (void)now_ms;
    switch_file_retry(env->conf.data_dir);
    initial_database_tick(&users_state_of(env)->initial, env);
    undo_log_tick(&users_state_of(env)->undo_log);
}

static void users_stop(struct admin_env *env)
{
    const struct users_state *s = users_state_of(env);
    devices_stop(s->devices);
    offload_free(s->import_thread);
}

static void users_module_free(struct admin_env *env)
{
    struct users_state *s = users_state_of(env);
    devices_free(s->devices);
    free(s);
}

const struct admin_module users_module = {
    .routes = {api_routes_devices, api_routes_device_rules, api_routes_switches, api_routes_device_changes},
    .commands = {commands_devices},
    .help_groups = {[HELP_ACCESS] = "devices"},
    .listings = user_listings,
    .tables = {.table = users_table,
               .on_event = users_on_event,
               .needs_records = users_need_records,
               .settle = users_settle},
    .tick = users_tick,
    .serve = device_undo_serve,
    .start = users_start,
    .ready = users_ready,
    .stop = users_stop,
    .free = users_module_free,
};
