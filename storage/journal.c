/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/journal.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "storage/journal_log.h"
#include "storage/stage.h"
#include "storage/store_ops.h"

#include <pthread.h>

enum {
    PAGE_BYTES = 4096,
    SCATTERED_OPS_MIN = 8, /* a commit with fewer writes as few pages as a record of the journal */
    SLICE_COST_MIN = 64 << 10,
    OWN_SLICE_COST_MIN = 512 << 10, /* of a slice that needs a transaction of its own */
    CHEAP_FLUSH_KEYS = 2048,
    LAZY_BYTES_MAX = 1 << 20, /* that wait for the next record */
    SPARE_BYTES = 8 << 20,    /* for the pages that slices copy */
};

/* How far the frozen memtable is flushed. */
struct place {
    enum store_table table;
    const struct memtable_node *node; /* the next one; NULL: the table has no more */
};

struct journal {
    struct store *store;
    struct store_reader *reader; /* of the tables alone */

    pthread_mutex_t lock;             /* the writer holds it to change these, and readers to take them */
    struct memtable *active, *frozen; /* without an active one the journal is empty */
    uint64_t commit;
    _Atomic uint64_t generation; /* changes with the memtables; odd while there are some */
    _Atomic uint64_t counts[STORE_TABLES];

    struct journal_log log;
    struct place place;
    struct buffer unwritten; /* changes for the next record */
    struct stage_sums in_active, in_frozen;
    uint64_t credit; /* the cost that the next slice may have */
    struct store_batch batch;
};

/* ---- readers ---- */

bool journal_is_empty(struct journal *j)
{
    return atomic_load(&j->generation) % 2 == 0;
}

uint64_t journal_count(struct journal *j, enum store_table t)
{
    return atomic_load(journal_is_empty(j) || t == STORE_JOURNAL ? &j->store->counts[t] : &j->counts[t]);
}

/* While the memtables stay the same, the tables change only in keys that the frozen one has too. */
enum err journal_read_begin(struct journal *j, struct overlay *o)
{
    for (;;) {
        const uint64_t generation = atomic_load(&j->generation);
        const enum err e = j->store->ops->read_begin(o->tables);
        if (e != OK || (generation % 2 == 0 && generation == atomic_load(&j->generation)))
            return e;
        pthread_mutex_lock(&j->lock);
        const bool is_same = generation == atomic_load(&j->generation);
        if (is_same) {
            o->memtables[0] = memtable_ref(j->active);
            o->memtables[1] = memtable_ref(j->frozen);
            o->commit = j->commit;
        }
        pthread_mutex_unlock(&j->lock);
        if (is_same)
            return OK;
        j->store->ops->read_end(o->tables);
    }
}

/* ---- memtables ---- */

static void memtables_set(struct journal *j, struct memtable *active, struct memtable *frozen)
{
    CHECK(active || !frozen); /* readers ignore the memtables if there is no active one */
    pthread_mutex_lock(&j->lock);
    j->active = active;
    j->frozen = frozen;
    atomic_store(&j->generation, (atomic_load(&j->generation) | 1) + 1 + (active != NULL));
    pthread_mutex_unlock(&j->lock);
}

static void begin(struct journal *j)
{
    CHECK(!j->active && !j->log.next && !j->unwritten.n && !j->in_active.keys);
    for (int t = 0; t < STORE_TABLES; t++)
        atomic_store(&j->counts[t], atomic_load(&j->store->counts[t]));
    memtables_set(j, memtable_new(), NULL);
}

static void freeze(struct journal *j)
{
    CHECK(j->active && !j->frozen);
    j->place = (struct place){0, memtable_seek(j->active, 0, bytes_of(NULL, 0))};
    journal_log_freeze(&j->log);
    j->in_frozen = j->in_active;
    j->in_active = (struct stage_sums){0};
    j->credit = 0;
    memtables_set(j, memtable_new(), j->active);
}

static void frozen_drop(struct journal *j, bool is_last)
{
    struct memtable *frozen = j->frozen, *active = j->active;
    memtables_set(j, is_last ? NULL : active, NULL);
    memtable_unref(frozen);
    j->in_frozen = (struct stage_sums){0};
    if (!is_last)
        return;
    memtable_unref(active);
    j->in_active = j->in_frozen;
    buffer_fini(&j->unwritten);
    store_batch_fini(&j->batch);
    j->store->ops->reserve(j->store, 0);
}

/* ---- transactions ---- */

