/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/backup/piece.h"

#include "node/core/partition/conf.h"

static const char magic[] = "BKP1";

static void head_put(struct text *out, struct bytes head, const struct piece_cursor *c)
{
    uint8_t fixed[6 * 8 + 1 + 2], *at = fixed;
    at = be64_put(be64_put(be64_put(be64_put(at, c->group_id), c->epoch), c->batch), c->bound);
    at = be64_put(be64_put(at, c->at.session), c->at.queue_end);
    *at++ = c->at.table;
    be16_put(at, c->at.key_n);
    text_add(out, magic);
    text_append(out, head);
    text_append(out, bytes_of(fixed, sizeof fixed));
    text_append(out, bytes_of(c->at.key, c->at.key_n));
}

static bool head_take(struct cursor *in, uint32_t head_n, struct bytes *head, struct piece_cursor *c)
{
    struct bytes start, key;
    if (!cursor_bytes(in, sizeof magic - 1, &start) || !bytes_eq(start, bytes_str(magic)) ||
        !cursor_bytes(in, head_n, head) || !cursor_u64(in, &c->group_id) || !cursor_u64(in, &c->epoch) ||
        !cursor_u64(in, &c->batch) || !cursor_u64(in, &c->bound) || !cursor_u64(in, &c->at.session) ||
        !cursor_u64(in, &c->at.queue_end) || !cursor_u8(in, &c->at.table) || !cursor_lenbytes(in, &key) ||
        key.n > STORE_KEY_MAX)
        return false;
    c->at.key_n = (uint16_t)key.n;
    bytes_put(c->at.key, key);
    return true;
}

void piece_request_put(struct text *out, const struct piece_request *r)
{
    const uint8_t head[] = {r->step, r->partition, r->lane};
    head_put(out, bytes_of(head, sizeof head), &r->cursor);
}

void piece_answer_put(struct text *out, const struct piece_answer *a)
{
    const uint8_t result = (uint8_t)a->result;
    head_put(out, bytes_of(&result, 1), &a->cursor);
    text_append(out, a->body);
}

bool piece_request_read(struct piece_request *out, struct bytes b)
{
    enum { PARTITION_KEY_MAX = 40 }; /* the longest key that a scan of a partition meets */
    struct cursor in = cursor_of(b);
    struct bytes head;
    if (!head_take(&in, 3, &head, &out->cursor) || cursor_left(&in))
        return false;
    out->step = head.p[0];
    out->partition = head.p[1];
    out->lane = head.p[2];
    return out->step < PIECE_STEPS &&
           (out->partition == PIECE_OF_NODE ||
            (out->partition < PARTITIONS_MAX && out->cursor.at.key_n <= PARTITION_KEY_MAX));
}

bool piece_answer_read(struct piece_answer *out, struct bytes b)
{
    struct cursor in = cursor_of(b);
    struct bytes head;
    if (!head_take(&in, 1, &head, &out->cursor) || head.p[0] > PIECE_FAILED)
        return false;
    out->result = (enum piece_result)head.p[0];
    out->body = bytes_of(in.p, cursor_left(&in));
    return true;
}
