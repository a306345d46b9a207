/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/witness.h"

#include <inttypes.h>

void witness_store(struct multiraft *m, struct peer *p)
{
    if (p->is_disk_dirty)
        peer_record_put(&m->pending, &p->disk);
    p->is_disk_dirty = false;
}

/* The member speaks with an id that it did not have before. Nothing that was known of it still holds. */
static bool disk_change(struct multiraft *m, struct peer *p, const RaftFrame *frame)
{
    struct store_reader *reader = multiraft_reader(m);
    struct peer_record disk = {.id = frame->from};
    enum err e = reader ? peer_record_get(reader, frame->from, &disk) : ERR_NOTFOUND;
    if (!reader || (e != ERR_NOTFOUND && !multiraft_read_ok(m, e, "the record of a peer")))
        return false;
    const struct peer *twin = peer_by_id(m, frame->from); /* the disk was moved or cloned from this member */
    if (twin)
        disk = twin->disk;
    if (p->disk.id)
        LOG(m->conf.log, LOG_NOTICE, "raft peer_replaced old=%016" PRIx64 " new=%016" PRIx64, p->disk.id,
            disk.id);
    witness_store(m, p);
    p->disk = disk;
    p->is_heard = p->has_status = false;
    p->out.n = 0;
    memset(p->sent, 0, sizeof p->sent);
    return true;
}

/* This node's numbers never fall within a start, so a frame that comes late cannot exceed them. */
static bool is_own_disk_stale(const struct multiraft *m, const RaftFrame *frame)
{
    const bool has_heard_more =
        frame->to_generation > m->record.generation || frame->to_contact_generation > m->contact_generation;
    return frame->to == m->record.id &&
           (frame->is_receiver_stale || (frame->to_boot == m->boot && has_heard_more));
}

/* The peer has accepted no start since the restore. So logs that were last changed in a start that it knows
 * are as the snapshot had them, unless that start has come back with its memory. */
static bool are_logs_unchanged(const struct multiraft *m, const RaftFrame *frame)
{
    const uint64_t boot = m->record.log_boot;
    bool is_known = boot == frame->to_boot;
    for (size_t i = 0; i < frame->n_to_boots; i++)
        is_known |= boot == frame->to_boots[i];
    return boot && boot != m->boot && is_known;
}

bool multiraft_keeps_copies(const struct multiraft *m)
{
    return m->keeps_copies;
}

/* The peer has started again. It has forgotten this node's status, and its own is outdated. */
static void boot_change(struct peer *p, uint64_t boot)
{
    struct peer_record *disk = &p->disk;
    memmove(disk->earlier_boots + 1, disk->earlier_boots, sizeof disk->earlier_boots - sizeof boot);
    disk->earlier_boots[0] = disk->boot;
    disk->boot = boot;
    p->is_heard = p->has_status = false;
    p->is_disk_dirty = true;
}

bool witness_on_frame(struct multiraft *m, struct peer *p, const RaftFrame *frame)
{
    if (is_own_disk_stale(m, frame)) {
        m->keeps_copies = are_logs_unchanged(m, frame);
        multiraft_fail(m, ERR_CORRUPT,
                       "a peer has heard of later commits: this store is a backup or a clone");
        return false;
    }
    if (frame->from != p->disk.id && !disk_change(m, p, frame))
        return false;
    struct peer_record *disk = &p->disk;
    if (frame->boot != disk->boot && frame->boot_generation < disk->generation && !disk->is_stale) {
        LOG(m->conf.log, LOG_WARNING,
            "raft peer_stale id=%016" PRIx64 " generation=%" PRIu64 " heard=%" PRIu64, disk->id,
            frame->boot_generation, disk->generation);
        disk->is_stale = p->is_disk_dirty = m->is_dirty = true;
    }
    if (disk->is_stale) {
        p->is_heard = false;
        p->is_status_due = true;
        return false;
    }
    if (frame->boot != disk->boot) {
        boot_change(p, frame->boot);
    } else if (frame->generation < disk->generation || frame->contact_generation < disk->contact_generation) {
        p->is_status_due = true; /* only the peer can tell whether the frame is late, or its memory old */
        return false;
    }
    p->is_disk_dirty |= frame->generation > disk->generation;
    disk->generation = frame->generation;
    disk->contact_generation = frame->contact_generation;
    return true;
}
