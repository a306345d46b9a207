/* SPDX-License-Identifier: Apache-2.0 */
/* The module of backups, exports and imports. */
#include "node/backup/module.h"

#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/kit/route.h"
#include "node/admin/metrics/exposition.h"
#include "node/admin/module.h"
#include "node/backup/archive.h"
#include "node/backup/backup_conf.h"
#include "node/backup/left_out.h"
#include "node/backup/origin.h"
#include "node/backup/piece.h"
#include "node/backup/schedule.h"
#include "proto/base/mem.h"

#include <stdlib.h>

extern const struct api_route api_routes_backups[];
extern const struct command commands_transfer[], commands_backups[];
extern const struct admin_module backup_module;

struct backups *backups_of(const struct admin_env *env)
{
    return module_state(env, &backup_module);
}

static void backup_note_put(struct text *out, const json_t *row)
{
    struct text lacks = {0};
    backup_lacks_put(&lacks, row);
    if (lacks.n) {
        text_add(out, "\n");
        text_shown(out, json_bytes(row, "name"));
        text_printf(out, ":\n%.*s", (int)lacks.n, lacks.p);
    }
    text_fini(&lacks);
}

static const struct ctl_listing backup_listings[] = {
    {CTL_ARRAY("backups", "list", "/backups", "created_at node kind size name missing_nodes other_files"),
     .flags = LISTING_ALWAYS, .note_put = backup_note_put},
    {CTL_ARRAY("backups", "status", "/backups/status", "last_backup_at next_backup_at interval keep max_age"),
     .flags = LISTING_ON_REQUEST},
    {0},
};

static void backups_tick(struct admin_env *env, uint64_t wall_ms)
{
    schedule_tick(backups_of(env)->schedule, wall_ms);
}

static void backups_metrics_put(struct text *out, struct admin_env *env)
{
    const struct backups *b = backups_of(env);
    const uint64_t now_s = wall_ms() / 1000;
    uint64_t age_s;
    if (!schedule_age_get(b->schedule, now_s, &age_s))
        return;
    exposition_gauge(out, "covey_backup_last_timestamp_seconds", schedule_last_s(b->schedule, now_s),
                     "Start of the newest backup of the cluster, in Unix time; 0 if there is none.");
    exposition_gauge(out, "covey_backup_age_seconds", age_s,
                     "Age of the newest backup. Without one, the time since this node has wanted one.");
    exposition_gauge(out, "covey_backup_max_age_seconds", env->conf.backup->max_age_ms / 1000,
                     "The setting backup.max_age; 0 if it is disabled.");
    exposition_head(out, "covey_backup_failures_total", "counter", "Backups that have failed on this node.");
    text_printf(out, "covey_backup_failures_total %llu\n", (unsigned long long)archive_failures(b->archive));
}

static bool backups_serve(struct admin_env *env, const struct peer_request *r)
{
    return piece_serve(env, r->bytes, r->done, r->arg);
}

static void *backups_start(struct admin_env *env)
{
    struct backups *b = mem_alloc(sizeof *b);
    b->archive = archive_new(env);
    b->schedule = schedule_new(env->api, b->archive, &api_routes_backups[0]);
    return b;
}

static void backups_stop(struct admin_env *env)
{
    archive_free(backups_of(env)->archive);
}

static void backups_free(struct admin_env *env)
{
    struct backups *b = backups_of(env);
    schedule_free(b->schedule);
    free(b);
}

const struct admin_module backup_module = {
    .routes = {api_routes_backups},
    .commands = {commands_transfer, commands_backups},
    .help_groups = {[HELP_DATA] = "backup backups export import data"},
    .listings = backup_listings,
    .alarms = {backup_alarms},
    .tick = backups_tick,
    .metrics_put = backups_metrics_put,
    .serve = backups_serve,
    .tables = {.records_save = left_out_save},
    .start = backups_start,
    .stop = backups_stop,
    .free = backups_free,
};
