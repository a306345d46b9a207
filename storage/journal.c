/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/journal.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "storage/damage.h"
#include "storage/journal_ecc.h"
#include "storage/stage.h"
#include "storage/store_ops.h"
#include "storage/walk.h"

#include <pthread.h>

enum {
    PAGE_BYTES = 4096,
    SCATTERED_OPS_MIN = 8, /* a commit with fewer writes as few pages as a record of the journal */
    SLICE_COST_MIN = 64 << 10,
    CHEAP_FLUSH_KEYS = 2048,
    LAZY_BYTES_MAX = 1 << 20, /* that wait for the next record */
    SPARE_BYTES = 8 << 20,    /* for the pages that slices copy */
    /* Flushed records go in small groups. LMDB writes a long list of free pages again with each commit. */
    TRIM_RECORDS = 64,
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

    uint64_t first, next; /* the numbers of the stored records */
    uint64_t flushed;     /* the tables have all that the records below this have */
    uint64_t frozen_end;  /* the same when the frozen memtable is flushed */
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
    CHECK(!j->active && !j->next && !j->unwritten.n && !j->in_active.keys);
    for (int t = 0; t < STORE_TABLES; t++)
        atomic_store(&j->counts[t], atomic_load(&j->store->counts[t]));
    memtables_set(j, memtable_new(), NULL);
}

static void freeze(struct journal *j)
{
    CHECK(j->active && !j->frozen);
    j->place = (struct place){0, memtable_seek(j->active, 0, bytes_of(NULL, 0))};
    j->frozen_end = j->next;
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
    j->flushed = j->frozen_end;
    j->in_frozen = (struct stage_sums){0};
    if (!is_last)
        return;
    memtable_unref(active);
    j->in_active = j->in_frozen;
    j->first = j->flushed = j->next = 0;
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

static struct bytes record_key(uint8_t key[8], uint64_t number)
{
    be64_put(key, number);
    return bytes_of(key, 8);
}

/* One transaction: a slice, the record of all unwritten changes, and the end of old records. may_end: it
 * empties the journal if the tables then have everything. */
static enum err transact(struct journal *j, uint64_t slice_cost, bool may_end)
{
    uint8_t key[8];
    const struct store_batch *batch = &j->batch;
    CHECK(!batch->ops && j->first <= j->flushed && j->flushed <= j->next);
    /* The records of a memtable stay until all of it is in the tables. */
    CHECK(!j->frozen || (j->flushed <= j->frozen_end && j->frozen_end <= j->next));
    const struct place at = j->frozen ? slice_put(j, slice_cost) : j->place;
    const uint64_t flush_cost = stage_cost(j->batch.ops, j->batch.n);
    const bool is_flushed = j->frozen && at.table == STORE_TABLES;
    const bool is_last = is_flushed && may_end && !j->in_active.keys, has_record = !is_last && j->unwritten.n;
    const uint64_t trimmed = j->flushed - j->first < TRIM_RECORDS ? j->flushed - j->first : TRIM_RECORDS;
    const uint64_t first = j->first + (may_end || j->next % (TRIM_RECORDS / 4) == 0 ? trimmed : 0);
    if (is_last)
        store_batch_del_prefix(&j->batch, STORE_JOURNAL, bytes_of(NULL, 0));
    for (uint64_t number = j->first; !is_last && number < first; number++)
        store_batch_del(&j->batch, STORE_JOURNAL, record_key(key, number));
    if (has_record)
        journal_ecc_put(&j->batch, record_key(key, j->next), buffer_bytes(&j->unwritten));
    atomic_fetch_add(&j->store->flush_cost_begun, flush_cost);
    const enum err e = j->store->ops->commit(j->store, &batch, 1);
    atomic_fetch_add(&j->store->flush_cost_ended, flush_cost);
    store_batch_reset(&j->batch);
    if (e != OK)
        return e;
    j->first = first;
    j->next += has_record;
    j->place = at;
    j->credit = 0;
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

/* ERR_AGAIN: the journal cannot take the commit. */
static enum err record_commit(struct journal *j, const struct store_batch *const *batches, unsigned n,
                              bool is_lazy, uint64_t limit)
{
    if (!j->active)
        begin(j);
    if (!j->frozen && j->in_active.cost >= limit)
        freeze(j);
    const size_t unwritten_n = j->unwritten.n;
    struct stage s = stage_of(j);
    enum err e = stage_batches(&s, batches, n, limit) == OK ? OK : ERR_AGAIN;
    j->credit += 2 * s.sums.cost;
    if (e == OK && (!is_lazy || j->unwritten.n > LAZY_BYTES_MAX))
        e = transact(j, SLICE_COST_MIN + j->credit, false);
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
    if (stage_cost(ops, bytes) < limit && is_worth_a_record(j, ops, bytes, way) &&
        s->ops->reserve(s, SPARE_BYTES + j->in_active.room + j->in_frozen.room + 3 * bytes + 64 * ops)) {
        const enum err e = record_commit(j, batches, n, way == STORE_LAZILY, limit);
        if (e != ERR_AGAIN)
            return e;
    }
    enum err e = OK;
    while (e == OK && j->active)
        e = journal_flush(j, UINT64_MAX);
    /* A record that is left would undo the commit when the store is opened. */
    CHECK(e != OK || (journal_is_empty(j) && !j->next && !j->unwritten.n));
    return e == OK ? s->ops->commit(s, batches, n) : e;
}

/* ---- life ---- */

/* The read has noted the damage, so the next commit flushes the journal and deletes the record. */
static enum err damaged_record_load(struct journal *j, struct stage *s, struct bytes key)
{
    struct bytes stored;
    struct buffer record = {0};
    const bool is_corrected = store_damaged_get(j->reader, STORE_JOURNAL, key, &stored) &&
                              journal_ecc_correct(&record, key, stored);
    const enum err e = is_corrected ? stage_record(s, buffer_bytes(&record)) : ERR_CORRUPT;
    buffer_fini(&record);
    return e;
}

static enum err records_load(struct journal *j)
{
    uint8_t last[8];
    struct store_walk w = {.reader = j->reader, .table = STORE_JOURNAL};
    begin(j);
    struct stage s = stage_of(j);
    s.record = NULL;
    for (bool is_first = true; store_walk_next(&w); is_first = false) {
        if (w.key.n != 8 || (!is_first && be64_get(w.key.p) != j->next))
            return ERR_CORRUPT;
        j->next = be64_get(w.key.p) + 1;
        if (is_first)
            j->first = j->flushed = j->next - 1;
        const enum err e = w.result == OK ? stage_record(&s, w.value) : damaged_record_load(j, &s, w.key);
        if (e != OK)
            return e;
        /* A change that meets a damaged page of its table costs the reader its position. */
        w.is_begun = false;
        w.behind = record_key(last, j->next - 1);
    }
    stage_publish(j, &s);
    return w.result == ERR_NOTFOUND ? OK : w.result;
}

enum err journal_open(struct journal **out, struct store *s)
{
    struct journal *j = mem_zalloc(sizeof *j);
    j->store = s;
    pthread_mutex_init(&j->lock, NULL);
    enum err e = store_reader_new(&j->reader, s);
    if (e == OK)
        j->reader->is_raw = true;
    if (e == OK && atomic_load(&s->counts[STORE_JOURNAL]) && (e = store_read_begin(j->reader)) == OK) {
        e = records_load(j);
        store_read_end(j->reader);
    }
    if (e == OK)
        *out = j;
    else
        journal_free(j);
    return e;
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
