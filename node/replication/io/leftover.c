/* SPDX-License-Identifier: Apache-2.0 */
/* The replicated store of a node that starts without a cluster. */
#include "node/replication/io/file_loan.h"
#include "node/replication/io/replication.h"
#include "proto/base/log.h"
#include "storage/walk.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

/* Rows that cannot be read may have sessions. */
static bool has_sessions(struct store *file)
{
    bool is_found = false;
    for (uint32_t i = 0; i < REPLICATION_PARTITIONS && !is_found; i++) {
        struct store_walk w = {.table = STORE_SESSIONS};
        const enum err e = file_rows_begin(&w.reader, file, i);
        is_found = e == OK ? store_walk_next(&w) : e != ERR_CLOSED;
        if (e == OK)
            file_rows_end(w.reader);
    }
    return is_found;
}

enum err replication_check_unused(const struct replication_conf *conf)
{
    char dir[PATH_MAX], shown[LOG_ESCAPED_MAX];
    struct store *file;
    snprintf(dir, sizeof dir, "%s/replicated", conf->data_dir);
    if (access(dir, F_OK) != 0)
        return OK;
    const enum err e = store_open_lmdb(
        &file, &(struct store_conf){dir, STORE_SYNC_ALWAYS, 0, conf->map_bytes_max, conf->cluster.log});
    const bool is_used = e != OK || has_sessions(file);
    if (e == OK)
        store_close(file);
    if (is_used)
        LOG(conf->cluster.log, LOG_ERROR,
            "store has sessions of a cluster dir=\"%s\" what=\"a single node would not find them. Start it "
            "with its cluster settings, run "
            "covey ctl backup, and restore that into an empty data directory. To give the sessions up, "
            "delete this directory\"",
            log_escape(shown, bytes_str(dir)));
    return is_used ? ERR_EXISTS : OK;
}
