/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/raft/sim.h"

#include "cluster/raft/rebuild.h"
#include "cluster/raft/rows.h"
#include "proto/base/check.h"
#include "storage/walk.h"

/* Damage is laid over the reads of a disk, so a checker still sees what was stored. The row with a copy's
 * last serial is never damaged: the checkers need it. */

enum { ROWS = WRITER_TABLES * WRITER_KEYS };

static bool is_page(const struct flaw *f)
{
    return f->kind == FLAW_PAGE || f->kind == FLAW_BAD_SECTOR;
}

/* The flaw that covers a key; NULL if none does. */
static const struct flaw *flaw_at(const struct disk *d, enum store_table table, struct bytes key)
{
    const struct flaw *found = NULL;
    for (const struct flaw *f = d->flaws; f < d->flaws + d->flaws_n; f++) {
        if (f->table == table && bytes_cmp(key, bytes_of(f->first, f->first_n)) >= 0 &&
            bytes_cmp(key, bytes_of(f->last, f->last_n)) <= 0 && (!found || is_page(f)))
            found = f;
    }
    return found;
}

enum err flaws_read(const struct disk *d, enum store_table table, enum err e, struct bytes from,
                    struct bytes *key)
{
    if (!d->is_damaged || d->is_inspected || table == STORE_JOURNAL)
        return e;
    const struct flaw *start = flaw_at(d, table, from), *f = e == OK ? flaw_at(d, table, *key) : NULL;
    f = start && is_page(start) ? start : f;
    const bool is_unreadable = d->unreadable_until_ms > world.now_ms;
    if (is_unreadable || (f && is_page(f)))
        *key = bytes_of(NULL, 0);
    return is_unreadable ? ERR_IO : f ? ERR_CORRUPT : e;
}

static bool is_written(const struct flaw *f, const struct store_op *op)
{
    const struct bytes first = bytes_of(f->first, f->first_n), last = bytes_of(f->last, f->last_n);
    return f->table == op->table && bytes_cmp(op->key, last) <= 0 &&
           (bytes_cmp(op->key, first) >= 0 || (op->kind == STORE_DEL_PREFIX && bytes_starts(first, op->key)));
}

bool flaws_write(struct disk *d, const struct store_batch *batch)
{
    struct store_op op;
    bool is_gone[FLAWS_MAX] = {0};
    for (size_t at = 0; d->flaws_n && store_batch_next(batch, &at, &op);) {
        for (uint32_t i = 0; i < d->flaws_n; i++) {
            is_gone[i] |= is_written(&d->flaws[i], &op);
            d->refuses_commits |= is_gone[i] && is_page(&d->flaws[i]);
        }
    }
    for (uint32_t i = d->flaws_n; !d->refuses_commits && i--;) {
        if (is_gone[i])
            d->flaws[i] = d->flaws[--d->flaws_n];
    }
    return !d->refuses_commits;
}

/* ---- making damage ---- */

/* A damaged disk has no journal, so that each record is read from its table. */
static void damage_begin(struct disk *d)
{
    while (!store_journal_is_empty(d->store))
        CHECK(store_journal_flush(d->store) == OK);
    d->is_damaged = true;
}

void disk_unreadable_set(struct disk *d, uint64_t ms)
{
    damage_begin(d);
    d->unreadable_until_ms = world.now_ms + ms;
}

