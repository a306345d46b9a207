/* SPDX-License-Identifier: Apache-2.0 */
#include "node/backup/archive.h"

#include "node/admin/env.h"
#include "node/admin/kit/offload.h"
#include "node/backup/backup_conf.h"
#include "node/backup/job.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    LISTING_EVERY_MS = 5000,
    LISTING_SILENCE_MS = 60000,
    READ_PIECE_BYTES = 192 << 10,
    DIR_TASKS_MAX = OFFLOAD_JOBS_MAX - 2, /* the others are for a listing and a running backup */
};

struct archive {
    struct admin_env *env;
    struct offload *disk;
    json_t *rows;
    bool is_listed, is_listing;
    uint64_t listing_ms; /* when the last listing was begun */
    uint32_t tasks_n;    /* reads and deletions */
    struct backup_job *job;
    struct archive_attempt attempt;
    uint64_t failures;
};

/* Work in the directory. The thread does one after the other, so no listing is older than an earlier result.
 */
struct dir_task {
    struct archive *archive;
    struct backup_dir dir;
    char name[BACKUP_NAME_MAX];
    uint64_t offset;
    bool is_first; /* the first listing */
    json_t *rows;
    struct text data;
    int error;
    archive_done_fn *done;
    void *arg;
};

static struct backup_dir dir_of(const struct archive *a)
{
    struct backup_dir d = {.node = node_conf(a->env->conf.node)->name};
    snprintf(d.path, sizeof d.path, "%s", a->env->conf.backup->dir);
    return d;
}

static struct dir_task *dir_task_new(struct archive *a)
{
    struct dir_task *t = mem_zalloc(sizeof *t);
    t->archive = a;
    t->dir = dir_of(a);
    return t;
}

/* ---- the listing ---- */

static void listing_run(void *arg)
{
    struct dir_task *t = arg;
    char path[PATH_MAX];
    if (t->is_first) /* a crash may have left it */
        unlink(backup_dir_partial(path, &t->dir));
    t->rows = backup_dir_list(&t->dir);
}

static void on_listed(void *arg)
{
    struct dir_task *t = arg;
    struct archive *a = t->archive;
    json_decref(a->rows);
    a->rows = t->rows;
    a->is_listed = true;
    a->is_listing = false;
    free(t);
}

static void listing_begin(struct archive *a)
{
    struct dir_task *t = dir_task_new(a);
    t->is_first = !a->is_listed;
    a->is_listing = true;
    a->listing_ms = mono_ms();
    CHECK(offload_run(a->disk, listing_run, on_listed, t));
}

void archive_tick(struct archive *a)
{
    if (!a->is_listing && mono_ms() - a->listing_ms >= LISTING_EVERY_MS)
        listing_begin(a);
}

const json_t *archive_rows(const struct archive *a)
{
    return a->rows;
}

/* Returns the number of rows if there is none. */
static size_t row_index(const struct archive *a, const char *name)
{
    size_t i = 0;
    while (i < json_array_size(a->rows) && strcmp(json_str(json_array_get(a->rows, i), "name"), name) != 0)
        i++;
    return i;
}

const json_t *archive_find(const struct archive *a, const char *name)
{
    return json_array_get(a->rows, row_index(a, name));
}

bool archive_is_responsive(const struct archive *a)
{
    return a->is_listed && (!a->is_listing || mono_ms() - a->listing_ms < LISTING_SILENCE_MS);
}

/* ---- making ---- */

static void on_job_done(void *arg, json_t *row, const char *error)
{
    struct archive *a = arg;
    struct log_sink *log = a->env->conf.log;
    char escaped[LOG_ESCAPED_MAX];
    a->attempt.is_running = false;
    if (row) {
        json_push(a->rows, row);
        LOG(log, LOG_NOTICE, "backup made name=%s bytes=%lld missing_nodes=%zu", a->attempt.name,
            (long long)json_int(row, "size", 0), json_array_size(json_object_get(row, "missing_nodes")));
    } else {
        a->failures++;
        snprintf(a->attempt.error, sizeof a->attempt.error, "%s", error);
        LOG(log, LOG_ERROR, "backup failed error=\"%s\"", log_escape(escaped, bytes_str(error)));
    }
    backup_job_free(a->job);
    a->job = NULL;
}

