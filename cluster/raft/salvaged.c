/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/salvaged.h"

#include "cluster/raft/multiraft.h"
#include "cluster/raft/rebuild.h"
#include "cluster/raft/spans.h"
#include "storage/walk.h"

struct marking {
    struct salvage *from; /* NULL: the store is the copy of a snapshot */
    uint64_t new_id;
    struct store_reader *reader; /* of the new store */
    struct node_record node;
    struct store_batch batch;
};

static enum err marking_run(struct marking *m, struct store *store, enum err (*mark)(struct marking *m))
{
    const struct store_batch *batch = &m->batch;
    enum err e = store_look_begin(&m->reader, store);
    if (e != OK)
        return e;
    e = node_record_get(m->reader, &m->node) == OK && m->node.groups <= MULTIRAFT_GROUPS_MAX ? mark(m)
                                                                                             : ERR_CORRUPT;
    store_look_end(m->reader);
    node_record_put(&m->batch, &m->node);
    e = e == OK ? store_commit(store, &batch, 1) : e;
    store_batch_fini(&m->batch);
    return e;
}

/* The position of a key of ROWS_TABLE; empty if that is no row of the copy. */
static struct bytes position_in(uint32_t copy, struct bytes key)
{
    return key.n > COPY_PREFIX_BYTES + 1 && be32_get(key.p) == copy
               ? bytes_of(key.p + COPY_PREFIX_BYTES, key.n - COPY_PREFIX_BYTES)
               : bytes_of(NULL, 0);
}

/* ---- only rows and entries are lost ---- */

static void gap_span_add(struct buffer *spans, const struct salvage_gap *gap, uint32_t copy)
{
    if ((gap->after.n < COPY_PREFIX_BYTES || be32_get(gap->after.p) <= copy) &&
        (gap->before.n < COPY_PREFIX_BYTES || be32_get(gap->before.p) >= copy))
        span_add(spans, position_in(copy, gap->after), position_in(copy, gap->before), bytes_of(NULL, 0));
}

/* The key of a damaged row is believed only if it names the copy of one of its neighbours. */
static void row_span_add(struct buffer *spans, const struct salvage_gap *gap, struct bytes key, uint32_t copy)
{
    const struct bytes prefix = bytes_of(key.p, COPY_PREFIX_BYTES);
    if (key.n <= COPY_PREFIX_BYTES + 1 ||
        !(bytes_starts(gap->after, prefix) || bytes_starts(gap->before, prefix)))
        gap_span_add(spans, gap, copy);
    else if (be32_get(key.p) == copy)
        span_add_missing(spans, position_in(copy, gap->after), position_in(copy, gap->before),
                         position_in(copy, key));
}

/* A row with a damaged key may belong to any copy, so one gap has all copies compared with a peer's. */
static enum err copy_gaps_mark(struct marking *m, uint32_t group, uint32_t copy)
{
    const struct salvage_table *rows = &salvage_losses(m->from)->tables[ROWS_TABLE];
    struct buffer spans = {0};
    const enum err e = damage_record_get(m->reader, group, copy, &spans);
    for (uint32_t i = 0; i < rows->gaps_n; i++)
        if (!rows->gaps[i].has_known_keys)
            gap_span_add(&spans, &rows->gaps[i], copy);
    for (struct salvage_walk w = {.salvage = m->from, .table = ROWS_TABLE, .is_of_suspects = true};
         salvage_next(&w);) {
        const struct salvage_gap *gap = salvage_gap_find(m->from, ROWS_TABLE, w.key);
        if (gap && gap->has_known_keys && bytes_cmp(gap->after, w.key) < 0)
            row_span_add(&spans, gap, w.key, copy);
    }
    if (e == OK || rows->gaps_n)
        damage_record_put(&m->batch, group, copy, buffer_bytes(&spans));
    buffer_fini(&spans);
    return e == ERR_NOTFOUND ? OK : e;
}

static bool record_may_lack(void *from, struct bytes prefix)
{
    return !salvage_has(from, RECORDS_TABLE, prefix) && salvage_has_gap(from, RECORDS_TABLE, prefix);
}

static enum err gaps_mark(struct marking *m)
{
    struct group_record group;
    enum err e = OK;
    if (salvage_losses(m->from)->tables[STORE_PIECES].gaps_n ||
        records_may_be_lost(m->reader, m->node.groups, record_may_lack, m->from))
        return ERR_CORRUPT;
    for (uint32_t i = 0; e == OK && i < m->node.groups; i++) {
        if ((e = group_record_get(m->reader, i, &group)) != OK)
            break;
        group_record_put(&m->batch, i, &group);
        e = group.copy ? copy_gaps_mark(m, i, group.copy) : OK;
    }
    return e;
}

enum err salvaged_mark_gaps(struct store *store, struct salvage *from)
{
    return marking_run(&(struct marking){.from = from}, store, gaps_mark);
}

/* ---- more may be lost ---- */

/* After a forced recovery from this copy, a repair gives these rows up, and so reports them. */
static void missing_note(struct marking *m, uint32_t group, uint32_t copy)
{
    struct buffer gaps = {0};
    if (damage_record_get(m->reader, group, copy, &gaps) != OK)
        gaps.n = 0;
    for (struct salvage_walk w = {.salvage = m->from, .table = ROWS_TABLE, .is_of_suspects = true};
         salvage_next(&w);) {
        const struct bytes key = position_in(copy, w.key);
        if (key.n && !salvage_has(m->from, ROWS_TABLE, w.key))
            span_add_missing(&gaps, key, key, key);
    }
    if (gaps.n)
        damage_record_put(&m->batch, group, copy, buffer_bytes(&gaps));
    buffer_fini(&gaps);
}

static enum err outdated_mark(struct marking *m)
{
    struct group_record group;
    for (uint32_t i = 0; i < m->node.groups; i++) {
        if (group_record_get(m->reader, i, &group) != OK)
            group = (struct group_record){0};
        group.is_salvaged = group.copy != 0;
        if (group.is_salvaged && m->from)
            missing_note(m, i, group.copy);
        m->node.last_copy = group.copy > m->node.last_copy ? group.copy : m->node.last_copy;
        group_record_put(&m->batch, i, &group);
    }
    m->node.former_id = m->from ? 0 : m->node.id;
    m->node.rolled_back = 0;
    m->node.id = m->new_id;
    return OK;
}

enum err salvaged_mark_outdated(struct store *store, struct salvage *from, uint64_t id)
{
    return marking_run(&(struct marking){.from = from, .new_id = id}, store, outdated_mark);
}

enum err salvaged_copy_snapshot(struct store *from, struct store *to, uint64_t id, struct log_sink *log)
{
    const enum err e = rebuild_store(from, to, log);
    return e == OK ? marking_run(&(struct marking){.new_id = id}, to, outdated_mark) : e;
}