/* Adds changes of the frozen memtable to the batch. Returns the place behind them. */
static struct place slice_put(struct journal *j, uint64_t cost_max)
{
    struct place at = j->place;
    for (uint64_t cost = 0; at.table < STORE_TABLES && (!at.node || cost < cost_max);) {
        if (!at.node) {
            at.node =
                ++at.table < STORE_TABLES ? memtable_seek(j->frozen, at.table, bytes_of(NULL, 0)) : NULL;
            continue;
        }
        const struct memtable_value *v = memtable_value(at.node, UINT64_MAX);
        if (v && !v->is_deleted)
            store_batch_put(&j->batch, at.table, memtable_key(at.node), bytes_of(v->bytes, v->n));
        else if (v && at.node->is_below)
            store_batch_del(&j->batch, at.table, memtable_key(at.node));
        cost = stage_cost(j->batch.ops, j->batch.n);
        at.node = memtable_next(at.node);
    }
    return at;
}

/* Returns false if the unwritten changes have to go to the table. */
static bool unwritten_append(struct journal *j)
{
    if (!j->unwritten.n)
        return j->log.is_appending;
    if (!journal_log_append(&j->log, buffer_bytes(&j->unwritten)))
        return false;
    buffer_reset(&j->unwritten);
    return true;
}

/* One transaction: a slice, the record of all unwritten changes, and the end of old records. may_end: it
 * empties the journal if the tables then have everything. */
static enum err transact(struct journal *j, uint64_t slice_cost, bool may_end)
{
    CHECK(!j->batch.ops);
    const struct place at = j->frozen ? slice_put(j, slice_cost) : j->place;
    const uint64_t flush_cost = stage_cost(j->batch.ops, j->batch.n);
    const bool is_flushed = j->frozen && at.table == STORE_TABLES;
    const bool is_last = is_flushed && may_end && !j->in_active.keys;
    const struct journal_log_step step = {buffer_bytes(&j->unwritten), is_flushed, is_last, may_end};
    atomic_fetch_add(&j->store->flush_cost_begun, flush_cost);
    const enum err e = journal_log_commit(&j->log, &j->batch, &step);
    atomic_fetch_add(&j->store->flush_cost_ended, flush_cost);
    store_batch_reset(&j->batch);
    j->credit = 0;
    if (e != OK)
        return e;
    j->place = at;
    buffer_reset(&j->unwritten);
    if (is_flushed)
        frozen_drop(j, is_last);
    return OK;
}

/* A slice reuses the pages that earlier ones have freed, so small slices need less room than one large one.
 */
enum err journal_flush(struct journal *j, uint64_t cost_max)
{
    if (!j->active)
        return OK;
    if (!j->frozen)
        freeze(j);
    if (j->log.is_appending) /* a slice may have parts of lazy commits, so their record goes first */
        unwritten_append(j);
    const enum err e = transact(j, cost_max, true);
    return e == ERR_NOSPC ? transact(j, SLICE_COST_MIN, true) : e;
}

/* ---- commits ---- */

static struct stage stage_of(struct journal *j)
{
    return (struct stage){
        .view = {.tables = j->reader, .memtables = {j->active, j->frozen}, .commit = j->commit + 1},
        .record = &j->unwritten};
}

static void stage_publish(struct journal *j, const struct stage *s)
{
    CHECK(s->view.memtables[0] == j->active && s->view.commit == j->commit + 1);
    j->in_active.keys += s->sums.keys;
    j->in_active.cost += s->sums.cost;
    j->in_active.room += s->sums.room;
    pthread_mutex_lock(&j->lock);
    j->commit++;
    for (int t = 0; t < STORE_TABLES; t++)
        if (s->added[t])
            atomic_fetch_add(&j->counts[t], (uint64_t)s->added[t]);
    pthread_mutex_unlock(&j->lock);
}

/* Once the file has the record, a slice that fails does not fail the commit. The next record then goes to the
 * table, and meets the error. */
static enum err record_write(struct journal *j)
{
    j->credit += SLICE_COST_MIN;
    if (!unwritten_append(j))
        return transact(j, j->credit, false);
    if (j->frozen && j->credit >= OWN_SLICE_COST_MIN)
        (void)transact(j, j->credit, false);
    return OK;
}

