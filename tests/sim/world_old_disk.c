/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/world_old_disk.h"

#include "proto/base/check.h"
#include "storage/walk.h"
#include "tests/sim/world_raft.h"

void old_disk_fini(struct old_disk *d)
{
    store_close(d->own);
    store_close(d->replicated);
}

void world_snapshot(struct world *w, uint32_t node)
{
    struct world_node *n = &w->nodes[node];
    struct old_disk *d = &n->old_disk;
    world_trace(w, "SNAPSHOT of node %u", node);
    old_disk_fini(d);
    d->own = store_mem_clone(n->store);
    d->replicated = store_mem_clone(raft_node_of(n)->file);
    d->epoch = n->epoch;
    d->wipes = n->wipes;
}

void world_restore(struct world *w, uint32_t node)
{
    struct world_node *n = &w->nodes[node];
    struct old_disk *d = &n->old_disk;
    world_trace(w, "node %u gets its OLD DISK", node);
    store_close(n->store);
    store_close(raft_node_of(n)->file);
    n->store = store_mem_clone(d->own);
    raft_node_of(n)->file = store_mem_clone(d->replicated);
    n->epoch = d->epoch;
    n->wipes = d->wipes;
    d->may_be_outdated = true;
}

static void boot_commit(struct world_node *n, struct store_batch *b)
{
    CHECK(store_commit(n->store, &(const struct store_batch *){b}, 1) == OK);
    store_batch_fini(b);
}

struct node_runs old_disk_boot(struct world_node *n)
{
    struct node_runs runs = {0};
    struct store_batch b = {0};
    struct store_reader *r;
    if (!n->world->timers.has_old_disks)
        return runs;
    const struct node_run run = {n->starts + 1, n->epoch + 1, world_node_own_ms(n), world_node_clock_ms(n),
                                 store_position(n->store)};
    CHECK(store_look_begin(&r, n->store) == OK);
    node_runs_begin(&runs, r, &b, &run, n->epoch);
    store_look_end(r);
    boot_commit(n, &b);
    return runs;
}

/* No kill or stop may make a store look outdated. */
static void on_restart_asked(void *old_disk, const struct mesh_restart *how)
{
    struct old_disk *d = old_disk;
    CHECK(d->may_be_outdated);
    d->restart = *how;
    d->is_restart_due = true;
}

void old_disk_mesh_tune(struct world_node *n, struct mesh_conf *conf)
{
    if (!n->world->timers.has_old_disks)
        return;
    conf->cluster_id.tag = (struct cluster_tag){1, true};
    conf->former_id = n->old_disk.restart.outdated.id;
    conf->restart = on_restart_asked;
    conf->restart_ctx = &n->old_disk;
}

void old_disk_turn(struct world_node *n)
{
    struct old_disk *d = &n->old_disk;
    if (d->is_set_aside_due) {
        d->is_set_aside_due = false;
        replicas_drop(n);
        replicas_wipe(n);
        replicas_start(n);
    }
    if (!d->is_restart_due)
        return;
    d->is_restart_due = false;
    world_down(n->world, n->number);
    if (d->restart.outdated.is_found) {
        struct store_batch b = {0};
        CHECK(outdated_rows_drop(&b, n->store, &d->restart.outdated) == OK);
        boot_commit(n, &b);
        n->wipes = ++d->ids;
        d->may_be_outdated = false;
    } else {
        n->epoch = d->restart.epoch_above;
    }
    world_up(n->world, n->number, WORLD_SAME_ADDRESS);
    d->restart = (struct mesh_restart){0};
}
