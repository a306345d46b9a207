/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/raft/sim.h"

#include "cluster/raft/salvaged.h"

void snapshot_drop(struct node *n)
{
    multiraft_free(n->snapshot.raft);
    disk_free(n->snapshot.disk);
    n->snapshot.raft = NULL;
    n->snapshot.disk = NULL;
}

/* libraft's memory cannot be copied. So the running node becomes the snapshot, and one that is loaded from
 * the clone continues its start, as after a failed commit. */
static void memory_take(struct node *n)
{
    struct snapshot *s = &n->snapshot;
    struct disk *clone = s->disk;
    EXPECT(n->raft && !n->batch);
    s->disk = n->disk;
    s->raft = n->raft;
    memcpy(s->writers, n->writers, sizeof s->writers);
    memset(n->writers, 0, sizeof n->writers);
    clone->id = s->disk->id;
    n->disk = clone;
    n->raft = NULL;
    net_on_death(n, DEATH_KILL);
    node_start(n);
    EXPECT(n->raft);
    n->raft->boot = s->raft->boot;
    n->raft->boot_generation = s->raft->boot_generation;
    n->raft->contact_generation = s->raft->contact_generation;
}

void snapshot_take(struct node *n, enum snapshot_kind kind)
{
    trace("n%u has a snapshot taken%s", n->number, kind == SNAPSHOT_WITH_MEMORY ? " with memory" : "");
    snapshot_drop(n);
    n->snapshot.disk = disk_clone(n->disk);
    n->snapshot.disk->former_id = n->disk->former_id;
    if (kind == SNAPSHOT_WITH_MEMORY)
        memory_take(n);
}

void snapshot_restore(struct node *n, uint64_t down_ms)
{
    struct snapshot *s = &n->snapshot;
    node_die(n, DEATH_POWER, down_ms);
    trace("n%u is restored from its snapshot", n->number);
    s->disk->is_restored = true;
    node_disk_replace(n, s->disk);
    if (s->raft) {
        n->raft = s->raft;
        memcpy(n->writers, s->writers, sizeof n->writers);
        n->due_ms = n->members_ms = world.now_ms;
        n->stalled_until_ms = n->start_ms;
    }
    s->raft = NULL;
    s->disk = NULL;
}

bool snapshot_is_outdated(const struct node *n, struct disk *witness)
{
    struct node_record old;
    struct peer_record heard;
    struct store_reader *reader = disk_inspect(n->snapshot.disk);
    bool is_outdated = node_record_get(reader, &old) == OK;
    disk_inspect_end(n->snapshot.disk, reader);
    reader = disk_inspect(witness);
    is_outdated = is_outdated && peer_record_get(reader, old.id, &heard) == OK &&
                  (n->snapshot.raft ? heard.contact_generation : heard.generation) > old.generation;
    disk_inspect_end(witness, reader);
    return is_outdated;
}

struct disk *snapshot_copies_keep(struct node *n)
{
    struct disk *kept = disk_new();
    kept->former_id = n->disk->id;
    kept->is_damaged = n->disk->is_damaged;
    kept->id = (uint64_t)random_below(UINT32_MAX) << 32 | 1;
    if (salvaged_copy_snapshot(n->disk->store, kept->store, kept->id, &n->log) == OK)
        return kept;
    disk_free(kept);
    return disk_new();
}