bool flaw_add(struct disk *d, enum flaw_kind kind, enum store_table table, struct bytes key,
              struct bytes last)
{
    struct flaw f = {.kind = kind, .table = table, .first_n = key.n + (kind == FLAW_KEY)};
    struct store_batch batch = {0};
    struct bytes value;
    bytes_put(f.first, key);
    last = is_page(&f) ? last : bytes_of(f.first, f.first_n);
    f.last_n = last.n;
    bytes_put(f.last, last);
    struct store_reader *reader = disk_inspect(d);
    const bool is_taken = d->flaws_n < FLAWS_MAX && store_get(reader, table, key, &value) == OK &&
                          !flaw_at(d, table, key) && !flaw_at(d, table, last);
    if (is_taken && kind == FLAW_KEY) {
        store_batch_put(&batch, table, last, value);
        store_batch_del(&batch, table, key);
    }
    disk_inspect_end(d, reader);
    if (!is_taken)
        return false;
    damage_begin(d);
    if (batch.ops)
        CHECK(store_commit(d->store, &(const struct store_batch *){&batch}, 1) == OK);
    store_batch_fini(&batch);
    d->flaws[d->flaws_n++] = f;
    trace("flaw kind=%d table=%d key=%02x..%02x%02x%02x", kind, table, key.p[key.n > 3 ? 3 : 0],
          key.p[key.n > 2 ? key.n - 3 : 0], key.p[key.n > 1 ? key.n - 2 : 0], key.p[key.n - 1]);
    return true;
}

static bool has_flaw_in(const struct disk *d, enum store_table table)
{
    for (const struct flaw *f = d->flaws; f < d->flaws + d->flaws_n; f++) {
        if (f->table == table)
            return true;
    }
    return false;
}

static bool may_damage(enum store_table table, struct bytes key)
{
    if (table == ROWS_TABLE)
        return key.p[COPY_PREFIX_BYTES] != STORE_STATE;
    return !bytes_eq(key, bytes_str(STORE_FORMAT_KEY));
}

void flaw_add_any(struct disk *d, enum store_table table)
{
    uint8_t first[STORE_KEY_MAX], last[STORE_KEY_MAX];
    uint32_t first_n = 0, last_n = 0, more = random_below(5);
    enum flaw_kind kind = (enum flaw_kind)random_below(random_below(3) ? FLAW_PAGE : FLAW_KINDS);
    struct store_walk w = {.reader = disk_inspect(d), .table = table};
    for (uint32_t skip = random_below((uint32_t)store_count(d->store, table)); skip; skip--)
        store_walk_next(&w);
    for (; store_walk_next(&w) && may_damage(table, w.key); more--) {
        if (!first_n)
            bytes_put(first, bytes_of(w.key.p, first_n = w.key.n));
        bytes_put(last, bytes_of(w.key.p, last_n = w.key.n));
        if (!more)
            break;
    }
    disk_inspect_end(d, w.reader);
    /* A store without a record and its duplicate is set aside, as is one with a damaged page of records. */
    if (!first_n || (table == RECORDS_TABLE && has_flaw_in(d, table)))
        return;
    if (table == RECORDS_TABLE && (kind > FLAW_KEY || first_n > 2))
        kind = FLAW_VALUE;
    flaw_add(d, kind, table, bytes_of(first, first_n), bytes_of(last, last_n));
}

void flaws_add_same_row(uint32_t group)
{
    uint8_t room[STORE_KEY_MAX];
    const uint32_t row = random_below(ROWS);
    for (struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        const struct bytes key = writer_key(room, disk_group(n->disk, group).copy, row);
        if (n->is_member && !n->disk->is_restored && random_below(4))
            flaw_add(n->disk, (enum flaw_kind)random_below(FLAW_BAD_SECTOR), ROWS_TABLE, key, key);
    }
}

/* ---- repairs ---- */

void damage_update(struct node *n)
{
    struct disk *d = n->disk;
    if (!d->is_damaged || d->flaws_n || d->unreadable_until_ms > world.now_ms || !n->raft ||
        n->raft->phase != PHASE_RUNNING || n->raft->fault != OK || n->batch)
        return;
    for (uint32_t group = 0; group < world.conf.groups; group++) {
        struct multiraft_group_info info;
        multiraft_group_info(n->raft, group, &info);
        if (info.is_damaged)
            return;
    }
    d->is_damaged = false;
}

