/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/retain/delayed_dates.h"

#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "storage/walk.h"

#include <stdlib.h>

enum {
    MOVE_ROWS = 4096,
    MOVE_BYTES = 1 << 20,
    MOVE_WATCH_MS = 30000, /* after a correction, for messages that other shards have yet to commit */
};

struct delayed_date {
    uint32_t hash;
    bool is_old;
    uint64_t id;
    uint64_t when_ms; /* without any correction */
};

struct delayed_dates {
    struct ptrtab all;
    uint64_t walk_until_ms;        /* monotonic; 0: all messages are at their keys */
    uint8_t walked[DELAYED_KEY_N]; /* the walk goes on behind this key */
    bool has_moved;                /* this walk has, so another one checks the result */
    bool is_storing;
};

static struct delayed_date *delayed_date_new(const struct shard *sh, struct bytes key, bool is_old)
{
    const uint64_t id = be64_get(key.p + 8);
    const struct delayed_date date = {(uint32_t)hash_u64(id, 0), is_old, id,
                                      be64_get(key.p) + (uint64_t)sh->correction.back_ms};
    return mem_dup(&date, sizeof date);
}

static const struct delayed_date *delayed_date_find(const struct delayed_dates *d, struct bytes key)
{
    const uint64_t id = be64_get(key.p + 8);
    const struct delayed_date *date;
    uint32_t at = 0;
    while ((date = ptrslots_probe(ptrtab_slots(&d->all), (uint32_t)hash_u64(id, 0), &at)))
        if (date->id == id)
            return date;
    return NULL;
}

static uint64_t delayed_date_ms(const struct shard *sh, const struct delayed_date *date)
{
    const int64_t ms =
        (int64_t)date->when_ms - (date->is_old ? sh->correction.aged_ms : sh->correction.back_ms);
    return ms > 0 ? (uint64_t)ms : 1;
}

void delayed_dates_load(struct shard *sh)
{
    struct store_walk w = {.reader = sh->reader, .table = STORE_DELAYED};
    if (!sh->correction.is_open || store_read_begin(sh->reader) != OK)
        return;
    struct delayed_dates *d = sh->delayed.dates = mem_zalloc(sizeof *d);
    ptrtab_init(&d->all, offsetof(struct delayed_date, hash), NULL);
    while (store_walk_next(&w))
        if (w.key.n == DELAYED_KEY_N)
            ptrtab_add(&d->all, delayed_date_new(sh, w.key, true));
    store_read_end(sh->reader);
}

void delayed_dates_fini(struct delayed *d)
{
    uint32_t at = 0;
    if (!d->dates)
        return;
    for (struct delayed_date *date; (date = ptrtab_next(&d->dates->all, &at));)
        free(date);
    ptrtab_fini(&d->dates->all);
    free(d->dates);
    d->dates = NULL;
}

static void delayed_date_add(struct shard *sh, void *date)
{
    if (sh->delayed.dates)
        ptrtab_add(&sh->delayed.dates->all, date);
    else
        free(date);
}

void delayed_dates_on_put(struct shard *sh, struct bytes key)
{
    if (!sh->correction.doubt_ms) /* the own time does not go back any more */
        return;
    struct delayed_date *date = delayed_date_new(sh, key, false);
    mail_push(sh, 0, &(struct mail){.kind = MAIL_CALL, .u.fn = delayed_date_add, .drop = free, .arg = date});
}

void delayed_dates_on_correction(struct shard *sh)
{
    struct delayed_dates *d = sh->delayed.dates;
    if (!d)
        return;
    d->walk_until_ms = sh->now_ms + MOVE_WATCH_MS;
    d->has_moved = true;
}

/* A message waits during a move, which a later correction may have made look unnecessary. */
bool delayed_dates_hold(const struct shard *sh, struct bytes key)
{
    const struct delayed_dates *d = sh->delayed.dates;
    const struct delayed_date *date = d ? delayed_date_find(d, key) : NULL;
    const uint64_t when_ms = be64_get(key.p);
    return date && (d->is_storing || when_ms != delayed_date_ms(sh, date) ||
                    (date->is_old && when_ms + (uint64_t)sh->correction.doubt_ms > sh->wall_ms));
}

static void delayed_move(struct shard *sh, struct bytes key, struct bytes record, uint64_t when_ms)
{
    uint8_t to[DELAYED_KEY_N];
    be64_put(be64_put(to, when_ms), be64_get(key.p + 8));
    uint8_t *copy = store_batch_reserve(&sh->persist.ops, STORE_DELAYED, bytes_of(to, sizeof to), record.n);
    bytes_put(copy, record);
    msg_record_shift(copy, be64_get(key.p) - when_ms);
    store_batch_del(&sh->persist.ops, STORE_DELAYED, key);
}

static void on_delayed_moved(struct shard *sh, void *unused, enum reason code)
{
    (void)unused;
    (void)code; /* the next walk finds what a failed commit has left */
    sh->delayed.dates->is_storing = false;
}

void delayed_dates_tick(struct shard *sh, bool (*is_under_way)(const struct delayed *d, struct bytes key))
{
    struct delayed_dates *d = sh->delayed.dates;
    if (d && !d->walk_until_ms && !sh->correction.is_open) {
        delayed_dates_fini(&sh->delayed);
        return;
    }
    if (!d || !d->walk_until_ms || d->is_storing || store_read_begin(sh->reader) != OK)
        return;
    struct store_walk w = {
        .reader = sh->reader, .table = STORE_DELAYED, .behind = bytes_of(d->walked, sizeof d->walked)};
    uint64_t rows = 0, bytes = 0, created_ms;
    for (; rows < MOVE_ROWS && bytes < MOVE_BYTES && store_walk_next(&w); rows++) {
        if (w.key.n != DELAYED_KEY_N)
            continue;
        memcpy(d->walked, w.key.p, sizeof d->walked);
        const struct delayed_date *date = delayed_date_find(d, w.key);
        if (!date || delayed_date_ms(sh, date) == be64_get(w.key.p) || is_under_way(&sh->delayed, w.key) ||
            !msg_record_created(w.value, &created_ms))
            continue;
        delayed_move(sh, w.key, w.value, delayed_date_ms(sh, date));
        bytes += w.value.n;
    }
    store_read_end(sh->reader);
    if (bytes) {
        d->is_storing = d->has_moved = true;
        persist_await(sh, pending_new_call(on_delayed_moved, NULL, NULL));
        persist_hurry(sh);
    } else if (rows < MOVE_ROWS) {
        memset(d->walked, 0, sizeof d->walked);
        d->walk_until_ms = d->has_moved || sh->now_ms < d->walk_until_ms ? d->walk_until_ms : 0;
        d->has_moved = false;
    }
}
