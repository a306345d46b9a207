/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/retain/retained.h"
#include "node/core/clock/own_time.h"
#include "node/core/shard_i.h"
#include "storage/walk.h"

/* What has to be done about retained messages that nobody asks for: expired ones and old stamps go, and at
 * the start stamps are put in order. */

enum { SWEEP_STEP = 1000, ADOPT_STEP = 4096 };
enum {
    SWEEP_ROW_BYTES = 8192
}; /* a larger row counts as several, because the store verifies all its bytes */
/* Between two looks: when there was nothing, when there was something. Where there is much, which is this
 * part of what was looked at, the next look follows in the next turn. */
enum { SWEEP_REST_MS = 1000, SWEEP_MS = 100, SWEEP_MUCH = 8 };
/* Faded stamps are kept so much longer than they count, since the clocks of nodes are not quite the same. */
enum { FADED_KEEP_MS = 3600 * 1000 };

/* ---- sweeping ------------------------------------------------------------------------------------- */

/* Steps through a table; the place is kept in *n and key. Answers how many were removed. */
static unsigned sweep(struct shard *sh, enum store_table t, uint8_t *at, uint32_t *at_n,
                      bool (*fn)(struct shard *sh, struct bytes key, struct bytes value))
{
    struct store_walk w = {.reader = sh->reader, .table = t, .behind = bytes_of(at, *at_n)};
    unsigned n = 0, removed = 0;
    while (n < SWEEP_STEP && store_walk_next(&w)) {
        const unsigned rows = 1 + (w.result == OK ? w.value.n / SWEEP_ROW_BYTES : 0);
        n += rows;
        if (w.result == OK && fn(sh, w.key, w.value))
            removed += rows;
        *at_n = w.key.n;
        memcpy(at, w.key.p, w.key.n);
    }
    if (n < SWEEP_STEP)
        *at_n = 0;
    return removed;
}

/* A newer message may have come since; it is not touched. */
static bool message_sweep(struct shard *sh, struct bytes key, struct bytes record)
{
    uint64_t expires_ms;
    if (!msg_record_expiry(record, &expires_ms) || expires_ms > sh->wall_ms)
        return false;
    struct store_batch *b = &sh->persist.ops;
    store_batch_if_starts(b, STORE_RETAINED, key, bytes_of(record.p, MSG_RECORD_TIMES_N));
    store_batch_del(b, STORE_RETAINED, key);
    return true;
}

static bool meta_sweep(struct shard *sh, struct bytes key, struct bytes value)
{
    struct retained_meta m;
    if (!retained_meta_read(&m, key, value) || m.fades_ms == RETAINED_FADES_NEVER ||
        !retained_has_faded(m.fades_ms + FADED_KEEP_MS, sh->wall_ms))
        return false;
    store_batch_if_starts(&sh->persist.ops, STORE_RETAINED_META, key, value);
    store_batch_del(&sh->persist.ops, STORE_RETAINED_META, key);
    return true;
}

static void sweep_on(struct shard *sh, void *arg)
{
    (void)arg;
    retained_sweep(sh);
}

void retained_sweep(struct shard *sh)
{
    sh->sweep_ms = sh->now_ms + SWEEP_REST_MS;
    if (!sh->reader || store_read_begin(sh->reader) != OK)
        return;
    unsigned removed = sweep(sh, STORE_RETAINED, sh->sweep_key, &sh->sweep_n, message_sweep);
    bool has_more = sh->sweep_n != 0; /* a new round waits for what this one has removed to be stored */
    if (sh->node->conf.is_clustered) {
        removed += sweep(sh, STORE_RETAINED_META, sh->meta_sweep_key, &sh->meta_sweep_n, meta_sweep);
        has_more |= sh->meta_sweep_n != 0;
    }
    store_read_end(sh->reader);
    if (removed)
        sh->sweep_ms = sh->now_ms + SWEEP_MS;
    if (has_more && removed * SWEEP_MUCH >= SWEEP_STEP)
        shard_call(sh, sh->number, sweep_on, NULL);
}

