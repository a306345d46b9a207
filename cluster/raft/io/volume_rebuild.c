/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/io/volume_rebuild.h"

#include "cluster/raft/rebuild.h"
#include "cluster/raft/salvaged.h"
#include "storage/disk_read.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define NEW_FOLDER "rebuilding"

static const char *new_dir(char out[PATH_MAX], const struct volume_conf *conf)
{
    snprintf(out, PATH_MAX, "%s/" NEW_FOLDER, conf->dir);
    return out;
}

void volume_rebuild_clean(const struct volume_conf *conf)
{
    char dir[PATH_MAX];
    store_lmdb_remove(new_dir(dir, conf));
}

static enum err file_replace(const char *dir)
{
    const int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool is_done = fd >= 0 && renameat(fd, NEW_FOLDER "/store", fd, "store") == 0 && fsync(fd) == 0;
    if (fd >= 0)
        close(fd);
    return is_done ? OK : ERR_IO;
}

static enum err store_open_in(struct store **out, const char *dir, const struct volume_conf *conf)
{
    return store_open_lmdb(out,
                           &(struct store_conf){dir, STORE_SYNC_ALWAYS, 0, conf->map_bytes_max, conf->log});
}

static enum err new_store_open(struct store **out, const struct volume_conf *conf)
{
    char dir[PATH_MAX];
    volume_rebuild_clean(conf);
    return store_open_in(out, new_dir(dir, conf), conf);
}

/* Closes the new store, and puts it into its place if e is OK. */
static enum err new_store_finish(struct store *store, const struct volume_conf *conf, enum err e)
{
    store_close(store);
    e = e == OK ? file_replace(conf->dir) : e;
    volume_rebuild_clean(conf);
    return e;
}

/* Fills the volume from the store in `dir`. With new_id 0, that fails unless the node can keep its votes. */
static enum err salvage_run(const struct volume_conf *conf, const char *dir, uint64_t new_id)
{
    struct salvage *from;
    struct salvage_room room = {0};
    struct store *to = NULL;
    enum err e = new_id ? salvage_open(&from, dir) : salvage_open_exact(&from, dir);
    e = e == OK ? salvage_room_check(from, &room) : e;
    e = e == OK ? new_store_open(&to, conf) : e;
    e = e == OK ? salvage_copy(from, to) : e;
    const bool is_whole = e == OK && salvage_is_whole(from);
    if (e == OK && !is_whole)
        e = new_id ? salvaged_mark_outdated(to, from, new_id) : salvaged_mark_gaps(to, from);
    e = new_store_finish(to, conf, e);
    if (e == OK)
        LOG(conf->log, LOG_WARNING,
            "raft store_salvaged records=%" PRIu64 " commits_lost=%" PRIu64 " whole=%s keeps_votes=%s",
            room.records, salvage_losses(from)->commits, is_whole ? "true" : "false",
            is_whole || !new_id ? "true" : "false");
    salvage_close(from);
    return e;
}

/* A salvage comes first, since it also gets the intact rows of a damaged page. */
enum err volume_rebuild(const struct volume_conf *conf)
{
    struct store *from = NULL, *to = NULL;
    enum err e = salvage_run(conf, conf->dir, 0);
    if (e == OK)
        return OK;
    e = e == ERR_IO ? e : store_open_in(&from, conf->dir, conf);
    e = e == OK ? new_store_open(&to, conf) : e;
    e = e == OK ? rebuild_store(from, to, conf->log) : e;
    store_close(from);
    e = new_store_finish(to, conf, e);
    if (e != OK)
        LOG(conf->log, LOG_ERROR, "raft rebuild_failed error=\"%s\"", err_name(e));
    return e;
}

bool volume_salvage(const struct volume_conf *conf, const char *aside, uint64_t id)
{
    const uint64_t outages = disk_outages();
    enum err e = mkdir(conf->dir, 0700) == 0 ? salvage_run(conf, aside, 0) : ERR_IO;
    if (e != OK && disk_outages() == outages)
        e = salvage_run(conf, aside, id);
    if (e != OK)
        LOG(conf->log, LOG_ERROR, "raft salvage_failed error=\"%s\"", err_name(e));
    return e == OK || disk_outages() == outages || !aside_undo(aside, conf->dir);
}

/* The copy must leave room for the node's other files. */
static enum err copy_room_check(struct store *store, const char *dir)
{
    uint64_t used, max;
    struct statvfs disk;
    store_usage(store, &used, &max);
    if (statvfs(dir, &disk) != 0)
        return ERR_IO;
    return (uint64_t)disk.f_bavail * disk.f_frsize > used + used / 2 ? OK : ERR_NOSPC;
}

/* The copy is made before the folder is renamed, so that a crash during it changes nothing. */
enum err volume_snapshot_keep(const struct volume_conf *conf, uint64_t id)
{
    char aside[PATH_MAX], copy[PATH_MAX + sizeof NEW_FOLDER];
    struct store *from = NULL, *to = NULL;
    enum err e = store_open_in(&from, conf->dir, conf);
    e = e == OK ? copy_room_check(from, conf->dir) : e;
    e = e == OK ? new_store_open(&to, conf) : e;
    e = e == OK ? salvaged_copy_snapshot(from, to, id, conf->log) : e;
    store_close(from);
    store_close(to);
    if (volume_set_aside(conf, ASIDE_SNAPSHOT, aside) != OK)
        return ERR_IO;
    snprintf(copy, sizeof copy, "%s/" NEW_FOLDER, aside);
    if (e == OK && (mkdir(conf->dir, 0700) != 0 || !store_lmdb_move(copy, conf->dir)))
        e = ERR_IO;
    store_lmdb_remove(copy);
    if (e != OK)
        LOG(conf->log, LOG_ERROR, "raft snapshot_not_kept error=\"%s\"", err_name(e));
    return OK;
}
