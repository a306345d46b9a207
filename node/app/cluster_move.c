/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cluster_move.h"

#include "node/backup/restore.h"
#include "node/core/partition/key_store.h"
#include "storage/walk.h"

#include <inttypes.h>
#include <limits.h>
#include <unistd.h>

/* key may be NULL. */
static enum err id_commit(struct store *store, const struct cluster_id *c, const struct partition_key *key)
{
    struct store_batch b;
    const struct store_batch *batch = &b;
    store_batch_init(&b);
    cluster_id_put(&b, c);
    if (key)
        partition_key_put(&b, key);
    const enum err e = store_commit(store, &batch, 1);
    store_batch_fini(&b);
    return e == OK ? store_sync_now(store) : e;
}

static enum err last_session_find(struct store *store, uint64_t *out)
{
    struct store_walk w = {.table = STORE_SESSIONS};
    const enum err e = store_look_begin(&w.reader, store);
    if (e != OK)
        return e;
    while (store_walk_next(&w))
        *out = w.key.n == 8 ? be64_get(w.key.p) : *out;
    store_look_end(w.reader);
    return OK;
}

/* All else in the backup is in the nodes' own stores already. Of a session that an interrupted move has left,
 * the later record counts (session_load.c). */
static enum err sessions_restore(struct store *store, const char *path, struct log_sink *log)
{
    struct restore r = {.store = store};
    struct dump_reader in = {0};
    enum dump_type type;
    struct bytes entry;
    FILE *file = fopen(path, "re");
    enum err e = file ? dump_open(&in, file, UINT64_MAX) : ERR_IO;
    e = e == OK ? last_session_find(store, &r.sessions_before) : e;
    while (e == OK && (e = dump_next(&in, &type, &entry)) == OK)
        if (type == DUMP_SESSION || dump_is_of_session(type))
            e = restore_put(&r, type, entry);
    e = e == ERR_NOTFOUND ? restore_finish(&r) : e;
    if (e == OK)
        LOG(log, LOG_NOTICE, "cluster sessions brought along sessions=%" PRIu64, r.counts.of[DUMP_SESSION]);
    dump_close(&in);
    restore_fini(&r);
    return e;
}

static const char *backup_path(char out[PATH_MAX], const struct replication_conf *conf)
{
    snprintf(out, PATH_MAX, "%s/" CLUSTER_MERGE_FILE, conf->data_dir);
    return out;
}

/* A session may have come since the node has decided to give way. */
static enum err move_decide(struct cluster_id *c, struct store *store, const struct replication_conf *conf,
                            const struct mesh_restart *how)
{
    char path[PATH_MAX];
    if (how->cluster.has_backup && access(backup_path(path, conf), R_OK) != 0) {
        LOG(conf->cluster.log, LOG_ERROR,
            "cluster not changed what=\"" CLUSTER_MERGE_FILE " cannot be read\"");
        return OK;
    }
    if (!how->cluster.merged_id && replication_has_sessions(conf)) {
        c->tag.has_sessions = true;
        return id_commit(store, c, NULL);
    }
    LOG(conf->cluster.log, LOG_NOTICE, "cluster changed from=%016" PRIx64 " to=%016" PRIx64, c->tag.id,
        how->cluster.tag.id);
    *c = how->cluster;
    return id_commit(store, c, &how->key);
}

static enum err move_finish(struct cluster_id *c, struct store *store, const struct replication_conf *conf)
{
    char path[PATH_MAX];
    backup_path(path, conf);
    enum err e = c->has_backup ? sessions_restore(store, path, conf->cluster.log) : OK;
    e = e == OK ? replication_set_aside(conf) : e;
    c->is_moving = c->has_backup = false;
    e = e == OK ? id_commit(store, c, NULL) : e;
    if (e == OK)
        unlink(path);
    return e;
}

enum err cluster_move_run(struct cluster_id *out, struct store *store, const struct replication_conf *conf,
                          const struct mesh_restart *how)
{
    enum err e = cluster_id_load(out, store);
    if (!out->is_moving && replication_is_new(conf)) /* the id goes with the replicas */
        *out = (struct cluster_id){0};
    if (e == OK && how->cluster.is_moving)
        e = move_decide(out, store, conf, how);
    if (e == OK && out->is_moving)
        e = move_finish(out, store, conf);
    if (e != OK)
        LOG(conf->cluster.log, LOG_ERROR,
            "cluster not changed error=\"%s\" what=\"check the free space of the data directory, and start "
            "the node again\"",
            err_name(e));
    return e;
}
