/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/raft/sim.h"

#include "proto/base/check.h"
#include "tests/store/mem.h"

static struct disk *disk_of(const struct store_reader *r)
{
    return container_of((struct store_ops *)(uintptr_t)r->store->ops, struct disk, ops);
}

static enum err get(struct store_reader *r, enum store_table t, struct bytes key, struct bytes *value)
{
    return flaws_read(disk_of(r), t, disk_of(r)->sound_ops->get(r, t, key, value), key, &key);
}

static enum err seek(struct store_reader *r, enum store_table t, struct bytes from, struct bytes *key,
                     struct bytes *value)
{
    return flaws_read(disk_of(r), t, disk_of(r)->sound_ops->seek(r, t, from, key, value), from, key);
}

static enum err next(struct store_reader *r, struct bytes *key, struct bytes *value)
{
    enum err e = disk_of(r)->sound_ops->next(r, key, value);
    return flaws_read(disk_of(r), r->table, e, *key, key);
}

static struct disk *disk_wrap(struct store *store)
{
    struct disk *d = mem_alloc(sizeof *d);
    *d = (struct disk){.store = store, .ops = *store->ops, .sound_ops = store->ops};
    d->ops.get = get;
    d->ops.seek = seek;
    d->ops.next = next;
    store->ops = &d->ops;
    return d;
}

struct disk *disk_new(void)
{
    return disk_wrap(store_new_mem());
}

struct disk *disk_clone(struct disk *d)
{
    d->store->ops = d->sound_ops;
    struct disk *clone = disk_wrap(store_mem_clone(d->store));
    d->store->ops = &d->ops;
    return clone;
}

void disk_free(struct disk *d)
{
    if (d)
        store_close(d->store);
    free(d);
}

uint64_t disk_used(const struct disk *d)
{
    uint64_t used, max;
    store_usage(d->store, &used, &max);
    return used;
}

struct store_reader *disk_inspect(struct disk *d)
{
    struct store_reader *reader;
    CHECK(store_reader_new(&reader, d->store) == OK && store_read_begin(reader) == OK);
    d->is_inspected = true;
    return reader;
}

void disk_inspect_end(struct disk *d, struct store_reader *reader)
{
    d->is_inspected = false;
    store_reader_free(reader);
}

struct group_record disk_group(struct disk *d, uint32_t group)
{
    struct group_record record;
    struct store_reader *reader = disk_inspect(d);
    EXPECT(group_record_get(reader, group, &record) == OK);
    disk_inspect_end(d, reader);
    return record;
}

/* ---- commits: begun, on the disk, reported ---- */

static uint64_t half_commit_ms(const struct node *n)
{
    uint64_t from = n->hung_until_ms > world.now_ms ? n->hung_until_ms : world.now_ms;
    return from + random_below((n->slow_until_ms > world.now_ms ? n->slow_ms : world.disk_ms) / 2 + 1);
}

void disk_commit_begin(void *node, struct store_batch *batch, bool is_lazy)
{
    struct node *n = node;
    EXPECT(!n->batch);
    n->batch = batch;
    n->way = is_lazy ? STORE_LAZILY : STORE_UNDER_LOAD;
    n->is_written = false;
    n->commit_ms = half_commit_ms(n) + 1 + (is_lazy && world.journal_cost ? 0 : n->sync_ms);
}

static enum err write_now(struct node *n)
{
    const struct store_batch *batch = n->batch;
    struct disk *d = n->disk;
    if (n->failing_until_ms > world.now_ms)
        return random_below(2) ? ERR_NOSPC : ERR_IO;
    if (d->capacity && disk_used(d) + batch->n > d->capacity)
        return ERR_NOSPC;
    if (!flaws_write(d, batch))
        return ERR_CORRUPT;
    store_journal_set(d->store, d->capacity || d->is_damaged ? 0 : world.journal_cost, 0);
    CHECK(store_commit_by(d->store, &batch, 1, n->way) == OK);
    d->id = multiraft_id(n->raft);
    n->commits++;
    oracle_on_commit(n);
    return OK;
}

void disk_commit_step(struct node *n)
{
    if (n->batch && !n->is_written && n->commit_ms <= world.now_ms) {
        n->result = write_now(n);
        n->is_written = true;
        n->commit_ms = half_commit_ms(n);
        world.commits_failed += n->result != OK;
    }
    if (n->batch && n->commit_ms <= world.now_ms) {
        n->batch = NULL;
        multiraft_on_commit(n->raft, n->result, world.now_ms);
    }
}

void disk_commit_cut(struct node *n)
{
    if (n->batch && !n->is_written && n->hung_until_ms <= world.now_ms && random_below(3) == 0)
        write_now(n);
    else if (n->batch && !n->is_written && !n->disk->is_damaged)
        store_mem_tear(n->disk->store, n->batch, world.now_ms * 0x9e3779b97f4a7c15u);
    n->batch = NULL;
}
