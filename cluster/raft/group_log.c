/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/group_log.h"

#include "cluster/raft/ops.h"
#include "proto/base/check.h"

enum { HEAD_BYTES = 9, ENTRY_OVERHEAD_BYTES = 64, SHRINK_ENTRIES_MIN = 256 };

bool entry_is_valid(uint32_t kind, struct bytes data)
{
    struct group_config config;
    if (kind == ENTRY_BATCH)
        return ops_are_valid(data);
    if (kind == ENTRY_CONFIG)
        return group_config_decode(&config, data);
    return (kind == ENTRY_BARRIER || kind == ENTRY_END) && data.n == 0;
}

struct bytes group_log_key(uint8_t out[LOG_KEY_BYTES], uint32_t copy, uint64_t index)
{
    be64_put(be32_put(out, copy), index);
    return bytes_of(out, LOG_KEY_BYTES);
}

static struct log_entry *entry_at(const struct group_log *log, uint64_t index)
{
    CHECK(index > log->base && index <= group_log_last(log));
    return &log->entries[log->first + (index - log->base - 1)];
}

static uint64_t end_at(const struct group_log *log, uint64_t index)
{
    return index == log->base ? log->base_end : entry_at(log, index)->end;
}

void group_log_init(struct group_log *log, uint32_t copy, uint64_t base, uint64_t base_term)
{
    *log = (struct group_log){.copy = copy, .base = base, .base_term = base_term, .released = base};
}

void group_log_fini(struct group_log *log)
{
    for (uint32_t i = 0; i < log->n; i++)
        free(log->entries[log->first + i].data);
    free(log->entries);
    memset(log, 0, sizeof *log);
}

static void compact(struct group_log *log)
{
    memmove(log->entries, log->entries + log->first, log->n * sizeof *log->entries);
    log->first = 0;
}

static struct log_entry *push(struct group_log *log, uint64_t term, enum entry_kind kind, uint32_t size)
{
    uint64_t end = end_at(log, group_log_last(log)) + ENTRY_OVERHEAD_BYTES + size;
    if (log->first > log->n)
        compact(log);
    log->entries = mem_room(log->entries, log->first + log->n, &log->cap, sizeof *log->entries);
    struct log_entry *e = &log->entries[log->first + log->n++];
    *e = (struct log_entry){.term = term, .kind = kind, .size = size, .end = end};
    return e;
}

enum err group_log_stored_get(struct store_reader *reader, uint32_t copy, uint64_t index,
                              struct stored_entry *out)
{
    uint8_t key[LOG_KEY_BYTES];
    struct bytes value;
    enum err e = store_get(reader, LOG_TABLE, group_log_key(key, copy, index), &value);
    if (e != OK || value.n < HEAD_BYTES)
        return e == OK || e == ERR_NOTFOUND ? ERR_CORRUPT : e;
    *out = (struct stored_entry){be64_get(value.p), (enum entry_kind)value.p[8],
                                 bytes_of(value.p + HEAD_BYTES, value.n - HEAD_BYTES)};
    return OK;
}

void group_log_shorten(struct group_record *record, struct store_reader *reader, uint64_t bytes_max)
{
    struct stored_entry s;
    for (uint64_t index = record->applied, bytes = 0;
         index > record->base && group_log_stored_get(reader, record->copy, index, &s) == OK; index--) {
        bytes += ENTRY_OVERHEAD_BYTES + s.data.n;
        if (bytes > bytes_max) {
            record->base = index;
            record->base_term = s.term;
        }
    }
}

/* Entries that are not applied stay in memory, so later damage cannot keep them from being applied. */
enum err group_log_load_more(struct group_log *log, struct store_reader *reader,
                             const struct group_record *record)
{
    for (uint64_t index = group_log_last(log) + 1; index <= record->last_index; index++) {
        struct stored_entry s;
        enum err e = group_log_stored_get(reader, log->copy, index, &s);
        if (e != OK || !entry_is_valid(s.kind, s.data) || s.term < group_log_term(log, index - 1))
            return e == ERR_CORRUPT ? OK : e;
        struct log_entry *entry = push(log, s.term, s.kind, s.data.n);
        if (s.data.n && (s.kind == ENTRY_CONFIG || index > record->applied))
            entry->data = mem_dup(s.data.p, s.data.n);
    }
    return OK;
}

