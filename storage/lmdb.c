/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lmdb_store.h"

#include "proto/base/mem.h"
#include "storage/journal.h"
#include "storage/journal_file.h"
#include "storage/lmdb_pages.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* Bringing a store up again costs a sync; while the disk is broken readers ask for it all the time. */
enum { RECOVER_INTERVAL_US = 100000 };

static void lmdb_close(struct store *base);

static const struct store_ops lmdb_ops = {
    .close = lmdb_close,
    .commit = lmdb_commit,
    .sync_now = lmdb_sync_now,
    .usage = lmdb_usage,
    .reader_new = lmdb_reader_new,
    .reader_free = lmdb_reader_free,
    .read_begin = lmdb_read_begin,
    .read_end = lmdb_read_end,
    .get = lmdb_get,
    .seek = lmdb_seek,
    .next = lmdb_next,
    .reserve = lmdb_reserve,
    .file_bytes = lmdb_file_bytes,
    .compact = lmdb_compact,
    .page_end = lmdb_page_end,
    .release = lmdb_release,
};

static enum err open_failed(const struct lmdb_store *s, enum err e, const char *why)
{
    char dir[LOG_ESCAPED_MAX];
    LOG(s->log, LOG_ERROR, "storage open_failed dir=\"%s\" error=\"%s\" reason=\"%s\"",
        log_escape(dir, bytes_str(s->dir)), err_name(e), why);
    return e;
}

static enum err locked_by_other(const struct lmdb_store *s)
{
    char text[32] = "", why[80];
    ssize_t n = pread(s->lock_fd, text, sizeof(text) - 1, 0);
    long pid = n > 0 ? strtol(text, NULL, 10) : 0;
    snprintf(why, sizeof(why), "in use by process %ld", pid);
    return open_failed(s, ERR_LOCKED, why);
}

/* The lock is the flock, which ends with the process; the pid in the file is for the reader of a log. */
static enum err dir_lock(struct lmdb_store *s)
{
    if (mkdir(s->dir, 0700) < 0 && errno != EEXIST)
        return open_failed(s, lmdb_err(errno), strerror(errno));
    if (!lmdb_folder_lock(s->dir, &s->lock_fd))
        return errno == EWOULDBLOCK ? locked_by_other(s) : open_failed(s, lmdb_err(errno), strerror(errno));
    char text[32];
    int n = snprintf(text, sizeof(text), "%-10ld\n", (long)getpid());
    if (pwrite(s->lock_fd, text, (size_t)n, 0) != n)
        LOG(s->log, LOG_WARNING, "storage lock_pid_unwritten error=\"%s\"", strerror(errno));
    return OK;
}

static enum err file_open(struct lmdb_store *s)
{
    struct lmdb_file_info info;
    const char *why;
    char *compacting = lmdb_path_in(s->dir, LMDB_COMPACTING);
    store_lmdb_remove(compacting); /* after a crash */
    free(compacting);
    enum err e = lmdb_checkpoint_restore(s);
    if (e != OK)
        return open_failed(s, e, lmdb_strerror(s->rc));
    if (lmdb_older_meta_repair(s->path))
        LOG(s->log, LOG_WARNING,
            "storage meta_page_replaced what=\"the older one was damaged; nothing is lost\"");
    e = lmdb_file_check(s->path, &info, &why);
    if (e == OK)
        e = lmdb_verify(s, &info, &why);
    if (e == ERR_NOTFOUND && lmdb_folder_has(s->dir, JOURNAL_FILE_NAME))
        return open_failed(s, ERR_CORRUPT, "the store is missing, and only its journal is left");
    if (e == ERR_NOTFOUND) {
        e = lmdb_env_create(s);
        if (e != OK)
            return open_failed(s, e, lmdb_strerror(s->rc));
    } else if (e != OK) {
        return open_failed(s, e, why);
    } else if ((e = lmdb_nocow_convert(s, info.data_bytes)) != OK) {
        return open_failed(s, e, lmdb_strerror(s->rc));
    }
    e = lmdb_env_up(s);
    if (e == OK)
        lmdb_room_trim(s);
    if (e == ERR_VERSION)
        return open_failed(s, e, "written by a newer version");
    return e == OK ? OK : open_failed(s, e, s->rc ? lmdb_strerror(s->rc) : "no readable format record");
}

