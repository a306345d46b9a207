/* SPDX-License-Identifier: Apache-2.0 */
/* A record of the journal has whole values, and the tables may have a part of any record already. So stopping
 * at a damaged record would not give the state of an earlier commit either. All intact records are applied,
 * and only the keys that a lost one has changed last are outdated. */
#include "storage/salvage/salvage_i.h"

#include "storage/checksum.h"
#include "storage/journal_ecc.h"
#include "storage/journal_log.h"
#include "storage/stage.h"
#include "storage/store_ops.h"

static bool is_list_of_changes(struct bytes record)
{
    struct store_op op;
    for (struct cursor c = cursor_of(record); cursor_left(&c);)
        if (!stage_change_take(&c, &op))
            return false;
    return true;
}

/* A wrong bit in the length of a value could make the following changes a part of it. */
static bool may_hide_changes(struct bytes value)
{
    for (uint32_t bit = 1; bit && bit <= value.n; bit *= 2)
        if (value.n & bit && is_list_of_changes(bytes_of(value.p + value.n - bit, bit)))
            return true;
    return false;
}

/* No value of a damaged record is used. Returns true if all its keys could be told. */
static bool suspects_add(struct salvage *s, struct bytes record)
{
    struct store_op op;
    if (!record.n)
        return false;
    for (struct cursor c = cursor_of(record); cursor_left(&c);) {
        if (!stage_change_take(&c, &op))
            return false;
        if (journal_ecc_is_change(&op))
            continue;
        if (may_hide_changes(op.value))
            return false;
        salvage_suspect_add(s, op.table, op.key);
    }
    return true;
}

/* offset: where the store's file has the intact record; 0: nowhere. */
static bool changes_apply(struct salvage *s, struct bytes record, uint64_t offset)
{
    struct store_op op;
    if (!is_list_of_changes(record))
        return false;
    for (struct cursor c = cursor_of(record); stage_change_take(&c, &op);) {
        salvage_key_delete(s->suspects, op.table, op.key);
        if (op.kind == STORE_DEL)
            salvage_key_delete(s->records, op.table, op.key);
        else if (!offset)
            salvage_value_put(s, op.table, op.key, op.value);
        else
            salvage_place_put(s, op.table, op.key,
                              (struct salvage_place){offset + (uint64_t)(op.value.p - record.p), op.value.n,
                                                     checksum(op.table, op.key, op.value)});
    }
    return true;
}

/* Applies the records of the journal's file. Returns of how many lost ones it could tell the keys. */
static uint64_t range_apply(struct salvage *s, struct journal_range range)
{
    uint64_t told = 0;
    struct journal_walk w = {.file = journal_file_new(s->dir, NULL), .range = range};
    while (journal_walk_next(&w)) {
        if (w.result == OK && changes_apply(s, buffer_bytes(&w.record), 0))
            continue;
        s->has_read_failed |= w.result == ERR_IO;
        s->losses.commits++;
        told += !w.is_partial && suspects_add(s, buffer_bytes(&w.record));
    }
    s->losses.is_damaged |= w.has_damage;
    buffer_fini(&w.record);
    journal_file_free(w.file);
    return told;
}

/* The records that are missing: by the holes in their numbers, or by the count of the table. */
static uint64_t missing_count(struct salvage *s)
{
    const struct salvage_table *t = &s->losses.tables[STORE_JOURNAL];
    uint64_t first = 0, last = 0, found = 0;
    for (struct salvage_walk w = {.salvage = s, .table = STORE_JOURNAL}; salvage_next(&w);) {
        if (w.key.n != 8)
            continue;
        last = be64_get(w.key.p);
        first = found++ ? first : last;
    }
    const uint64_t holes = found ? last - first + 1 - found : 0;
    return t->unread > t->older && t->unread - t->older > holes ? t->unread - t->older : holes;
}

void salvage_journal_apply(struct salvage *s)
{
    struct salvage_losses *l = &s->losses;
    const struct salvage_table *t = &l->tables[STORE_JOURNAL];
    struct journal_range range = {0};
    uint64_t told = 0;
    const uint64_t missing = l->commits = missing_count(s);
    for (struct salvage_walk w = {.salvage = s, .table = STORE_JOURNAL}; salvage_next(&w);) {
        struct bytes record;
        const struct salvage_place place = salvage_place_of(w.node);
        if (w.key.n != 8)
            told += missing && salvage_place_read(s, place) && suspects_add(s, buffer_bytes(&s->value));
        else if (!salvage_get(s, STORE_JOURNAL, w.key, &record))
            l->commits++;
        else if (!range.first && journal_anchor_read(record, &range))
            told += range_apply(s, range);
        else
            l->commits += !changes_apply(s, record, place.offset);
    }
    if (!range.first && t->gaps_n && salvage_format(s) == STORE_FORMAT_JOURNAL_FILE) /* the anchor is lost */
        told += range_apply(s, (struct journal_range){0});
    /* The commit before the last has records that were trimmed since, and these may make up the count. */
    const bool may_lack_last = t->gaps_n && !t->gaps[t->gaps_n - 1].before.n;
    l->has_unknown_commits |= told != l->commits || (t->gaps_n && !s->is_journal_counted) ||
                              (t->older && (may_lack_last || l->commits));
    l->is_damaged |= l->commits || l->has_unknown_commits;
}