enum err group_log_load(struct group_log *log, struct store_reader *reader, const struct group_record *record)
{
    group_log_init(log, record->copy, record->base, record->base_term);
    log->released = record->applied;
    enum err e = group_log_load_more(log, reader, record);
    if (e != OK || group_log_last(log) >= record->applied)
        return e;
    struct stored_entry last = {.term = group_record_term(record, record->applied)};
    e = last.term ? OK : group_log_stored_get(reader, record->copy, record->applied, &last);
    group_log_fini(log);
    group_log_init(log, record->copy, record->applied, last.term);
    return e == OK ? group_log_load_more(log, reader, record) : e;
}

void group_log_terms_note(const struct group_log *log, struct group_record *record)
{
    const uint64_t first = record->applied;
    uint64_t index = group_log_last(log);
    memset(record->terms, 0, sizeof record->terms);
    for (uint32_t i = 0; log->n && i < GROUP_TERMS_MAX && index >= first; i++, index--) {
        const uint64_t term = group_log_term(log, index);
        if (term == group_log_term(log, first))
            index = first;
        while (index > first && group_log_term(log, index - 1) == term)
            index--;
        record->terms[i] = (struct log_position){index, term};
    }
}

struct log_position group_log_end(const struct group_log *log)
{
    return (struct log_position){group_log_last(log), group_log_term(log, group_log_last(log))};
}

const struct log_entry *group_log_get(const struct group_log *log, uint64_t index)
{
    return entry_at(log, index);
}

uint64_t group_log_term(const struct group_log *log, uint64_t index)
{
    if (index < log->base || index > group_log_last(log))
        return 0;
    return index == log->base ? log->base_term : entry_at(log, index)->term;
}

uint64_t group_log_bytes(const struct group_log *log, uint64_t after)
{
    return end_at(log, group_log_last(log)) - end_at(log, after);
}

enum err group_log_read(const struct group_log *log, struct store_reader *reader, uint64_t index,
                        struct bytes *data)
{
    struct stored_entry s = {0};
    enum err e = group_log_stored_get(reader, log->copy, index, &s);
    *data = s.data;
    return e == OK && s.term != group_log_term(log, index) ? ERR_CORRUPT : e;
}

void group_log_store(const struct group_log *log, struct store_batch *b, uint64_t index)
{
    uint8_t key[LOG_KEY_BYTES];
    const struct log_entry *e = entry_at(log, index);
    uint8_t *p =
        store_batch_reserve(b, LOG_TABLE, group_log_key(key, log->copy, index), HEAD_BYTES + e->size);
    *be64_put(p, e->term) = (uint8_t)e->kind;
    bytes_put(p + HEAD_BYTES, bytes_of(e->data, e->size));
}

void group_log_append(struct group_log *log, struct store_batch *b, uint64_t term, enum entry_kind kind,
                      struct bytes data)
{
    struct log_entry *entry = push(log, term, kind, data.n);
    if (data.n)
        entry->data = mem_dup(data.p, data.n);
    group_log_store(log, b, group_log_last(log));
}

void group_log_stored_delete(const struct group_log *log, struct store_batch *b, uint64_t after,
                             uint64_t last)
{
    uint8_t key[LOG_KEY_BYTES];
    while (after < last)
        store_batch_del(b, LOG_TABLE, group_log_key(key, log->copy, ++after));
}

static void entry_delete(struct group_log *log, struct store_batch *b, uint64_t index)
{
    free(entry_at(log, index)->data);
    group_log_stored_delete(log, b, index - 1, index);
}

void group_log_truncate(struct group_log *log, struct store_batch *b, uint64_t index)
{
    for (; group_log_last(log) >= index; log->n--)
        entry_delete(log, b, group_log_last(log));
}

void group_log_cut(struct group_log *log, struct store_batch *b, uint64_t index)
{
    for (; log->base < index; log->base++, log->first++, log->n--) {
        log->base_term = entry_at(log, log->base + 1)->term;
        log->base_end = entry_at(log, log->base + 1)->end;
        entry_delete(log, b, log->base + 1);
    }
    if (log->released < log->base)
        log->released = log->base;
    if (log->cap >= SHRINK_ENTRIES_MIN && log->n < log->cap / 8) {
        compact(log);
        log->cap /= 2;
        log->entries = mem_realloc(log->entries, log->cap * sizeof *log->entries);
    }
}

void group_log_release(struct group_log *log, uint64_t index)
{
    while (log->released < index) {
        struct log_entry *entry = entry_at(log, ++log->released);
        if (entry->kind != ENTRY_CONFIG) {
            free(entry->data);
            entry->data = NULL;
        }
    }
}
