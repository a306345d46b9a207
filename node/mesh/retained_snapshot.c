/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/retained_sync_i.h"
#include "storage/walk.h"

/* The snapshot transfer to a node without retained messages, see retained_sync.h. */

enum { PARTS_IN_FLIGHT_MAX = 8, SNAPSHOT_SILENT_MS = 5000 };

/* ---- the receiver ---- */

void retained_sync_snapshot_begin(struct retained_sync *rs, uint32_t peer)
{
    if (!snapshot_is_arriving(rs) && store_count(rs->conf.store, STORE_RETAINED_META) == 0)
        rs->peers[peer]->is_snapshot_source = true;
}

bool snapshot_is_arriving(const struct retained_sync *rs)
{
    for (uint32_t i = 0; i < PEERS_MAX; i++) {
        if (rs->peers[i] && rs->peers[i]->is_snapshot_source)
            return true;
    }
    return false;
}

/* The comparisons that have waited go on when the snapshot is stored. */
static void snapshot_end(struct retained_sync *rs, struct sync_peer *source)
{
    source->is_snapshot_source = false;
    for (uint32_t i = 0; i < PEERS_MAX; i++) {
        if (rs->peers[i])
            unsettle(rs, rs->peers[i]);
    }
}

void snapshot_on_part(struct retained_sync *rs, struct sync_peer *p, const struct rpc_retained *end)
{
    if (!p->is_snapshot_source || !p->parts_asked)
        return;
    p->parts_asked--;
    p->part_due_ms = 0;
    if (end->is_last)
        snapshot_end(rs, p);
}

static void parts_ask(struct retained_sync *rs, struct sync_peer *p)
{
    const bool is_busy = rs->conf.is_busy(rs->conf.ctx);
    if (is_busy || !p->part_due_ms) {
        p->part_due_ms = rs->now_ms + SNAPSHOT_SILENT_MS;
    } else if (rs->now_ms >= p->part_due_ms) {
        snapshot_end(rs, p);
        return;
    }
    for (; !is_busy && p->parts_asked < PARTS_IN_FLIGHT_MAX && sync_has_room(rs, p); p->parts_asked++) {
        rpc_buf_reset(&rs->scratch);
        rpc_retained_want_put(&rs->scratch, &(struct rpc_retained_want){.is_snapshot = true});
        rs->conf.send(rs->conf.ctx, p->number, RPC_RETAINED_WANT, rpc_buf_bytes(&rs->scratch));
    }
}

/* ---- the sender ---- */

/* A part has the records of one step. */
static void part_send(struct retained_sync *rs, struct sync_peer *p)
{
    struct store_walk w = {
        .reader = rs->reader, .table = STORE_RETAINED, .behind = bytes_of(p->snapshot.key, p->snapshot.n)};
    bool has_more = true;
    while (rs->left && (has_more = store_walk_next(&w) && w.key.n && w.key.n <= RETAINED_KEY_MAX))
        exchange_offer_key(rs, p, w.key);
    if (has_more)
        place_set(&p->snapshot, w.key);
    exchange_items_send(rs, p, (struct rpc_retained){.ends_part = true, .is_last = !has_more});
    p->parts_owed = has_more ? p->parts_owed - 1 : 0;
    p->is_snapshot_sent = !has_more;
}

void snapshot_step(struct retained_sync *rs, struct sync_peer *p)
{
    if (p->is_snapshot_source)
        parts_ask(rs, p);
    if (p->parts_owed && rs->left && sync_has_room(rs, p))
        part_send(rs, p);
}
