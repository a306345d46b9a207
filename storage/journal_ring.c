/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/journal_ring.h"

#include "proto/base/check.h"
#include "storage/journal_block.h"

enum { RING_GROWTH_STEPS = 128, RING_SALT_SHIFT = 30 };

/* ---- writing ---- */

/* A whole turn of numbers is left out, so that no older block seems to precede the new ones. */
uint64_t journal_ring_restart(struct journal_ring *r)
{
    const uint64_t size = r->file->blocks_max;
    if (!r->blocks)
        r->file->remove(r->file);
    const uint64_t used = r->next ? r->next : (uint64_t)r->file->salt << RING_SALT_SHIFT;
    return r->last = r->next = (used / size + 2) * size;
}

/* Writes and syncs n blocks from that number on: those of the record, or empty ones if it is empty. */
static bool ring_write(struct journal_file *f, uint64_t number, uint32_t n, struct bytes record)
{
    uint8_t *memory = mem_alloc(((size_t)n + 1) * JOURNAL_BLOCK_BYTES);
    uint8_t *blocks = memory + (0 - (uintptr_t)memory) % JOURNAL_BLOCK_BYTES;
    for (uint32_t i = 0; i < n; i++) {
        uint8_t *block = blocks + (size_t)i * JOURNAL_BLOCK_BYTES;
        if (record.n)
            journal_block_encode(block, (struct journal_block_head){number + i, i, record.n}, record.p);
        else if (i == 0)
            journal_block_encode(block, (struct journal_block_head){0}, NULL);
        else
            memcpy(block, blocks, JOURNAL_BLOCK_BYTES);
    }
    const uint32_t at = (uint32_t)(number % f->blocks_max);
    const uint32_t part = n < f->blocks_max - at ? n : f->blocks_max - at;
    const bool is_written =
        f->write(f, at, blocks, part) &&
        (part == n || f->write(f, 0, blocks + (size_t)part * JOURNAL_BLOCK_BYTES, n - part));
    free(memory);
    return is_written && f->sync(f);
}

/* The block behind the last record has to exist, since it shows that nothing is cut off. */
static bool ring_grow(struct journal_ring *r, uint32_t n)
{
    const uint32_t size = r->file->blocks_max, before = r->blocks;
    const uint32_t needed = (uint32_t)(r->next % size) + n + 1, wanted = needed + size / RING_GROWTH_STEPS;
    if (before == size || before >= needed)
        return true;
    r->blocks = wanted < size ? wanted : size;
    return ring_write(r->file, before, r->blocks - before, bytes_of(NULL, 0));
}

bool journal_ring_append(struct journal_ring *r, uint64_t first, struct bytes record)
{
    const uint32_t n = journal_blocks_for(record.n);
    CHECK(n && first <= r->last);
    if (r->next + n - first > r->file->blocks_max)
        return false;
    const bool has_room = ring_grow(r, n);
    if (has_room && ring_write(r->file, r->next, n, record)) {
        r->last = r->next;
        r->next += n;
        return true;
    }
    if (has_room) /* the record may have reached the disk, and a start must not find a commit that has failed
                   */
        ring_write(r->file, r->next, n, bytes_of(NULL, 0));
    r->blocks = 0;
    return false;
}

/* ---- reading ---- */

/* A block that cannot be read has no readable sector. */
static enum err ring_read(struct journal_file *f, uint64_t number, struct journal_block *out)
{
    alignas(JOURNAL_BLOCK_BYTES) uint8_t block[JOURNAL_BLOCK_BYTES];
    const enum err e = f->read(f, (uint32_t)(number % f->blocks_max), block);
    if (e != OK)
        memset(block, 0, sizeof block);
    journal_block_decode(out, block);
    return e;
}

bool journal_ring_verify(struct journal_ring *r, uint64_t number)
{
    struct journal_block b;
    return ring_read(r->file, number, &b) == OK && !b.has_damage && b.head.number == number &&
           b.lowest_number == number;
}

/* Of the blocks with numbers in [from, to): the lowest that begins a record, and the head of the highest. */
static uint64_t ring_scan(struct journal_file *f, uint64_t from, uint64_t to,
                          struct journal_block_head *highest)
{
    struct journal_block b;
    uint64_t lowest = to;
    *highest = (struct journal_block_head){.number = from};
    for (uint32_t at = 0; at < f->blocks_max && ring_read(f, at, &b) != ERR_NOTFOUND; at++) {
        if (b.head.number < from || b.head.number >= to || b.head.index > b.head.number - from)
            continue;
        lowest = !b.head.index && b.head.number < lowest ? b.head.number : lowest;
        *highest = b.head.number > highest->number ? b.head : *highest;
    }
    return lowest;
}

static void ring_walk_begin(struct journal_walk *w)
{
    const uint64_t size = w->file->blocks_max;
    struct journal_block_head highest;
    if (!w->range.first) {
        ring_scan(w->file, size, INT64_MAX, &highest);
        w->range.first = ring_scan(w->file, highest.number + 1 - size, highest.number + 1, &highest);
    }
    ring_scan(w->file, w->range.first, w->range.first + size, &highest);
    w->last = highest.number - highest.index;
    w->at = w->range.first;
}

/* Reads the blocks of one record. Returns true if one of them shows that it was never written completely. */
static bool ring_record_read(struct journal_walk *w, uint64_t limit)
{
    const uint64_t start = w->at;
    bool is_torn = false;
    w->record.n = 0;
    w->result = OK;
    w->is_partial = false;
    for (uint64_t end = start + 1; w->at < end; w->at++) {
        struct journal_block b;
        const enum err e = ring_read(w->file, w->at, &b);
        const uint64_t record_end = w->at + journal_blocks_for(b.head.record_bytes) - b.head.index;
        const bool is_there = b.head.number == w->at && record_end <= limit;
        if (is_there && w->at == start)
            end = record_end;
        const bool is_in_place = is_there && b.head.index == w->at - start;
        if (is_in_place)
            buffer_put(&w->record, bytes_of(b.data, b.data_n));
        w->has_damage |= is_there && b.has_damage;
        if (is_in_place && b.is_whole)
            continue;
        is_torn |= b.lowest_number < w->at;
        w->result = e == ERR_IO || w->result == ERR_IO ? ERR_IO : ERR_CORRUPT;
        w->is_partial |= !is_in_place;
    }
    return is_torn;
}

/* Only the last write can be torn. A record that is damaged there may have been acknowledged, so it counts.
 */
bool journal_walk_next(struct journal_walk *w)
{
    if (!w->at)
        ring_walk_begin(w);
    const uint64_t start = w->at, turn_end = w->range.first + w->file->blocks_max;
    const uint64_t limit = w->range.end && w->range.end < turn_end ? w->range.end : turn_end;
    const bool may_be_torn = !w->range.end && start > w->range.first && start >= w->last;
    if (start >= limit || (ring_record_read(w, limit) && may_be_torn)) {
        w->range.end = w->at = start;
        return false;
    }
    if (w->is_partial && start >= w->last)
        w->range.end = w->at;
    return true;
}