/* ---- at the start --------------------------------------------------------------------------------- */

/* In STORE_META: every message has its stamp. */
static struct bytes marker(void)
{
    return bytes_str("retained_stamped");
}

static enum err commit(struct node *n, struct store_batch *b)
{
    const struct store_batch *list = b;
    enum err e = store_batch_is_empty(b) ? OK : store_commit(n->conf.store, &list, 1);
    store_batch_reset(b);
    return e;
}

/* Changes of a single node have no stamps, so the ones there are would soon be wrong. */
static enum err stamps_drop(struct node *n)
{
    struct store_batch b;
    if (store_count(n->conf.store, STORE_RETAINED_META) == 0)
        return OK;
    store_batch_init(&b);
    store_batch_del_prefix(&b, STORE_RETAINED_META, bytes_of(NULL, 0));
    store_batch_del(&b, STORE_META, marker());
    enum err e = commit(n, &b);
    store_batch_fini(&b);
    return e;
}

static void adopt_one(struct node *n, struct store_reader *r, struct store_batch *b, struct bytes key,
                      struct bytes record)
{
    uint8_t meta_key[RETAINED_META_KEY_MAX], value[RETAINED_META_N];
    struct bytes old;
    uint64_t created_ms, wall_ms = n->conf.boot_wall_ms;
    if (key.n > RETAINED_KEY_MAX || !msg_record_created(record, &created_ms))
        return;
    struct bytes k = retained_meta_key(meta_key, key);
    if (store_get(r, STORE_RETAINED_META, k, &old) != ERR_NOTFOUND)
        return;
    struct retained_meta m = {.key = key, .node = n->tag};
    created_ms = created_ms < wall_ms ? created_ms : wall_ms;
    m.stamp = own_time_stamp(n, created_ms);
    m.fades_ms = retained_fades_ms(created_ms, record, 0);
    if (retained_has_faded(m.fades_ms, wall_ms))
        return;
    retained_meta_value(value, &m);
    store_batch_put(b, STORE_RETAINED_META, k, bytes_of(value, sizeof value));
}

static enum err adopt_all(struct node *n, struct store_reader *r)
{
    struct store_walk w = {.reader = r, .table = STORE_RETAINED};
    struct store_batch b;
    enum err e = OK;
    store_batch_init(&b);
    while (e == OK && store_walk_next(&w)) {
        if (w.result == OK)
            adopt_one(n, r, &b, w.key, w.value);
        if (b.ops >= ADOPT_STEP)
            e = commit(n, &b);
    }
    store_batch_put(&b, STORE_META, marker(), bytes_of(NULL, 0));
    if (e == OK)
        e = commit(n, &b);
    store_batch_fini(&b);
    return e;
}

static void clock_set(struct node *n, struct store_reader *r)
{
    struct store_walk w = {.reader = r, .table = STORE_RETAINED_META};
    struct retained_meta m;
    while (store_walk_next(&w))
        if (w.result == OK && retained_meta_read(&m, w.key, w.value))
            hlc_see(&n->hlc, m.stamp);
}

enum err retained_load(struct node *n)
{
    struct store_reader *r = n->shards[0]->reader;
    struct bytes value;
    if (!n->conf.is_clustered)
        return stamps_drop(n);
    enum err e = store_read_begin(r);
    if (e != OK)
        return e;
    if (store_get(r, STORE_META, own_time_stamps_key(), &value) == OK)
        own_time_stamps_begin(n, value);
    if (store_get(r, STORE_META, marker(), &value) == ERR_NOTFOUND)
        e = adopt_all(n, r);
    clock_set(n, r);
    hlc_see(&n->hlc, own_time_stamp(n, n->conf.boot_wall_ms)); /* none of those just adopted is newer */
    store_read_end(r);
    return e;
}