/* ERR_AGAIN: the journal cannot take the commit. */
static enum err record_commit(struct journal *j, const struct store_batch *const *batches, unsigned n,
                              bool is_lazy, uint64_t limit)
{
    if (!j->active)
        begin(j);
    if (!j->frozen && (j->in_active.cost >= limit || journal_log_needs_flush(&j->log)))
        freeze(j);
    const size_t unwritten_n = j->unwritten.n;
    struct stage s = stage_of(j);
    enum err e = stage_batches(&s, batches, n, limit) == OK ? OK : ERR_AGAIN;
    j->credit += 2 * s.sums.cost;
    if (e == OK && (!is_lazy || j->unwritten.n > LAZY_BYTES_MAX))
        e = record_write(j);
    if (e == OK) {
        stage_publish(j, &s);
    } else {
        CHECK(j->unwritten.n >= unwritten_n); /* no record has the changes of a failed commit */
        memtable_undo(j->active, s.view.commit);
        j->unwritten.n = unwritten_n;
    }
    return e;
}

/* Values of half a page and more fill their pages anyway, and the journal would write them twice. They bypass
 * it if the flush that this takes is short, or no larger than they are. */
static bool is_worth_a_record(const struct journal *j, uint64_t ops, uint64_t bytes, enum store_way way)
{
    if (bytes > ops * PAGE_BYTES / 2 &&
        j->in_active.keys + j->in_frozen.keys <= CHEAP_FLUSH_KEYS + bytes / PAGE_BYTES)
        return false;
    return j->active || way == STORE_LAZILY || (way == STORE_UNDER_LOAD && ops >= SCATTERED_OPS_MIN);
}

enum err journal_commit(struct journal *j, const struct store_batch *const *batches, unsigned n,
                        enum store_way way)
{
    struct store *s = j->store;
    const uint64_t limit = way == STORE_TO_TABLES ? 0 : atomic_load(&s->journal_limit);
    uint64_t ops = 0, bytes = 0;
    for (unsigned i = 0; i < n; i++) {
        ops += batches[i]->ops;
        bytes += batches[i]->n;
    }
    /* A commit that is acknowledged from the journal has its room in the file, whoever fills the disk later.
     */
    const bool is_wanted = stage_cost(ops, bytes) < limit && is_worth_a_record(j, ops, bytes, way);
    const bool lacks_room = is_wanted && !s->ops->reserve(s, SPARE_BYTES + j->in_active.room +
                                                                 j->in_frozen.room + 3 * bytes + 64 * ops);
    if (is_wanted && !lacks_room) {
        const enum err e = record_commit(j, batches, n, way == STORE_LAZILY, limit);
        if (e != ERR_AGAIN)
            return e;
    }
    enum err e = OK;
    while (e == OK && j->active)
        e = journal_flush(j, UINT64_MAX);
    /* A record that is left would undo the commit when the store is opened. */
    CHECK(e != OK || (journal_is_empty(j) && !j->log.next && !j->unwritten.n));
    if (e == OK && lacks_room && j->log.ring.blocks)
        journal_log_remove_file(&j->log);
    return e == OK ? s->ops->commit(s, batches, n) : e;
}

/* ---- life ---- */

static enum err record_stage(void *stage, struct bytes record)
{
    return stage_record(stage, record);
}

/* The table's count of records has no checksum, so a seek decides whether there are any. */
static enum err records_load(struct journal *j)
{
    if (store_seek(j->reader, STORE_JOURNAL, bytes_of(NULL, 0), &(struct bytes){0}, &(struct bytes){0}) ==
        ERR_NOTFOUND)
        return OK;
    begin(j);
    struct stage s = stage_of(j);
    s.record = NULL;
    const enum err e = journal_log_load(&j->log, j->reader, record_stage, &s);
    stage_publish(j, &s);
    return e;
}

enum err journal_open(struct journal **out, struct store *s)
{
    struct journal *j = mem_zalloc(sizeof *j);
    j->store = j->log.store = s;
    j->log.ring.file = s->journal_file;
    pthread_mutex_init(&j->lock, NULL);
    enum err e = store_reader_new(&j->reader, s);
    if (e == OK)
        j->reader->is_raw = true;
    if (e == OK && (e = store_read_begin(j->reader)) == OK) {
        e = records_load(j);
        store_read_end(j->reader);
    }
    if (e == OK)
        *out = j;
    else
        journal_free(j);
    return e;
}

void journal_close(struct journal *j)
{
    while (j->active && journal_flush(j, UINT64_MAX) == OK)
        continue;
    if (!j->active)
        journal_log_remove_file(&j->log);
    journal_free(j);
}

void journal_free(struct journal *j)
{
    if (!j)
        return;
    store_reader_free(j->reader);
    memtable_unref(j->active);
    memtable_unref(j->frozen);
    buffer_fini(&j->unwritten);
    store_batch_fini(&j->batch);
    pthread_mutex_destroy(&j->lock);
    free(j);
}
