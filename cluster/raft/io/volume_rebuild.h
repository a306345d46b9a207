/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_IO_VOLUME_REBUILD_H
#define COVEY_CLUSTER_RAFT_IO_VOLUME_REBUILD_H

/* Rebuilds the file of a closed volume (cluster/raft/rebuild.h). */

#include "cluster/raft/io/volume.h"

/* Writes the new file beside the old one, and then renames it, so a crash leaves one or the other. Errors as
 * store_open_lmdb() and rebuild_store(); they are logged. */
MUST_USE enum err volume_rebuild(const struct volume_conf *conf);
/* Fills the place of a volume that was set aside with what a salvage finds in the folder `aside`. The node
 * gets the new Raft id if the salvage may have lost a vote or a commit. If the salvage fails, for example for
 * lack of room, the place stays empty. Returns false after an outage of the disk: the folder is then back in
 * its place. Logs the outcome. */
MUST_USE bool volume_salvage(const struct volume_conf *conf, const char *aside, uint64_t id);
/* Sets a stale volume aside, and fills its place by salvaged_copy_snapshot(). If that fails, for example for
 * lack of room, the place stays empty. Errors as volume_set_aside(). */
MUST_USE enum err volume_snapshot_keep(const struct volume_conf *conf, uint64_t id);
/* Deletes what a crash during a rebuild has left. */
void volume_rebuild_clean(const struct volume_conf *conf);

#endif
