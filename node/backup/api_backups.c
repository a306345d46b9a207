/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/io/secret.h"
#include "node/admin/http/download.h"
#include "node/admin/routes.h"
#include "node/backup/archive.h"
#include "node/backup/backup_conf.h"
#include "node/backup/module.h"
#include "node/backup/plan.h"
#include "node/backup/schedule.h"

#include <errno.h>

/* ---- all nodes ---- */

static void report_give(struct api_call *c)
{
    api_reply(c, 200, schedule_report(backups_of(c->env)->schedule));
}

static void backups_merge(struct api_call *c)
{
    json_t *reports = schedule_reports_of(c->parts);
    api_reply(c, 200, plan_rows(reports));
    json_decref(reports);
}

static json_t *time_or_none(uint64_t unix_s)
{
    return unix_s ? json_of_time(unix_s * 1000) : NULL;
}

static void backup_status_merge(struct api_call *c)
{
    const struct backup_conf *conf = c->env->conf.backup;
    json_t *reports = schedule_reports_of(c->parts), *nodes = json_array(), *report;
    const uint64_t now_s = wall_ms() / 1000, due_s = plan_due_s(conf, now_s);
    const uint64_t listed_s = plan_last_s(reports, NULL, now_s),
                   heard_s = schedule_last_s(backups_of(c->env)->schedule, now_s);
    const char *node;
    json_object_foreach (reports, node, report)
        json_array_append(nodes, json_object_get(report, "status"));
    api_reply(c, 200,
              json_pack("{so* so* so so so so so}", "last_backup_at",
                        time_or_none(listed_s > heard_s ? listed_s : heard_s), "next_backup_at",
                        time_or_none(due_s ? due_s + conf->interval_ms / 1000 : 0), "interval",
                        json_of_u64(conf->interval_ms / 1000), "offset", json_of_u64(conf->offset_ms / 1000),
                        "keep", json_of_u64(conf->keep), "max_age", json_of_u64(conf->max_age_ms / 1000),
                        "nodes", nodes));
    json_decref(reports);
}

/* ---- one node ---- */

/* A restore reads the passphrase from a file, so it has to be a valid line of one. */
static bool passphrase_parse(struct secret *out, struct bytes text)
{
    unsigned line;
    for (uint32_t i = 0; i < text.n; i++)
        if (text.p[i] < ' ')
            return false;
    return secret_parse(out, text, &line) == OK;
}

static void backup_make(struct api_call *c)
{
    const struct bytes text = json_bytes(c->body, "passphrase");
    struct secret passphrase = {0};
    if (text.n && !passphrase_parse(&passphrase, text))
        api_fail(c, 400, "BAD_REQUEST",
                 "passphrase: must be one line of at least 16 characters that does not begin with #");
    else if (archive_begin(backups_of(c->env)->archive, BACKUP_MANUAL, text.n ? &passphrase : NULL))
        api_reply(c, 202,
                  json_pack("{so ss}", "node", json_of_str(api_node_name(c)), "name",
                            archive_attempt(backups_of(c->env)->archive)->name));
    else
        api_fail(c, 409, "BACKUP_RUNNING", "This node is making a backup already.");
    secret_fini(&passphrase);
}

/* The name of a request is only compared with those of the listing. NULL: the call has failed. */
static const json_t *backup_named(struct api_call *c)
{
    const json_t *row = archive_find(backups_of(c->env)->archive, api_param(c, 1));
    if (!row)
        api_fail(c, 404, "NOT_FOUND", "The node has no backup of this name.");
    return row;
}

static bool disk_wait_end(struct api_call *c)
{
    (void)c;
    return false;
}

static void disk_wait(struct api_call *c, bool is_taken)
{
    c->is_waiting = is_taken;
    if (is_taken)
        c->step = disk_wait_end;
    else
        api_fail(c, 503, "BUSY", "Too many calls wait for backup.dir.");
}

static void disk_fail(struct api_call *c, int error)
{
    api_fail(c, error == ENOENT ? 404 : 503, error == ENOENT ? "NOT_FOUND" : "SERVICE_UNAVAILABLE",
             "backup.dir: %s", strerror(error));
}

static void on_backup_read(void *arg, int error, struct bytes data)
{
    struct api_call *c = arg;
    const json_t *row = backup_named(c);
    if (error)
        disk_fail(c, error);
    else if (row)
        api_reply(c, 200, download_piece(api_param(c, 1), (uint64_t)json_int(row, "size", 0), data));
    api_call_wake(c);
}

static void backup_download(struct api_call *c)
{
    const json_t *row = backup_named(c);
    const int64_t offset = json_int(c->query, "offset", 0);
    if (row && offset > json_int(row, "size", 0))
        api_fail(c, 400, "BAD_REQUEST", "offset: is behind the end of the file");
    else if (row)
        disk_wait(c, archive_read(backups_of(c->env)->archive, api_param(c, 1), (uint64_t)offset,
                                  on_backup_read, c));
}