bool archive_begin(struct archive *a, enum backup_kind kind, const struct secret *passphrase)
{
    if (a->job)
        return false;
    const uint64_t now_s = wall_ms() / 1000, started_s = now_s + (now_s == a->attempt.started_s);
    struct backup_job_conf conf = {.env = a->env,
                                   .disk = a->disk,
                                   .dir = dir_of(a),
                                   .started_s = started_s,
                                   .passphrase = passphrase,
                                   .done = on_job_done,
                                   .arg = a};
    backup_name(conf.name, conf.dir.node, started_s, kind);
    a->attempt = (struct archive_attempt){.kind = kind, .started_s = started_s, .is_running = true};
    memcpy(a->attempt.name, conf.name, sizeof conf.name);
    a->job = backup_job_new(&conf);
    return true;
}

const struct archive_attempt *archive_attempt(struct archive *a)
{
    if (a->job)
        a->attempt.bytes = backup_job_bytes(a->job);
    return &a->attempt;
}

uint64_t archive_failures(const struct archive *a)
{
    return a->failures;
}

/* ---- reading and deleting ---- */

static void on_task_done(void *arg)
{
    struct dir_task *t = arg;
    t->archive->tasks_n--;
    t->done(t->arg, t->error, bytes_of(t->data.p, t->data.n));
    text_fini(&t->data);
    free(t);
}

/* NULL: the task is refused. */
static struct dir_task *file_task_new(struct archive *a, const char *name, archive_done_fn *done, void *arg)
{
    if (a->tasks_n == DIR_TASKS_MAX || !archive_find(a, name))
        return NULL;
    struct dir_task *t = dir_task_new(a);
    snprintf(t->name, sizeof t->name, "%s", name);
    t->done = done;
    t->arg = arg;
    a->tasks_n++;
    return t;
}

static void read_run(void *arg)
{
    struct dir_task *t = arg;
    t->error = backup_dir_read(&t->dir, t->name, t->offset, READ_PIECE_BYTES, &t->data);
}

bool archive_read(struct archive *a, const char *name, uint64_t offset, archive_done_fn *done, void *arg)
{
    struct dir_task *t = file_task_new(a, name, done, arg);
    if (!t)
        return false;
    t->offset = offset;
    CHECK(offload_run(a->disk, read_run, on_task_done, t));
    return true;
}

static void delete_run(void *arg)
{
    struct dir_task *t = arg;
    char path[PATH_MAX];
    t->error = unlink(backup_dir_path(path, &t->dir, t->name)) == 0 || errno == ENOENT ? 0 : errno;
}

static void on_file_deleted(void *arg)
{
    struct dir_task *t = arg;
    struct archive *a = t->archive;
    if (!t->error && json_array_remove(a->rows, row_index(a, t->name)) == 0)
        LOG(a->env->conf.log, LOG_NOTICE, "backup deleted name=%s", t->name);
    on_task_done(t);
}

bool archive_delete(struct archive *a, const char *name, archive_done_fn *done, void *arg)
{
    struct dir_task *t = file_task_new(a, name, done, arg);
    if (!t)
        return false;
    CHECK(offload_run(a->disk, delete_run, on_file_deleted, t));
    return true;
}

/* ---- life ---- */

struct archive *archive_new(struct admin_env *env)
{
    struct archive *a = mem_zalloc(sizeof *a);
    a->env = env;
    a->disk = offload_new(env->base);
    a->rows = json_array();
    listing_begin(a);
    return a;
}

void archive_free(struct archive *a)
{
    offload_free(a->disk);
    backup_job_free(a->job);
    json_decref(a->rows);
    free(a);
}
