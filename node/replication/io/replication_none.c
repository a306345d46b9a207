/* SPDX-License-Identifier: Apache-2.0 */
/* A program that is built without libraft, and so can only be a single node. */
#include "node/replication/io/replication.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

enum err replication_check_unused(const struct replication_conf *conf)
{
    char dir[PATH_MAX];
    snprintf(dir, sizeof dir, "%s/replicated", conf->data_dir);
    if (access(dir, F_OK) != 0)
        return OK;
    LOG(conf->cluster.log, LOG_ERROR,
        "store is of a cluster what=\"this build has no libraft, and would not find its sessions\"");
    return ERR_EXISTS;
}

bool replication_has_sessions(const struct replication_conf *conf)
{
    (void)conf;
    return false;
}

struct replication_survey replication_survey(const char *data_dir)
{
    (void)data_dir;
    return (struct replication_survey){.result = ERR_NOTFOUND};
}

enum err replication_set_aside(const struct replication_conf *conf)
{
    (void)conf;
    return ERR_INVALID;
}

enum err replication_new(struct replication **out, struct partition_conf *partitions,
                         const struct replication_conf *conf)
{
    (void)partitions;
    *out = NULL;
    LOG(conf->cluster.log, LOG_ERROR,
        "cluster not in this build what=\"install libraft (deploy/packages/install raft) and build again, or "
        "set "
        "cluster.enable: false\"");
    return ERR_INVALID;
}

bool replication_is_new(const struct replication_conf *conf)
{
    (void)conf;
    return false;
}

void replication_share_port(struct replication *r, struct cluster_io_conf *cluster)
{
    (void)r, (void)cluster;
}

const struct replication_ops *replication_ops(const struct replication *r)
{
    (void)r;
    return NULL;
}

enum err replication_start(struct replication *r, struct io *io, struct cluster_io *cluster,
                           const struct peers *peers)
{
    (void)r, (void)io, (void)cluster, (void)peers;
    return OK;
}

void replication_hand_over(struct replication *r, uint32_t wait_ms)
{
    (void)r, (void)wait_ms;
}

void replication_stop(struct replication *r)
{
    (void)r;
}

void replication_free(struct replication *r)
{
    (void)r;
}
