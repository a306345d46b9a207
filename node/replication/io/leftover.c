/* SPDX-License-Identifier: Apache-2.0 */
/* The replicated store of a node that starts without its cluster: alone, or as a member of another one. */
#include "cluster/raft/io/volume.h"
#include "cluster/raft/records.h"
#include "node/replication/io/file_loan.h"
#include "node/replication/io/replication.h"
#include "proto/base/log.h"
#include "storage/salvage/salvage.h"

#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *dir_of(char out[PATH_MAX], const struct replication_conf *conf)
{
    snprintf(out, PATH_MAX, "%s/replicated", conf->data_dir);
    return out;
}

bool replication_is_new(const struct replication_conf *conf)
{
    char dir[PATH_MAX];
    return access(dir_of(dir, conf), F_OK) != 0;
}

bool replication_has_sessions(const struct replication_conf *conf)
{
    char dir[PATH_MAX];
    struct store *file;
    if (replication_is_new(conf))
        return false;
    if (store_open_lmdb(&file, &(struct store_conf){dir_of(dir, conf), STORE_SYNC_ALWAYS, 0,
                                                    conf->map_bytes_max, conf->cluster.log}) != OK)
        return true;
    const bool is_found = file_has_sessions(file, REPLICATION_PARTITIONS);
    store_close(file);
    return is_found;
}

struct replication_survey replication_survey(const char *data_dir)
{
    char dir[PATH_MAX];
    struct salvage *s;
    const struct replication_conf conf = {.data_dir = data_dir};
    if (replication_is_new(&conf))
        return (struct replication_survey){.result = ERR_NOTFOUND};
    struct replication_survey found = {.result = salvage_open(&s, dir_of(dir, &conf))};
    if (found.result == OK && salvage_losses(s)->is_damaged)
        found.result = ERR_CORRUPT;
    for (struct salvage_walk w = {.salvage = s, .table = RECORDS_TABLE}; salvage_next(&w);)
        found.has_peers |= is_peer_record_key(w.key);
    salvage_close(s);
    return found;
}

enum err replication_check_unused(const struct replication_conf *conf)
{
    char dir[PATH_MAX], shown[LOG_ESCAPED_MAX];
    if (!replication_has_sessions(conf))
        return OK;
    LOG(conf->cluster.log, LOG_ERROR,
        "store has sessions of a cluster dir=\"%s\" what=\"a single node would not find them. Start it "
        "with its cluster settings, run covey ctl backup, and restore that into an empty data directory. To "
        "give the sessions up, delete this directory\"",
        log_escape(shown, bytes_str(dir_of(dir, conf))));
    return ERR_EXISTS;
}

enum err replication_set_aside(const struct replication_conf *conf)
{
    char dir[PATH_MAX];
    const struct volume_conf volume = {.log = conf->cluster.log, .dir = dir_of(dir, conf)};
    enum err e = OK;
    if (replication_has_sessions(conf))
        e = volume_set_aside(&volume, ASIDE_MERGED, (char[PATH_MAX]){0});
    else
        store_lmdb_remove(dir);
    return e == OK && mkdir(dir, 0700) != 0 ? ERR_IO : e;
}
