/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/rebuild.h"

#include "cluster/raft/group_log.h"
#include "cluster/raft/multiraft.h"
#include "cluster/raft/ops.h"
#include "cluster/raft/spans.h"
#include "storage/walk.h"

enum {
    COMMIT_BYTES = 4 << 20,
    PROBE_BYTES = 64, /* of a position, in the search for the end of a gap */
};

struct rebuild {
    struct store_reader *reader;
    struct store *to;
    struct store_batch batch;
    bool has_skipped_rows;
    bool has_outage; /* a seek has failed with ERR_IO */
};

static enum err batch_commit(struct rebuild *r, size_t bytes_min)
{
    const struct store_batch *batch = &r->batch;
    if (store_batch_is_empty(batch) || batch->n < bytes_min)
        return OK;
    const enum err e = store_commit(r->to, &batch, 1);
    store_batch_reset(&r->batch);
    return e;
}

/* ---- the end of a gap ---- */

static enum err position_seek(struct rebuild *r, uint32_t copy, struct bytes position, struct bytes *key,
                              struct bytes *value)
{
    uint8_t from[STORE_KEY_MAX];
    const enum err e = store_seek(r->reader, ROWS_TABLE, position_key(from, copy, position), key, value);
    r->has_outage |= e == ERR_IO;
    return e;
}

static bool is_readable(struct rebuild *r, uint32_t copy, const uint8_t position[PROBE_BYTES])
{
    struct bytes key, value;
    const enum err e = position_seek(r, copy, bytes_of(position, PROBE_BYTES), &key, &value);
    return e == OK || e == ERR_NOTFOUND;
}

static void bit_flip(uint8_t position[PROBE_BYTES], unsigned bit)
{
    position[bit / 8] ^= (uint8_t)(0x80 >> bit % 8);
}

/* Moves the cursor to just before the next good row. The store cannot step over a damaged page, it can only
 * say whether a seek works. So this sets the bits of the position from the last one on until a seek works,
 * and then bisects. Returns false if the copy has no readable row behind the cursor. */
static bool gap_pass(struct rebuild *r, uint32_t copy, struct buffer *cursor)
{
    uint8_t probe[PROBE_BYTES] = {0};
    unsigned bit = 8 * PROBE_BYTES;
    bytes_put(probe, bytes_of(cursor->p, cursor->n < PROBE_BYTES ? cursor->n : PROBE_BYTES));
    for (bool is_found = false; !is_found;) {
        if (bit-- == 0)
            return false;
        if (probe[bit / 8] & 0x80 >> bit % 8)
            continue;
        bit_flip(probe, bit);
        is_found = is_readable(r, copy, probe);
    }
    while (++bit < 8 * PROBE_BYTES) {
        bit_flip(probe, bit);
        if (!is_readable(r, copy, probe))
            bit_flip(probe, bit);
    }
    cursor->n = 0;
    buffer_put(cursor, bytes_of(probe, PROBE_BYTES));
    return true;
}

/* ---- copying ---- */

/* Adds the gap behind the cursor, and moves the cursor over it. ERR_NOTFOUND: the gap ends the copy. */
static enum err gap_add(struct rebuild *r, uint32_t copy, struct buffer *cursor, struct buffer *gaps)
{
    struct buffer low = {0};
    struct bytes key, value, high = bytes_of(NULL, 0);
    buffer_put(&low, buffer_bytes(cursor));
    if (gap_pass(r, copy, cursor) && position_seek(r, copy, buffer_bytes(cursor), &key, &value) == OK &&
        key.n > COPY_PREFIX_BYTES && be32_get(key.p) == copy) {
        high = bytes_of(key.p + COPY_PREFIX_BYTES, key.n - COPY_PREFIX_BYTES);
        store_batch_put(&r->batch, ROWS_TABLE, key, value);
        cursor->n = 0;
        buffer_put(cursor, high);
    }
    span_add(gaps, buffer_bytes(&low), high, bytes_of(NULL, 0));
    buffer_fini(&low);
    return high.n ? OK : ERR_NOTFOUND;
}

