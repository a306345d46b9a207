/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/journal_log.h"

#include "proto/base/check.h"
#include "storage/damage.h"
#include "storage/journal_ecc.h"
#include "storage/store_ops.h"
#include "storage/walk.h"

enum {
    ANCHOR_MARK = 255,
    ANCHOR_BYTES = 1 + 8 + 8,
    /* Flushed records go in small groups. LMDB writes a long list of free pages again with each commit. */
    TRIM_RECORDS = 64,
    SCRUB_EXTRA_BLOCKS = 2, /* that a commit verifies, beyond as many as it has written */
};

static struct bytes record_key(uint8_t key[8], uint64_t number)
{
    be64_put(key, number);
    return bytes_of(key, 8);
}

/* ---- the anchor ---- */

bool journal_anchor_read(struct bytes record, struct journal_range *out)
{
    if (record.n < ANCHOR_BYTES || record.p[0] != ANCHOR_MARK)
        return false;
    *out = (struct journal_range){be64_get(record.p + 1), be64_get(record.p + 9)};
    return out->first && out->first <= INT64_MAX && (!out->end || out->end > out->first);
}

static void anchor_put(struct store_batch *b, uint64_t number, struct journal_range range)
{
    uint8_t key[8], value[ANCHOR_BYTES] = {ANCHOR_MARK};
    be64_put(be64_put(value + 1, range.first), range.end);
    journal_ecc_put(b, record_key(key, number), bytes_of(value, sizeof value));
}

/* The next commit then flushes the journal from memory, and a later one makes a new file. */
static void file_damage_note(struct journal_log *l)
{
    uint8_t key[8];
    store_damage_note(l->store, STORE_JOURNAL, record_key(key, l->anchor));
    l->is_appending = false;
    l->ring.blocks = 0;
}

/* The range begins elsewhere only after a transaction, so its length never lowers the position. */
static void position_advance(struct journal_log *l)
{
    const uint64_t transaction = store_position(l->store) >> STORE_POSITION_SHIFT;
    atomic_store(&l->store->position, (transaction << STORE_POSITION_SHIFT) + l->ring.next - l->range.first);
}

/* ---- loading ---- */

/* A process that was killed may have left its last record in a cache, so the file is synced. */
static enum err range_load(struct journal_log *l, journal_record_fn *fn, void *ctx)
{
    struct journal_walk w = {.file = l->ring.file, .range = l->range};
    enum err e = OK;
    while (e == OK && journal_walk_next(&w))
        e = w.result == OK ? fn(ctx, buffer_bytes(&w.record)) : w.result;
    buffer_fini(&w.record);
    l->ring.next = w.range.end;
    position_advance(l);
    if (w.has_damage)
        file_damage_note(l);
    return e != OK || w.file->sync(w.file) ? e : ERR_IO;
}

static enum err record_load(struct journal_log *l, struct bytes record, journal_record_fn *fn, void *ctx)
{
    struct journal_range range;
    if (l->range.first || !journal_anchor_read(record, &range))
        return fn(ctx, record);
    l->anchor = l->next - 1;
    l->range = range;
    return range_load(l, fn, ctx);
}

/* The read has noted the damage, so the next commit flushes the journal and deletes the record. */
static enum err damaged_record_load(struct journal_log *l, const struct store_walk *w, journal_record_fn *fn,
                                    void *ctx)
{
    struct bytes stored;
    struct buffer record = {0};
    const bool is_corrected = store_damaged_get(w->reader, STORE_JOURNAL, w->key, &stored) &&
                              journal_ecc_correct(&record, w->key, stored);
    const enum err e = is_corrected ? record_load(l, buffer_bytes(&record), fn, ctx) : ERR_CORRUPT;
    buffer_fini(&record);
    return e;
}

enum err journal_log_load(struct journal_log *l, struct store_reader *r, journal_record_fn *fn, void *ctx)
{
    uint8_t last[8];
    struct store_walk w = {.reader = r, .table = STORE_JOURNAL};
    for (bool is_first = true; store_walk_next(&w); is_first = false) {
        if (w.key.n != 8 || (!is_first && be64_get(w.key.p) != l->next))
            return ERR_CORRUPT;
        l->next = be64_get(w.key.p) + 1;
        if (is_first)
            l->first = l->flushed = l->next - 1;
        const enum err e =
            w.result == OK ? record_load(l, w.value, fn, ctx) : damaged_record_load(l, &w, fn, ctx);
        if (e != OK)
            return e;
        /* A change that meets a damaged page of its table costs the reader its position. */
        w.is_begun = false;
        w.behind = record_key(last, l->next - 1);
    }
    return w.result == ERR_NOTFOUND ? OK : w.result;
}

