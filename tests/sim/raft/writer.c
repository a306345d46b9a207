/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/raft/sim.h"

#include "cluster/raft/rows.h"
#include "proto/base/check.h"
#include "proto/base/hash.h"

#include <inttypes.h>

/* Leaders write as shards would: each loads its rows, changes them in memory, and submits the changes. Every
 * batch also stores its serial, so any copy can be checked against the rows that oracle.c has for that
 * batch. */

enum { VALUE_BYTES_MAX = 1000, KEYS_A_PREFIX = 4 };
static const enum store_table tables[WRITER_TABLES] = {STORE_SESSIONS, STORE_QUEUE};

static uint64_t row_hash(struct bytes value)
{
    return hash_bytes(value.p, value.n, 0) | 1;
}

struct bytes writer_key(uint8_t out[STORE_KEY_MAX], uint32_t copy, uint32_t row)
{
    const uint8_t key[] = {(uint8_t)(row % WRITER_KEYS / KEYS_A_PREFIX), (uint8_t)(row % KEYS_A_PREFIX)};
    return rows_key(out, copy, tables[row / WRITER_KEYS], bytes_of(key, sizeof key));
}

uint32_t writer_row(enum store_table table, struct bytes key)
{
    return (table == tables[1] ? WRITER_KEYS : 0u) + key.p[0] * (uint32_t)KEYS_A_PREFIX + key.p[1];
}

/* A row may be missing while its key is damaged, or while the copy has gaps. One that was reported as lost
 * may be anything. */
static void rows_check(struct store_reader *reader, uint32_t copy, uint32_t serial, const uint64_t *found,
                       uint32_t moved)
{
    const uint64_t *expected = oracle_rows(serial);
    if (memcmp(found, expected, sizeof(uint64_t) * WRITER_TABLES * WRITER_KEYS) == 0)
        return;
    struct group_record record = {0};
    struct buffer gaps = {0};
    uint32_t group = 0;
    while (group_record_get(reader, group, &record) == OK && record.copy != copy)
        EXPECT(++group < world.conf.groups);
    const bool has_gaps = damage_record_get(reader, group, copy, &gaps) == OK && gaps.n;
    buffer_fini(&gaps);
    for (uint32_t row = 0; row < WRITER_TABLES * WRITER_KEYS; row++) {
        const bool is_excused =
            world.lost_rows[group] >> row & 1 || (!found[row] && (has_gaps || moved >> row & 1));
        if (found[row] != expected[row] && !is_excused)
            fail("a copy of group %u has batch %u, but not the row %u that its leader had after it", group,
                 serial, row);
    }
}

uint32_t writer_read(struct store_reader *reader, uint32_t copy, uint64_t rows[WRITER_TABLES][WRITER_KEYS])
{
    uint64_t found[WRITER_TABLES * WRITER_KEYS] = {0};
    uint32_t serial = 0, moved = 0;
    struct store_op row;
    enum err e = rows_seek(reader, copy, 0, bytes_of(NULL, 0), &row);
    for (; e == OK; e = rows_next(reader, copy, &row)) {
        if (row.table == STORE_STATE)
            serial = be32_get(row.value.p);
        else if (row.key.n > 2)
            moved |= 1u << writer_row(row.table, row.key);
        else
            found[writer_row(row.table, row.key)] = row_hash(row.value);
    }
    if (e != ERR_NOTFOUND && row.table != STORE_TABLES)
        return UINT32_MAX;
    rows_check(reader, copy, serial, found, moved);
    if (rows)
        memcpy(rows, found, sizeof found);
    return serial;
}

static void load(struct node *n, const struct multiraft_event *e)
{
    struct writer *w = &n->writers[e->group];
    struct group_record record = disk_group(n->disk, e->group);
    struct store_reader *reader;
    EXPECT(!w->epoch);
    oracle_on_lead(n, e);
    if (record.identity.id != e->group_id || record.applied < e->index)
        fail("n%u leads group %u before its rows have all that is committed", n->number, e->group);
    *w = (struct writer){
        .group_id = e->group_id, .epoch = e->index, .is_superseded = e->kind == MULTIRAFT_SUPERSEDED};
    CHECK(store_reader_new(&reader, n->disk->store) == OK && store_read_begin(reader) == OK);
    w->serial = writer_read(reader, record.copy, NULL);
    store_reader_free(reader);
    const struct group *g = &n->raft->groups[e->group];
    if (g->lead.epoch == e->index && g->damage.gaps.n)
        fail("n%u leads group %u with a copy that lacks rows", n->number, e->group);
    /* A shard can do without a damaged queue while its repair waits, but not without a damaged session. */
    if (w->serial == UINT32_MAX && multiraft_rows_state(n->raft, e->group) == MULTIRAFT_ROWS_WAITING &&
        !world.needs_all_rows) {
        reader = disk_inspect(n->disk);
        w->serial = writer_read(reader, record.copy, NULL);
        disk_inspect_end(n->disk, reader);
    }
    if (w->serial == UINT32_MAX)
        multiraft_resign_damaged(n->raft, e->group, e->index);
    else
        memcpy(w->rows, oracle_rows(w->serial), sizeof w->rows);
}