static void on_backup_deleted(void *arg, int error, struct bytes data)
{
    (void)data;
    if (error)
        disk_fail(arg, error);
    else
        api_reply(arg, 204, NULL);
    api_call_wake(arg);
}

static void backup_delete(struct api_call *c)
{
    if (backup_named(c))
        disk_wait(c, archive_delete(backups_of(c->env)->archive, api_param(c, 1), on_backup_deleted, c));
}

/* ---- the table ---- */

API_SHAPE(backup_body, "backup_new",
          {"passphrase", API_STRING, 0, SECRET_CHARS_MIN, 1024, NULL, NULL,
           "Encrypts the secrets, in place of backup.passphrase_file. The node does not keep it"});
API_SHAPE(secret_holder_shape, "backup_missing_secret",
          API_HAS("kind", STRING, "setting, connector or action"),
          API_HAS("name", STRING, "As listeners.ssl.devices"));
API_SHAPE(backup_shape, "backup", API_HAS("node", STRING, "The node that has the file"),
          API_HAS("name", STRING, "The name of the file"),
          API_HAS_WORD("kind", BACKUP_KIND_NAMES, "Retention deletes only scheduled backups"),
          API_HAS("created_at", TIME, "When it was begun"),
          API_HAS("timestamp", INT, "The same in Unix seconds"), API_HAS("size", INT, "Bytes"),
          API_HAS("missing_nodes", ARRAY, "The nodes that were down; it lacks what only they had"),
          API_HAS("other_files", ARRAY, "The files of the data directory that it lacks, such as dynsec.json"),
          API_MAY_OF("missing_secrets", ARRAY, secret_holder_shape,
                     "Whose passwords and private keys it lacks; unknown for a file of an earlier release"),
          API_MAY("missing_access", ARRAY,
                  "The access control of the node's configuration that it lacks, such as authorization.file"),
          API_MAY("encrypted", BOOL, "Whether it has secrets, so that a restore needs the passphrase"));
API_SHAPE(backup_begun_shape, "backup_begun", API_HAS("node", STRING, "The node that makes it"),
          API_HAS("name", STRING, "The name under which it is listed when it is complete"));
API_SHAPE(backup_node_shape, "backup_node", API_HAS("node", STRING, "The node"),
          API_HAS("directory", STRING, "Its backup.dir"),
          API_HAS("has_passphrase", BOOL, "Whether it has a backup.passphrase_file"),
          API_MAY("running", STRING, "The name of the backup that it is making"),
          API_MAY("running_bytes", INT, "The size of that backup so far"),
          API_MAY("error", STRING, "Why its last backup has failed"));
API_SHAPE(backup_status_shape, "backup_status",
          API_MAY("last_backup_at", TIME, "The start of the newest complete backup"),
          API_MAY("next_backup_at", TIME, "The next due time of the schedule"),
          API_HAS("interval", INT, "backup.interval in seconds; 0: there is no schedule"),
          API_HAS("offset", INT, "backup.offset in seconds"), API_HAS("keep", INT, "backup.keep"),
          API_HAS("max_age", INT, "backup.max_age in seconds; 0: there is no alarm"),
          API_HAS_OF("nodes", ARRAY, backup_node_shape, "The nodes that have answered"));

const struct api_route api_routes_backups[] = {
    {.method = API_GET,
     .path = "/backups",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = report_give,
     .merge = backups_merge,
     .answer = API_LIST,
     .shape = &backup_shape,
     .tag = "Backups",
     .summary = "The backups that the nodes keep, the newest first"},
    {.method = API_POST,
     .path = "/backups",
     .role = API_ADMIN,
     .run = backup_make,
     .body = &backup_body,
     .body_form = API_ONE,
     .has_optional_body = true,
     .answer = API_ONE,
     .shape = &backup_begun_shape,
     .is_202 = true,
     .tag = "Backups",
     .summary = "Begin a backup of the cluster into this node's backup.dir",
     .refusals = "409 BACKUP_RUNNING"},
    {.method = API_GET,
     .path = "/backups/status",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = report_give,
     .merge = backup_status_merge,
     .answer = API_ONE,
     .shape = &backup_status_shape,
     .tag = "Backups",
     .summary = "The last and the next backup, and what is running or has failed"},
    {.method = API_GET,
     .path = "/nodes/{node}/backups/{name}",
     .scope = API_NODE,
     .role = API_ADMIN,
     .run = backup_download,
     .query = download_query,
     .answer = API_FILE,
     .tag = "Backups",
     .summary = "Download a backup; only for administrators",
     .refusals = "404 NOT_FOUND, 503 SERVICE_UNAVAILABLE"},
    {.method = API_DELETE,
     .path = "/nodes/{node}/backups/{name}",
     .scope = API_NODE,
     .role = API_ADMIN,
     .run = backup_delete,
     .tag = "Backups",
     .summary = "Delete a backup",
     .refusals = "404 NOT_FOUND, 503 SERVICE_UNAVAILABLE"},
    {0},
};
