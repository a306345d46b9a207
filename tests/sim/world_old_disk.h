/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_SIM_WORLD_OLD_DISK_H
#define COVEY_SIM_WORLD_OLD_DISK_H

/* Snapshots of the nodes' disks, in a world with world_timers.has_old_disks. Only there do nodes list their
 * runs, because the seeds that mutants name depend on the bytes between nodes. */

#include "node/mesh/mesh.h"

struct world;
struct world_node;

/* Takes a snapshot of both stores of the node, in place of its last one. */
void world_snapshot(struct world *w, uint32_t node);
/* Gives the node, which is down, the disk of its snapshot. */
void world_restore(struct world *w, uint32_t node);

/* ---- for the world itself ---- */

struct old_disk {
    struct store *own, *replicated; /* of the snapshot; NULL: there is none */
    uint64_t epoch;
    uint32_t wipes;
    uint32_t ids;         /* that the node has got after a restore */
    bool may_be_outdated; /* it was restored, and has not got a new id since */
    bool is_restart_due, is_set_aside_due;
    struct mesh_restart restart;
};

/* Prepares the store as node/app does at a start, before any other commit. */
struct node_runs old_disk_boot(struct world_node *n);
void old_disk_mesh_tune(struct world_node *n, struct mesh_conf *conf);
/* Carries out what the node has asked for in its turn. */
void old_disk_turn(struct world_node *n);
void old_disk_fini(struct old_disk *d);

#endif