static void on_applied(struct node *n, const struct multiraft_event *e)
{
    struct writer *w = &n->writers[e->group];
    EXPECT(w->epoch && w->group_id == e->group_id);
    if (disk_group(n->disk, e->group).applied < e->index)
        fail("n%u reports index %" PRIu64 " of group %u before its rows have it", n->number, e->index,
             e->group);
    while (w->inflight_n && oracle_index(w->inflight[0]) <= e->index) {
        oracle_observe(w->group_id, oracle_index(w->inflight[0]), w->inflight[0]);
        memmove(w->inflight, w->inflight + 1, --w->inflight_n * sizeof *w->inflight);
        world.acked[e->group]++;
    }
}

void writer_on_event(struct node *n, const struct multiraft_event *e)
{
    if (e->kind == MULTIRAFT_APPLIED) {
        on_applied(n, e);
    } else if (e->kind == MULTIRAFT_STEP_DOWN) {
        EXPECT(n->writers[e->group].epoch == e->index);
        n->writers[e->group].epoch = 0;
    } else {
        load(n, e);
    }
}

static void op_add(struct store_batch *batch, struct writer *w, bool may_put)
{
    uint32_t table = random_below(WRITER_TABLES), row = random_below(WRITER_KEYS), kind = random_below(12);
    uint8_t key[] = {(uint8_t)(row / KEYS_A_PREFIX), (uint8_t)(row % KEYS_A_PREFIX)}, value[VALUE_BYTES_MAX];
    if (kind == 0) {
        store_batch_del_prefix(batch, tables[table], bytes_of(key, 1));
        memset(&w->rows[table][row - key[1]], 0, KEYS_A_PREFIX * sizeof(uint64_t));
    } else if (kind < 3 || !may_put) {
        store_batch_del(batch, tables[table], bytes_of(key, sizeof key));
        w->rows[table][row] = 0;
    } else {
        struct bytes v = bytes_of(value, random_below(world.value_bytes + 1));
        CHECK(v.n <= sizeof value);
        memset(value, (int)random_below(256), v.n);
        store_batch_put(batch, tables[table], bytes_of(key, sizeof key), v);
        w->rows[table][row] = row_hash(v);
    }
}

static void batch_submit(struct node *n, uint32_t group)
{
    struct writer *w = &n->writers[group], next = *w;
    struct store_batch batch = {0};
    bool has_room = multiraft_has_room(n->raft, group);
    for (uint32_t ops = 1 + random_below(3); ops; ops--)
        op_add(&batch, &next, has_room);
    be32_put(store_batch_reserve(&batch, STORE_STATE, bytes_str("s"), 4), oracle_next_serial());
    uint64_t index;
    enum err e = multiraft_submit(n->raft, group, w->epoch, &batch, &index);
    store_batch_fini(&batch);
    EXPECT(e == OK || e == ERR_AGAIN || (e == ERR_CLOSED && n->raft->fault != OK));
    if (e != OK)
        return;
    next.serial = next.inflight[next.inflight_n++] =
        oracle_batch(w->serial, index, (const uint64_t *)next.rows);
    *w = next;
}

void writer_write(struct node *n)
{
    for (uint32_t group = 0; group < world.conf.groups; group++) {
        struct writer *w = &n->writers[group];
        if (!w->epoch || w->serial == UINT32_MAX || random_below(2))
            continue;
        if (!w->is_superseded) {
            for (uint32_t batches = 1 + random_below(2); batches && w->inflight_n < INFLIGHT_MAX; batches--)
                batch_submit(n, group);
        } else if (multiraft_discard(n->raft, group, w->epoch) == OK) {
            oracle_on_import(w->group_id, w->serial);
        }
    }
}
