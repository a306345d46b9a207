/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/io/volume_rebuild.h"

#include "cluster/raft/rebuild.h"
#include "storage/salvage/salvage.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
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

enum err volume_rebuild(const struct volume_conf *conf)
{
    char dir[PATH_MAX];
    struct store *from = NULL, *to = NULL;
    struct store_conf store = {conf->dir, STORE_SYNC_ALWAYS, 0, conf->map_bytes_max, conf->log};
    enum err e = store_open_lmdb(&from, &store);
    volume_rebuild_clean(conf);
    store.dir = new_dir(dir, conf);
    e = e == OK ? store_open_lmdb(&to, &store) : e;
    e = e == OK ? rebuild_store(from, to, conf->log) : e;
    store_close(to);
    store_close(from);
    e = e == OK ? file_replace(conf->dir) : e;
    volume_rebuild_clean(conf);
    if (e != OK)
        LOG(conf->log, LOG_ERROR, "raft rebuild_failed error=\"%s\"", err_name(e));
    return e;
}

void volume_salvage(const struct volume_conf *conf, const char *aside, uint64_t id)
{
    char dir[PATH_MAX];
    struct salvage *from = NULL;
    struct salvage_room room = {0};
    struct store *to = NULL;
    const struct store_conf store = {new_dir(dir, conf), STORE_SYNC_ALWAYS, 0, conf->map_bytes_max,
                                     conf->log};
    enum err e = mkdir(conf->dir, 0700) == 0 ? salvage_open(&from, aside) : ERR_IO;
    e = e == OK ? salvage_room_check(from, &room) : e;
    e = e == OK ? store_open_lmdb(&to, &store) : e;
    e = e == OK ? salvage_copy(from, to) : e;
    const bool is_whole = e == OK && salvage_is_whole(from);
    e = e == OK && !is_whole ? rebuild_as_salvaged(to, from, id) : e;
    store_close(to);
    e = e == OK ? file_replace(conf->dir) : e;
    volume_rebuild_clean(conf);
    if (e == OK)
        LOG(conf->log, LOG_WARNING,
            "raft store_salvaged records=%" PRIu64 " commits_lost=%" PRIu64 " whole=%s", room.records,
            salvage_losses(from)->commits, is_whole ? "true" : "false");
    else
        LOG(conf->log, LOG_ERROR, "raft salvage_failed error=\"%s\"", err_name(e));
    salvage_close(from);
}