static enum err rows_copy(struct rebuild *r, uint32_t copy, struct buffer *gaps)
{
    struct buffer cursor = {0}, ops = {0}, spans = {0};
    struct span span;
    enum err e = OK;
    while (e == OK) {
        ops.n = 0;
        e = span_scan_step(&(struct span_scan){copy, &cursor, COMMIT_BYTES, &ops, &spans}, r->reader);
        ops_apply(&r->batch, copy, buffer_bytes(&ops));
        if (e == ERR_CORRUPT)
            e = gap_add(r, copy, &cursor, gaps);
        e = e == OK ? batch_commit(r, COMMIT_BYTES) : e;
    }
    for (size_t at = 0; span_next(buffer_bytes(&spans), &at, &span);)
        span_add_missing(gaps, span.low, span.high, span.key);
    buffer_fini(&cursor);
    buffer_fini(&ops);
    buffer_fini(&spans);
    return e == ERR_NOTFOUND ? OK : e;
}

static enum err log_copy(struct rebuild *r, const struct group_record *record)
{
    uint8_t room[LOG_KEY_BYTES];
    enum err e = OK;
    for (uint64_t index = record->base + 1; e == OK && index <= record->last_index; index++) {
        struct bytes value, key = group_log_key(room, record->copy, index);
        const enum err read = store_get(r->reader, LOG_TABLE, key, &value);
        if (read == OK)
            store_batch_put(&r->batch, LOG_TABLE, key, value);
        else if (read != ERR_NOTFOUND && read != ERR_CORRUPT)
            e = read;
        e = e == OK ? batch_commit(r, COMMIT_BYTES) : e;
    }
    return e;
}

/* *copy: the group's copy; 0 if it has none. *is_marked: its record of damage is written. */
static enum err group_copy(struct rebuild *r, uint32_t group, uint32_t *copy, bool *is_marked)
{
    struct group_record record;
    struct buffer gaps = {0};
    enum err e = group_record_get(r->reader, group, &record);
    if (e != OK)
        return e;
    group_record_put(&r->batch, group, &record);
    *copy = record.copy;
    if (!record.copy)
        return OK;
    e = damage_record_get(r->reader, group, record.copy, &gaps);
    const size_t old_bytes = gaps.n;
    *is_marked = e == OK;
    e = e == OK || e == ERR_NOTFOUND ? log_copy(r, &record) : e;
    e = e == OK ? rows_copy(r, record.copy, &gaps) : e;
    r->has_skipped_rows |= gaps.n > old_bytes;
    *is_marked |= gaps.n > 0;
    if (*is_marked)
        damage_record_put(&r->batch, group, record.copy, buffer_bytes(&gaps));
    buffer_fini(&gaps);
    return e;
}

static enum err peers_copy(struct rebuild *r)
{
    struct store_walk w = {.reader = r->reader, .table = RECORDS_TABLE};
    struct peer_record peer;
    while (store_walk_next(&w)) {
        if (w.result != OK || !is_peer_record_key(w.key))
            continue;
        const enum err e = peer_record_get(r->reader, be64_get(w.key.p + 1), &peer);
        if (e != OK)
            return e;
        peer_record_put(&r->batch, &peer);
    }
    return w.result == ERR_NOTFOUND ? OK : w.result;
}

static enum err all_copy(struct rebuild *r)
{
    uint32_t copies[MULTIRAFT_GROUPS_MAX] = {0};
    bool is_marked[MULTIRAFT_GROUPS_MAX] = {0};
    struct node_record node = {0};
    enum err e = node_record_get(r->reader, &node);
    if (e != OK || node.groups > MULTIRAFT_GROUPS_MAX)
        return e == OK || e == ERR_NOTFOUND ? ERR_CORRUPT : e;
    node_record_put(&r->batch, &node);
    e = peers_copy(r);
    for (uint32_t i = 0; e == OK && i < node.groups; i++)
        e = group_copy(r, i, &copies[i], &is_marked[i]);
    /* A row that was left out may have had a damaged key, and belong to any copy. */
    for (uint32_t i = 0; r->has_skipped_rows && i < node.groups; i++) {
        if (copies[i] && !is_marked[i])
            damage_record_put(&r->batch, i, copies[i], bytes_of(NULL, 0));
    }
    e = e == OK ? batch_commit(r, 0) : e;
    return e == OK && r->has_outage ? ERR_IO : e;
}

enum err rebuild_store(struct store *from, struct store *to, struct log_sink *log)
{
    struct rebuild r = {.to = to};
    enum err e = store_look_begin(&r.reader, from);
    if (e != OK)
        return e;
    e = all_copy(&r);
    store_look_end(r.reader);
    store_batch_fini(&r.batch);
    if (e == OK)
        LOG(log, LOG_WARNING, "raft store_rebuilt rows_left_out=%s", r.has_skipped_rows ? "true" : "false");
    return e;
}