static void lmdb_close(struct store *base)
{
    struct lmdb_store *s = lmdb_store_of(base);
    bool is_down = atomic_load(&s->is_down);
    /* A transaction that met damage can be neither ended nor left behind by closing: its lock lies in the
     * map. The process is at its end; the environment goes with it. */
    if (s->env && !s->is_damaged) {
        if (!is_down && (lmdb_sync_now(base) != OK || lmdb_checkpoint_drop(s) != OK))
            LOG(s->log, LOG_ERROR, "storage sync_failed at=close");
        lmdb_env_down(s);
    }
    /* A commit that was reported as failed must not be found at the next start. */
    if (is_down && lmdb_file_revert(s->path, s->page_bytes, s->txnid) != OK)
        LOG(s->log, LOG_ERROR, "storage revert_failed at=close");
    if (s->lock_fd >= 0)
        close(s->lock_fd);
    pthread_mutex_destroy(&s->write_lock);
    pthread_mutex_destroy(&s->readers_lock);
    pthread_mutex_destroy(&s->swap_lock);
    free(s->damage.pages);
    damage_notes_free(s->base.damage_notes);
    journal_file_free(s->base.journal_file);
    free(s->checkpoint);
    free(s->path);
    free(s->dir);
    free(s);
}

/* The library that is loaded may be another one than at the build. The development branch of 1.0, which has
 * another file format, calls itself 0.9.90. */
static bool library_fits(struct log_sink *log)
{
    int major, minor, patch;
    mdb_version(&major, &minor, &patch);
    const bool fits = major == 0 && minor == 9 && patch < 90;
    if (!fits)
        LOG(log, LOG_ERROR, "store needs LMDB 0.9 found=%d.%d.%d what=\"this LMDB has another file format\"",
            major, minor, patch);
    return fits;
}

/* Touches no file. */
static struct lmdb_store *lmdb_store_new(const struct store_conf *conf)
{
    struct lmdb_store *s = mem_zalloc(sizeof(*s));
    s->base.ops = &lmdb_ops;
    s->base.damage_notes = damage_notes_new();
    s->base.journal_file = journal_file_new(conf->dir, conf->log);
    s->log = conf->log;
    s->sync = conf->sync;
    s->map_bytes_max = conf->map_bytes_max;
    s->dir = mem_text(conf->dir);
    s->path = lmdb_path_in(conf->dir, "store");
    s->checkpoint = lmdb_path_in(conf->dir, "checkpoint");
    s->lock_fd = -1;
    s->recover_interval_us = RECOVER_INTERVAL_US;
    pthread_mutex_init(&s->write_lock, NULL);
    pthread_mutex_init(&s->readers_lock, NULL);
    pthread_mutex_init(&s->swap_lock, NULL);
    list_init(&s->readers);
    return s;
}

bool lmdb_has_damaged_pages(const char *dir)
{
    struct lmdb_file_info info;
    const char *why;
    struct lmdb_store *s = lmdb_store_new(&(struct store_conf){.dir = dir});
    const bool is_whole = lmdb_file_check(s->path, &info, &why) == OK && lmdb_verify(s, &info, &why) == OK &&
                          !s->damage.pages_n;
    lmdb_close(&s->base);
    return !is_whole;
}

enum err store_open_lmdb(struct store **out, const struct store_conf *conf)
{
    if (!library_fits(conf->log))
        return ERR_VERSION;
    struct lmdb_store *s = lmdb_store_new(conf);
    const uint64_t outages = disk_outages();
    lmdb_guard_install();
    enum err e = dir_lock(s);
    if (e == OK)
        e = file_open(s);
    store_position_set(&s->base, s->txnid);
    if (e == OK && (e = store_journal_open(&s->base)) != OK)
        open_failed(s, e, "the journal cannot be read");
    if (disk_outages() != outages)
        e = open_failed(s, ERR_IO, "the disk fails as a whole");
    if (e != OK) {
        journal_free(s->base.journal);
        lmdb_close(&s->base);
        return e;
    }
    if (atomic_load(&s->base.is_journal_damaged))
        LOG(s->log, LOG_WARNING, "storage journal_corrected what=\"it had wrong bits; nothing is lost\"");
    *out = &s->base;
    return OK;
}
