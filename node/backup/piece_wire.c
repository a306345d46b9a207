/* SPDX-License-Identifier: Apache-2.0 */
#include "node/backup/piece.h"

#include "node/core/partition/conf.h"

enum { LANE_SKIPS_HISTORY = UINT8_MAX };

static const char magic[] = "BKP1", magic_with_blobs[] = "BKP2";

static void head_put(struct text *out, struct bytes head, const struct piece_cursor *c)
{
    uint8_t fixed[6 * 8 + 1 + 2], *at = fixed;
    at = be64_put(be64_put(be64_put(be64_put(at, c->group_id), c->epoch), c->batch), c->bound);
    at = be64_put(be64_put(at, c->at.session), c->at.queue_end);
    *at++ = c->at.table;
    be16_put(at, c->at.key_n);
    text_add(out, c->blobs.are_taken ? magic_with_blobs : magic);
    text_append(out, head);
    text_append(out, bytes_of(fixed, sizeof fixed));
    text_append(out, bytes_of(c->at.key, c->at.key_n));
    if (!c->blobs.are_taken)
        return;
    const struct bytes sent = bytes_of(c->blobs.sent, c->blobs.sent_n * sizeof *c->blobs.sent);
    be16_put(fixed, (uint16_t)sent.n);
    text_append(out, bytes_of(fixed, 2));
    text_append(out, sent);
}

static bool sent_blobs_take(struct cursor *in, struct bytes start, struct scan_blobs *blobs)
{
    struct bytes sent;
    blobs->are_taken = bytes_eq(start, bytes_str(magic_with_blobs));
    blobs->sent_n = 0;
    if (!blobs->are_taken)
        return bytes_eq(start, bytes_str(magic));
    if (!cursor_lenbytes(in, &sent) || sent.n > sizeof blobs->sent || sent.n % sizeof *blobs->sent)
        return false;
    blobs->sent_n = (uint16_t)(sent.n / sizeof *blobs->sent);
    bytes_put((uint8_t *)blobs->sent, sent);
    return true;
}

static bool head_take(struct cursor *in, uint32_t head_n, struct bytes *head, struct piece_cursor *c)
{
    struct bytes start, key;
    if (!cursor_bytes(in, sizeof magic - 1, &start) || !cursor_bytes(in, head_n, head) ||
        !cursor_u64(in, &c->group_id) || !cursor_u64(in, &c->epoch) || !cursor_u64(in, &c->batch) ||
        !cursor_u64(in, &c->bound) || !cursor_u64(in, &c->at.session) || !cursor_u64(in, &c->at.queue_end) ||
        !cursor_u8(in, &c->at.table) || !cursor_lenbytes(in, &key) || key.n > STORE_KEY_MAX)
        return false;
    c->at.key_n = (uint16_t)key.n;
    bytes_put(c->at.key, key);
    return sent_blobs_take(in, start, &c->blobs);
}

void piece_request_put(struct text *out, const struct piece_request *r)
{
    const uint8_t head[] = {r->step, r->partition,
                            r->step == PIECE_SESSIONS && r->skips_history ? LANE_SKIPS_HISTORY : r->lane};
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
    out->skips_history = out->lane == LANE_SKIPS_HISTORY;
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