bool damage_rebuild(struct node *n)
{
    struct disk *old = n->disk, *d = disk_new();
    const enum err e = rebuild_store(old->store, d->store, &n->log);
    if (!old->is_damaged)
        fail("n%u rebuilds a store that is sound", n->number);
    if (e != OK) {
        EXPECT(e == ERR_IO && old->unreadable_until_ms > world.now_ms);
        disk_free(d);
        return false;
    }
    d->id = old->id;
    d->former_id = old->former_id;
    d->capacity = old->capacity;
    d->is_restored = old->is_restored;
    d->is_damaged = true;
    memcpy(d->terms, old->terms, sizeof d->terms);
    disk_free(old);
    n->disk = d;
    world.rebuilds++;
    return true;
}

/* Reads the rows of a disk's copy that have no flaw. Returns the copy's last serial. */
static uint32_t good_rows_read(struct disk *d, uint32_t group, uint64_t rows[WRITER_TABLES][WRITER_KEYS])
{
    uint8_t room[STORE_KEY_MAX];
    const uint32_t copy = disk_group(d, group).copy;
    struct store_reader *reader = disk_inspect(d);
    const uint32_t serial = writer_read(reader, copy, rows);
    disk_inspect_end(d, reader);
    for (uint32_t row = 0; row < ROWS; row++) {
        if (flaw_at(d, ROWS_TABLE, writer_key(room, copy, row)))
            rows[row / WRITER_KEYS][row % WRITER_KEYS] = 0;
    }
    return serial;
}

/* Whether the leader's log can bring a disk's copy up to date. */
static bool can_catch_up(const struct group *g, struct disk *d, const struct group_record *record)
{
    struct stored_entry entry;
    if (record->applied >= g->log.base)
        return true;
    struct store_reader *reader = disk_inspect(d);
    const bool matches = !d->is_damaged &&
                         group_log_stored_get(reader, record->copy, g->log.base, &entry) == OK &&
                         entry.term == g->log.base_term;
    disk_inspect_end(d, reader);
    return matches;
}

/* No server of the group has the row, be it down or not. A copy does not count that is older than the log. */
static void loss_check(const struct group *g, uint32_t row, uint64_t hash)
{
    uint64_t rows[WRITER_TABLES][WRITER_KEYS];
    for (const struct server *s = g->config.servers; s < g->config.servers + g->config.n; s++) {
        struct node *n = node_by_id(s->id);
        const struct group_record record = n ? disk_group(n->disk, g->number) : (struct group_record){0};
        if (!record.copy || record.identity.id != g->record.identity.id ||
            !can_catch_up(g, n->disk, &record) || n->disk->is_restored)
            continue;
        good_rows_read(n->disk, g->number, rows);
        if (rows[row / WRITER_KEYS][row % WRITER_KEYS] == hash)
            fail("row %u of group %u is given up, though n%u has a good copy", row, g->number, n->number);
    }
}

void damage_on_report(void *node, const struct multiraft_damage *damage)
{
    struct node *n = node;
    uint64_t rows[WRITER_TABLES][WRITER_KEYS];
    world.repaired += damage->what == MULTIRAFT_REPAIRED ? damage->count : 0;
    if (damage->what != MULTIRAFT_LOST)
        return;
    world.lost++;
    const uint64_t *expected = oracle_rows(good_rows_read(n->disk, damage->group, rows));
    uint8_t room[STORE_KEY_MAX];
    const struct group *g = &n->raft->groups[damage->group];
    for (uint32_t row = 0; row < ROWS; row++) {
        uint8_t moved[STORE_KEY_MAX] = {0};
        const struct bytes key = writer_key(room, g->log.copy, row);
        bytes_put(moved, key);
        const bool is_flawed =
            flaw_at(n->disk, ROWS_TABLE, key) || flaw_at(n->disk, ROWS_TABLE, bytes_of(moved, key.n + 1));
        if (damage->key.n ? row != writer_row(damage->table, damage->key) : is_flawed)
            continue;
        const bool is_missing = expected[row] && !rows[row / WRITER_KEYS][row % WRITER_KEYS];
        if (is_missing && !(world.lost_rows[g->number] >> row & 1))
            loss_check(g, row, expected[row]);
        world.lost_rows[g->number] |= (uint32_t)is_missing << row;
    }
}
