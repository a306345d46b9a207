/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/session/queue_chunk.h"

#include "proto/base/mem.h"

enum { ENTRY_FIXED = 8 + 1 + 2, UID_N = 8, HAS_UID = 1 << 4 };

size_t chunk_head_size(const struct slot *slot)
{
    size_t uid_n = slot->msg->uid ? UID_N : 0;
    return ENTRY_FIXED + uid_n + 4u * slot->ids_n;
}

size_t chunk_entry_size(const struct slot *slot)
{
    return chunk_head_size(slot) + msg_record_size(slot->msg);
}

uint8_t *chunk_head_put(uint8_t *p, uint64_t seq, const struct slot *slot)
{
    p = be64_put(p, seq);
    *p++ = (uint8_t)(slot->qos | slot->retain << 2 | slot->hold << 3 | (slot->msg->uid ? HAS_UID : 0));
    if (slot->msg->uid)
        p = be64_put(p, slot->msg->uid);
    p = be16_put(p, slot->ids_n);
    for (uint32_t i = 0; i < slot->ids_n; i++)
        p = be32_put(p, slot_ids(slot)[i]);
    return p;
}

uint8_t *chunk_entry_put(uint8_t *p, uint64_t seq, const struct slot *slot, uint64_t ahead_ms)
{
    return msg_record_put_ahead(chunk_head_put(p, seq, slot), slot->msg, ahead_ms);
}

bool chunk_open(struct cursor *c, struct bytes chunk)
{
    uint8_t version = 0;
    *c = cursor_of(chunk);
    return cursor_u8(c, &version) && version == CHUNK_VERSION;
}

static bool chunk_head_take(struct cursor *c, uint64_t *seq, uint8_t *bits, uint64_t *uid, struct bytes *ids)
{
    uint16_t ids_n;
    return cursor_u64(c, seq) && cursor_u8(c, bits) && (!(*bits & HAS_UID) || cursor_u64(c, uid)) &&
           cursor_u16(c, &ids_n) && cursor_bytes(c, 4u * ids_n, ids);
}

bool chunk_entry_view(struct cursor *c, uint64_t now_ms, struct bytes *ids, struct message_in *m,
                      uint64_t *created_ms, uint64_t *origin)
{
    uint64_t seq, uid;
    uint8_t bits;
    return chunk_head_take(c, &seq, &bits, &uid, ids) &&
           msg_record_take_view(c, now_ms, m, created_ms, origin);
}

bool chunk_entry_take(struct cursor *c, uint64_t ahead_ms, struct chunk_entry *out)
{
    uint64_t uid = 0;
    uint8_t bits;
    if (!chunk_head_take(c, &out->seq, &bits, &uid, &out->ids))
        return false;
    out->msg = msg_record_take(c);
    if (!out->msg)
        return false;
    out->msg->uid = uid;
    if (ahead_ms)
        msg_shift(out->msg, ahead_ms);
    out->qos = bits & 3;
    out->retain = bits >> 2 & 1;
    return true;
}

void chunk_entry_fill(struct slot *slot, const struct chunk_entry *e)
{
    slot->msg = msg_ref(e->msg);
    slot->qos = e->qos & 3;
    slot->retain = e->retain;
    slot->ids_n = (uint16_t)(e->ids.n / 4);
    if (slot->ids_n == 1)
        slot->ids.one = be32_get(e->ids.p);
    if (slot->ids_n > 1) {
        slot->ids.many = mem_alloc(sizeof(uint32_t) * slot->ids_n);
        for (uint32_t i = 0; i < slot->ids_n; i++)
            slot->ids.many[i] = be32_get(e->ids.p + 4 * i);
    }
}
