/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/migration.h"

#include "node/admin/secrets/setting_section.h"
#include "node/admin/settings/setting_table.h"
#include "node/admin/timeline/timeline.h"
#include "node/app/config/config_tenants.h"
#include "node/app/config/settings.h"
#include "node/backup/origin.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "storage/walk.h"

#include <stdlib.h>

/* The releases from `first` to `last` behaved as if the key had this value. The key has to be one that a
 * reload applies. */
static const struct former_default {
    const char *first, *last, *key, *value;
    /* Only a node with named groups gets it, and as an ordinary cluster setting: 0.4.0 makes that record. */
    bool is_group_setting;
} former_defaults[] = {
    {"0.2.0", "0.2.0", "mqtt.keep_named_backlogs", "false", true},
    {"0.2.0", "0.2.0", "mqtt.disconnect_stuck_workers", "false", true},
    {"0.3.0", "0.3.0", "mqtt.disconnect_stuck_workers", "true", false},
    {"0.1.0", "0.3.0", "cluster.ready_needs_user_sources", "false", false},
    {"0.4.0", "0.4.0", "cluster.ready_needs_user_sources", "true", false},
    {"0.1.0", "0.3.0", "mqtt.ignored_worker_disconnects", "0", false},
    {"0.1.0", "0.3.0", "mqtt.publish_banned_wills", "true", false},
    {"0.1.0", "0.3.0", "authentication.disconnect_on_password_change", "false", false},
    {"0.1.0", "0.3.0", "authentication.deleted_user_grace_period", "infinity", false},
    {"0.1.0", "0.3.0", "cluster.strict_health", "false", false},
    {"0.1.0", "0.3.0", "limits.user.backlogs_count_as_subscriptions", "false", false},
    {"0.3.0", "0.3.0", "limits.user.backlogs_count_as_queues", "true", false},
};

/* Only a node with tenants gets this default, so that tenants which come later are protected. */
static const struct former_default tenants_default = {"0.4.0", "0.4.0", "mqtt.all_tenants", "true", false};

/* In STORE_META: the version that has started last, from RELEASE_KEY_SINCE on, or that of a restored backup.
 */
#define RELEASE_KEY       "release"
#define RELEASE_KEY_SINCE "0.5.0"

/* This stamp outranks a damaged record, and any change by an operator outranks it. */
enum { GROUP_SETTING_STAMP = 2 };

static bool meta_exists(struct store_reader *r, const char *key)
{
    struct bytes value;
    return store_get(r, STORE_META, bytes_str(key), &value) != ERR_NOTFOUND;
}

/* Returns the release that has run the directory last, from malloc(). Only the timeline shows a return to a
 * release without RELEASE_KEY, and tells 0.2.0 from 0.3.0. Release 0.1.0 has no timeline. */
static char *last_release_find(struct store_reader *r, struct bytes stored, const char *data_dir)
{
    const bool has_run = meta_exists(r, "boot_epoch");
    char *started = has_run ? timeline_last_version(data_dir) : NULL;
    if (started && strverscmp(started, RELEASE_KEY_SINCE) < 0)
        return started;
    free(started);
    if (stored.n)
        return mem_dup(stored.p, stored.n);
    if (!has_run || meta_exists(r, RELEASE_KEY))
        return mem_text(COVEY_VERSION);
    return mem_text(meta_exists(r, "even_homes") ? "0.4.0" : RELEASE_UNKNOWN);
}

static void former_default_put(struct store_batch *batch, const struct former_default *d,
                               struct log_sink *log)
{
    char why[80], state[160];
    snprintf(why, sizeof why, "set by the upgrade, to keep the behaviour of %s", d->last);
    if (d->is_group_setting) {
        snprintf(state, sizeof state, "{\"value\": \"%s\", \"why\": \"%s\"}", d->value, why);
        setting_restore(batch, bytes_str(d->key), bytes_str(state), GROUP_SETTING_STAMP);
    } else {
        setting_default_store(batch, d->key, d->value);
    }
    LOG(log, LOG_NOTICE, "cluster %s stored key=%s value=%s why=\"%s\"",
        d->is_group_setting ? "setting" : "default", d->key, d->value, why);
}

/* The configuration of a restored node lacks its cluster settings as yet, so the store is searched too. */
static bool had_tenants(struct store_reader *r, const struct config *conf)
{
    struct store_walk w = {.reader = r, .table = STORE_META, .prefix = bytes_str(SETTING_PREFIX)};
    bool has_tenants = conf->tenant_roots.n != 0;
    while (store_walk_next(&w)) {
        const bool is_of_attrs = bytes_eq(w.key, bytes_str(SETTING_PREFIX "mqtt.client_attrs")) ||
                                 bytes_starts(w.key, bytes_str(SETTING_PREFIX "listeners."));
        json_t *record =
            is_of_attrs && w.result == OK ? json_loadb((const char *)w.value.p, w.value.n, 0, NULL) : NULL;
        json_t *state = json_object_get(record, "now"), *section = setting_section_masked(state);
        has_tenants |= config_setting_gives_tenants(section ? section : json_object_get(state, "value"));
        json_decref(section);
        json_decref(record);
    }
    return has_tenants;
}

static bool former_default_is_due(const struct former_default *d, const char *release, struct store_reader *r)
{
    return strverscmp(d->first, release) <= 0 && strverscmp(release, d->last) <= 0 &&
           !setting_is_stored(r, bytes_str(d->key));
}

static void migration_plan(struct store_batch *batch, struct store_reader *r, const struct config *conf,
                           struct log_sink *log)
{
    struct bytes stored;
    if (store_get(r, STORE_META, bytes_str(RELEASE_KEY), &stored) != OK)
        stored = bytes_str("");
    char *release = last_release_find(r, stored, conf->node.data_dir);
    for (size_t i = 0; i < array_len(former_defaults); i++) {
        const struct former_default *d = &former_defaults[i];
        if (former_default_is_due(d, release, r) &&
            (settings_of(conf).backlogs.groups_n || !d->is_group_setting))
            former_default_put(batch, d, log);
    }
    if (former_default_is_due(&tenants_default, release, r) && had_tenants(r, conf))
        former_default_put(batch, &tenants_default, log);
    free(release);
    if (!bytes_eq(stored, bytes_str(COVEY_VERSION)))
        store_batch_put(batch, STORE_META, bytes_str(RELEASE_KEY), bytes_str(COVEY_VERSION));
}

void migration_run(const struct config *conf, struct store *store, struct log_sink *log)
{
    struct store_reader *reader;
    struct store_batch batch = {0};
    const struct store_batch *batches = &batch;
    enum err e = store_look_begin(&reader, store);
    if (e == OK) {
        migration_plan(&batch, reader, conf, log);
        store_look_end(reader);
    }
    if (!store_batch_is_empty(&batch))
        e = store_commit(store, &batches, 1);
    store_batch_fini(&batch);
    if (e != OK)
        LOG(log, LOG_WARNING, "node release and its defaults not stored error=\"%s\"", err_name(e));
}

void migration_restore(struct store_batch *batch, const struct backup_origin *origin)
{
    const char *key;
    json_t *value;
    store_batch_put(batch, STORE_META, bytes_str(RELEASE_KEY), bytes_str(origin->release));
    json_object_foreach (origin->defaults, key, value)
        if (json_is_string(value))
            setting_default_store(batch, key, json_string_value(value));
}