/* ---- the file ---- */

/* The record is written before its anchor, so a range without its first record is damaged, not torn. */
static bool range_begin(struct journal_log *l, struct bytes changes)
{
    struct store_batch batch = {0};
    const struct journal_range range = {.first = journal_ring_restart(&l->ring)};
    anchor_put(&batch, l->next, range);
    const bool is_begun = journal_ring_append(&l->ring, range.first, changes) &&
                          l->store->ops->commit(l->store, &(const struct store_batch *){&batch}, 1) == OK;
    store_batch_fini(&batch);
    if (is_begun) {
        l->anchor = l->next++;
        l->range = range;
    } else {
        l->retry_number = l->next + l->ring.file->blocks_max / 8;
    }
    return is_begun;
}

/* The thread that writes the file also scrubs it, so that no other thread waits for a sync. */
static void range_scrub(struct journal_log *l)
{
    if (atomic_exchange(&l->store->is_journal_scrub_due, false) && !l->scrub_block)
        l->scrub_block = l->range.first;
    for (uint64_t n = l->ring.next - l->ring.last + SCRUB_EXTRA_BLOCKS; l->scrub_block && n; n--) {
        const uint64_t block = l->scrub_block > l->range.first ? l->scrub_block : l->range.first;
        if (!journal_ring_verify(&l->ring, block))
            file_damage_note(l);
        l->scrub_block = l->is_appending && block + 1 < l->ring.next ? block + 1 : 0;
    }
}

bool journal_log_append(struct journal_log *l, struct bytes changes)
{
    if (!atomic_load(&l->store->is_journal_file_allowed))
        l->is_appending = false;
    else if (l->is_appending)
        l->is_appending = journal_ring_append(&l->ring, l->range.first, changes);
    else if (!l->range.first && l->next >= l->retry_number)
        l->is_appending = range_begin(l, changes);
    if (!l->is_appending)
        return false;
    position_advance(l);
    range_scrub(l);
    return true;
}

void journal_log_remove_file(struct journal_log *l)
{
    CHECK(!l->range.first);
    l->ring.file->remove(l->ring.file);
    l->ring.blocks = 0;
}

/* ---- flushes ---- */

bool journal_log_needs_flush(const struct journal_log *l)
{
    return l->is_appending ? l->ring.next - l->range.first >= l->ring.file->blocks_max / 2
                           : l->range.first && l->anchor >= l->flushed;
}

void journal_log_freeze(struct journal_log *l)
{
    l->frozen_end = l->is_appending ? l->anchor : l->next;
    l->frozen_block = l->is_appending ? l->ring.last : 0;
}

/* The log as the step leaves it. A range shrinks only together with the end of all records before it: these
 * would undo what it drops. */
static struct journal_log log_after(struct journal_log l, const struct journal_log_step *step)
{
    if (step->is_last)
        return (struct journal_log){.store = l.store, .ring = l.ring};
    if (step->is_idle || l.next % (TRIM_RECORDS / 4) == 0)
        l.first += l.flushed - l.first < TRIM_RECORDS ? l.flushed - l.first : TRIM_RECORDS;
    if (step->is_flushed)
        l.flushed = l.frozen_end;
    if (step->is_flushed && l.frozen_block) {
        l.first = l.anchor;
        l.range.first = l.frozen_block;
    }
    if (l.range.first && !l.is_appending)
        l.range.end = l.ring.next;
    if (l.anchor < l.first)
        l.range = (struct journal_range){0};
    l.next += step->changes.n > 0;
    return l;
}

enum err journal_log_commit(struct journal_log *l, struct store_batch *batch,
                            const struct journal_log_step *step)
{
    uint8_t key[8];
    CHECK(l->first <= l->flushed && l->flushed <= l->next && !(l->is_appending && step->changes.n));
    const struct journal_log after = log_after(*l, step);
    if (step->is_last)
        store_batch_del_prefix(batch, STORE_JOURNAL, bytes_of(NULL, 0));
    for (uint64_t number = l->first; number < after.first; number++)
        store_batch_del(batch, STORE_JOURNAL, record_key(key, number));
    if (after.range.first && memcmp(&after.range, &l->range, sizeof l->range) != 0)
        anchor_put(batch, l->anchor, after.range);
    if (after.next > l->next)
        journal_ecc_put(batch, record_key(key, l->next), step->changes);
    const enum err e = l->store->ops->commit(l->store, &(const struct store_batch *){batch}, 1);
    if (e == OK)
        *l = after;
    else /* a power cut may yet bring the failed transaction back, and with it the end of the anchor */
        l->is_appending = false;
    return e;
}
