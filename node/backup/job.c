/* SPDX-License-Identifier: Apache-2.0 */
#include "node/backup/job.h"

#include "node/admin/env.h"
#include "node/admin/kit/offload.h"
#include "node/backup/backup.h"
#include "node/backup/backup_conf.h"
#include "node/backup/backup_writer.h"
#include "node/core/partition/status.h"
#include "node/file/file_replace.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/base/textfile.h"

#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { AUTO_FREE_BYTES = 256 << 20 };

struct backup_job {
    struct backup_writer writer;
    struct backup_job_conf conf;
    struct backup *source;
    struct event *timer;
    uint32_t wait_ms;
    uint64_t bytes;
    const char *data_dir;
    /* While a piece is written, the rest is the writing thread's. */
    uint64_t min_free_bytes;
    uint64_t stores_bytes; /* to leave free too, if the stores are on the same disk */
    char partial[PATH_MAX];
    bool has_partial;
    struct text entries;
    json_t *row;
    struct file_fault fault;
};

/* ---- on the writing thread ---- */

static bool job_fail(struct backup_job *j, const char *why)
{
    snprintf(j->fault.text, sizeof j->fault.text, "%.400s: %s", j->conf.dir.path, why);
    return false;
}

static bool job_file_open(struct backup_job *j)
{
    struct stat here, data;
    const char *dir = j->conf.dir.path;
    if (mkdir(dir, 0700) == 0 ? !file_folder_sync(dir) : errno != EEXIST)
        return job_fail(j, strerror(errno));
    if (stat(dir, &here) == 0 && stat(j->data_dir, &data) == 0 && here.st_dev == data.st_dev &&
        j->stores_bytes > j->min_free_bytes)
        j->min_free_bytes = j->stores_bytes;
    unlink(backup_dir_partial(j->partial, &j->conf.dir));
    const int fd = open(j->partial, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return job_fail(j, strerror(errno));
    FILE *file = fdopen(fd, "w");
    CHECK(file);
    j->has_partial = true;
    j->writer.out.file = file;
    return true;
}

static void job_file_drop(struct backup_job *j)
{
    backup_writer_fini(&j->writer);
    if (j->has_partial)
        unlink(j->partial);
    j->has_partial = false;
}

static bool job_has_space(struct backup_job *j)
{
    struct statvfs disk;
    char why[96];
    if (fstatvfs(fileno(j->writer.out.file), &disk) != 0)
        return job_fail(j, strerror(errno));
    if ((uint64_t)disk.f_bavail * disk.f_frsize >= j->min_free_bytes + j->entries.n)
        return true;
    snprintf(why, sizeof why, "less than %llu MB would stay free (backup.min_free_space)",
             (unsigned long long)(j->min_free_bytes >> 20));
    return job_fail(j, why);
}

static bool job_file_finish(struct backup_job *j)
{
    char path[PATH_MAX];
    if (!backup_writer_finish(&j->writer, j->partial, backup_dir_path(path, &j->conf.dir, j->conf.name)))
        return job_fail(j, strerror(errno));
    j->has_partial = false;
    j->row = backup_dir_row(&j->conf.dir, j->conf.name);
    return j->row || job_fail(j, "the new file cannot be read");
}

static bool job_entry_write(struct backup_job *j, uint8_t type, struct bytes entry)
{
    if (type == BACKUP_PROGRESS)
        return true;
    if (type == BACKUP_WHOLE)
        return job_file_finish(j);
    const enum err e = type == BACKUP_FAILED ? ERR_CLOSED : backup_writer_put(&j->writer, type, entry);
    if (e == ERR_IO)
        return job_fail(j, strerror(errno));
    const struct bytes why = e == ERR_CLOSED ? entry : bytes_str("a record is malformed");
    if (e != OK)
        snprintf(j->fault.text, sizeof j->fault.text, "%.*s", (int)why.n, why.p);
    return e == OK;
}

static void job_piece_write(void *arg)
{
    struct backup_job *j = arg;
    struct cursor c = cursor_of(bytes_of(j->entries.p, j->entries.n));
    struct bytes entry;
    bool is_good = (j->has_partial || job_file_open(j)) && job_has_space(j);
    for (uint8_t type; is_good && dump_entry_take(&c, &type, &entry);)
        is_good = job_entry_write(j, type, entry);
    if (!is_good)
        job_file_drop(j);
    j->entries.n = 0;
}

/* ---- on the admin thread ---- */

static void job_go_on(void *arg)
{
    struct backup_job *j = arg;
    const struct timeval later = {j->wait_ms / 1000, (suseconds_t)(j->wait_ms % 1000) * 1000};
    if (j->row || j->fault.text[0])
        j->conf.done(j->conf.arg, json_incref(j->row), j->fault.text);
    else
        CHECK(event_add(j->timer, &later) == 0);
}

static void on_job_timer(evutil_socket_t fd, short what, void *arg)
{
    struct backup_job *j = arg;
    (void)fd, (void)what;
    if (j->source)
        backup_produce(j->source, &j->entries, &j->wait_ms); /* its last entry says how it has ended */
    j->bytes += j->entries.n;
    if (j->entries.n)
        CHECK(offload_run(j->conf.disk, job_piece_write, job_go_on, j));
    else
        job_go_on(j);
}

static uint64_t stores_bytes(const struct admin_conf *conf)
{
    uint64_t used, max;
    struct replication_status *status = mem_zalloc(sizeof *status);
    store_usage(conf->store, &used, &max);
    if (conf->replication)
        conf->replication->status(conf->replication->ctx, status);
    used += status->file.used_bytes;
    free(status);
    return used;
}

struct backup_job *backup_job_new(const struct backup_job_conf *conf)
{
    const struct admin_conf *admin = &conf->env->conf;
    const uint64_t started_ms = conf->started_s * 1000, now_ms = wall_ms();
    const uint64_t min_free_bytes = admin->backup->min_free_bytes;
    struct backup_job *j = aligned_alloc(alignof(struct backup_job), sizeof *j);
    CHECK(j);
    memset(j, 0, sizeof *j);
    j->conf = *conf;
    j->data_dir = admin->data_dir;
    j->min_free_bytes = min_free_bytes ? min_free_bytes : AUTO_FREE_BYTES;
    j->stores_bytes = min_free_bytes ? 0 : stores_bytes(admin);
    const struct backup_options options = {.passphrase_file = admin->backup->passphrase_file,
                                           .passphrase = conf->passphrase,
                                           .started_ms = started_ms,
                                           .skips_down_nodes = true,
                                           .skips_history = !admin->backup->with_history};
    j->source = backup_new(conf->env, &options, &j->fault);
    j->timer = evtimer_new(conf->env->base, on_job_timer, j);
    const uint64_t wait_ms = started_ms > now_ms ? started_ms - now_ms : 0;
    const struct timeval later = {(time_t)(wait_ms / 1000), (suseconds_t)(wait_ms % 1000) * 1000};
    CHECK(j->timer && event_add(j->timer, &later) == 0);
    return j;
}

uint64_t backup_job_bytes(const struct backup_job *j)
{
    return j->bytes;
}

void backup_job_free(struct backup_job *j)
{
    if (!j)
        return;
    job_file_drop(j);
    backup_free(j->source);
    event_free(j->timer);
    text_fini(&j->entries);
    json_decref(j->row);
    free(j);
}
