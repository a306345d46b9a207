/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/mirror/piece.h"

#include "node/core/partition/message.h"

void piece_entry_add(struct buffer *b, const struct piece_entry *e)
{
    uint8_t *at = buffer_add(b, 3 + e->key.n + 4 + e->value.n);
    *at++ = (uint8_t)e->op;
    *at++ = (uint8_t)e->table;
    *at++ = (uint8_t)e->key.n;
    bytes_put(be32_put(bytes_put(at, e->key), e->value.n), e->value);
}

bool piece_entry_take(struct cursor *c, struct piece_entry *out)
{
    struct cursor at = *c;
    struct bytes head;
    uint32_t n;
    if (!cursor_bytes(&at, 3, &head) || head.p[0] >= PIECE_OPS || !is_mirrored(head.p[1]) ||
        head.p[2] > MIRROR_KEY_MAX || !cursor_bytes(&at, head.p[2], &out->key) || !cursor_u32(&at, &n) ||
        !cursor_bytes(&at, n, &out->value))
        return false;
    out->op = head.p[0];
    out->table = head.p[1];
    *c = at;
    return true;
}

static struct bytes key_put(struct copy_key *out, const char *prefix, uint64_t owner, struct bytes key)
{
    const uint8_t *end = bytes_put(be64_put(bytes_put(out->b, bytes_str(prefix)), owner), key);
    return bytes_of(out->b, (uint32_t)(end - out->b));
}

struct bytes copy_key(struct copy_key *out, uint64_t owner, struct bytes key)
{
    return key_put(out, "", owner, key);
}

struct bytes tombstone_key(struct copy_key *out, uint64_t owner, struct bytes key)
{
    return key_put(out, "taken/", owner, key);
}

void copy_put(struct partition *p, uint64_t owner, const struct piece_entry *e, uint64_t shift_ms)
{
    struct copy_key key;
    uint8_t *at =
        store_batch_reserve(&p->persist.ops, e->table, copy_key(&key, owner, e->key), SHIFT_N + e->value.n);
    bytes_put(be64_put(at, shift_ms), e->value);
}
