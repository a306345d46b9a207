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

bool witness_on_frame(struct multiraft *m, struct peer *p, const RaftFrame *frame)
{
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
    if (frame->boot != disk->boot) /* the peer has forgotten this node's status, and its own is outdated */
        p->is_heard = p->has_status = false;
    if (frame->boot != disk->boot || frame->generation > disk->generation) {
        disk->boot = frame->boot;
        disk->generation = frame->generation;
        p->is_disk_dirty = true;
    }
    return true;
}
