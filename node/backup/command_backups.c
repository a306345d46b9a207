/* SPDX-License-Identifier: Apache-2.0 */
/* `covey ctl backups`: the backups that the nodes keep in backup.dir. */
#include "node/admin/command/api_request.h"
#include "node/damage/damage.h"
#include "node/admin/settings/setting_status.h"
#include "node/backup/archive.h"
#include "node/backup/backup_conf.h"
#include "node/backup/module.h"
#include "node/backup/origin.h"

enum { CREATE_LOOK_MS = 20, CREATE_PROGRESS_MS = 10000 };

static void backup_node_put(struct text *out, const json_t *status)
{
    text_shown(out, json_bytes(status, "node"));
    text_add(out, ": ");
    text_shown(out, json_bytes(status, "directory"));
    if (json_str(status, "running"))
        text_printf(out, "; a backup is running, %.1f MB so far",
                    (double)json_int(status, "running_bytes", 0) / 1e6);
    if (json_str(status, "error")) {
        text_add(out, "; the last attempt has failed: ");
        text_shown(out, json_bytes(status, "error"));
    }
    text_add(out, "\n");
}

static void backup_status_put(struct call *c, const json_t *answer)
{
    const char *last = json_str(answer, "last_backup_at"), *next = json_str(answer, "next_backup_at");
    const json_t *nodes = json_object_get(answer, "nodes");
    text_printf(&c->out, "last backup : %s\n", last ? last : "none");
    if (next)
        text_printf(&c->out, "next backup : %s\nschedule    : every %s, keeps %lld\n", next,
                    admin_setting_find(c->env, "backup.interval")->value,
                    (long long)json_int(answer, "keep", 0));
    else
        text_add(&c->out, "schedule    : none; set one by covey ctl config set backup.interval 1d\n");
    for (size_t i = 0; i < json_array_size(nodes); i++)
        backup_node_put(&c->out, json_array_get(nodes, i));
}

static void backups_status(struct call *c)
{
    api_request_named(c, API_GET, "/backups/status", NULL, backup_status_put);
}

static void backups_list(struct call *c)
{
    api_request_named(c, API_GET, "/backups", NULL, NULL);
}

/* A later attempt may have replaced this call's, so the file decides. */
static void created_put(struct call *c, const struct archive_attempt *a)
{
    char name[BACKUP_NAME_MAX];
    backup_name(name, node_conf(c->env->conf.node)->name, c->waiting.until_ms / 1000, BACKUP_MANUAL);
    const json_t *row = archive_find(backups_of(c->env)->archive, name);
    if (row) {
        text_printf(&c->out, "Backed up %.1f MB: ", (double)json_int(row, "size", 0) / 1e6);
        text_shown(&c->out, bytes_str(c->env->conf.backup->dir));
        text_printf(&c->out, "/%s\n", name);
        backup_lacks_put(&c->out, row);
        text_add(&c->out, damage_count(c->env->damage) ? DAMAGE_BACKUP_NOTE : "");
        return;
    }
    text_add(&c->out, "The backup has failed: ");
    text_shown(&c->out, bytes_str(a->error[0] ? a->error : "the log says why"));
    call_fail(c, ".");
}

/* The call's until_ms is the start of its backup. */
static bool create_produce(struct call *c)
{
    const struct archive_attempt *a = archive_attempt(backups_of(c->env)->archive);
    if (!a->is_running || a->started_s * 1000 != c->waiting.until_ms) {
        created_put(c, a);
        return false;
    }
    if (mono_ms() - c->waiting.told_ms >= CREATE_PROGRESS_MS) {
        c->waiting.told_ms = mono_ms();
        text_printf(&c->out, "%.1f MB so far\n", (double)a->bytes / 1e6);
    }
    c->wait_ms = CREATE_LOOK_MS;
    return true;
}

static void create_await(struct call *c, const json_t *answer)
{
    (void)answer;
    c->waiting = (struct waiting){.until_ms = archive_attempt(backups_of(c->env)->archive)->started_s * 1000,
                                  .told_ms = mono_ms()};
    c->produce = create_produce;
}

static void backups_create(struct call *c)
{
    api_request_named(c, API_POST, "/backups", NULL, create_await);
}

const struct command commands_backups[] = {
    {"backups", "status", "", "Show the time of the last and the next backup, and what has failed", 0, 0,
     COMMAND_LOOKS, .run = backups_status},
    {"backups", "list", "", "List the backups that the nodes keep, the newest first", 0, 0, COMMAND_LOOKS,
     .run = backups_list},
    {"backups", "create", "", "Back up the cluster into this node's backup.dir, also while a node is down", 0,
     0, COMMAND_CHANGES | COMMAND_WARNS_PERSON, .run = backups_create,
     .does = "write/Wrote a backup into backup.dir", .warning = BACKUP_ACCESS_WARNING},
    {0},
};
