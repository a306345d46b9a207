/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/stream/receipts.h"

#include "node/core/partition/clock.h"
#include "node/core/shard_i.h"
#include "storage/walk.h"

#define PREFIX "receipt/"

enum { KEY_N = sizeof PREFIX - 1 + 8, SWEEP_ROWS = 4096 /* in one tick */ };

static struct bytes key_of(uint8_t key[KEY_N], uint64_t receipt)
{
    be64_put(bytes_put(key, bytes_str(PREFIX)), receipt);
    return bytes_of(key, KEY_N);
}

static enum err row_find(struct partition *p, struct bytes key)
{
    struct bytes value;
    enum err e = store_read_begin(p->reader);
    if (e != OK)
        return e;
    e = store_get(p->reader, STORE_META, key, &value);
    store_read_end(p->reader);
    return e;
}

static uint64_t name_hash(const struct partition *p, struct bytes name)
{
    return partition_key_hash(&p->shard->node->conf.partitions.key, name);
}

/* A message comes once for the plain subscribers of a partition, and once for each shared subscription. */
bool receipt_add(struct partition *p, uint64_t delayed_id, const struct pick *pick)
{
    struct receipts *r = &p->receipts;
    const uint64_t receipt =
        delayed_id + (pick->group.n ? name_hash(p, pick->group) + 3 * name_hash(p, pick->filter) : 0);
    uint8_t room[KEY_N];
    const struct bytes key = key_of(room, receipt);
    const enum err e = uidset_has(&r->unstored, receipt) ? OK : row_find(p, key);
    if (e != ERR_NOTFOUND) {
        p->failure = p->failure == OK ? e : p->failure;
        return false;
    }
    uidset_add(&r->unstored, receipt);
    r->batch = p->batches_sealed + 1;
    be64_put(store_batch_reserve(&p->persist.ops, STORE_META, key, 8), partition_time_ms(p));
    return true;
}

/* Deletes some old receipts. Returns true at the end of all. */
static bool sweep_step(struct partition *p)
{
    struct receipts *r = &p->receipts;
    uint8_t room[KEY_N];
    struct store_walk w = {.reader = p->reader,
                           .table = STORE_META,
                           .prefix = bytes_str(PREFIX),
                           .behind = key_of(room, r->swept)};
    uint32_t n = 0;
    for (; n < SWEEP_ROWS && store_walk_next(&w) && w.key.n == KEY_N; n++) {
        r->swept = be64_get(w.key.p + w.prefix.n);
        if (w.value.n != 8 || be64_get(w.value.p) + RECEIPT_KEEP_MS <= partition_time_ms(p))
            store_batch_del(&p->persist.ops, STORE_META, w.key);
    }
    return n < SWEEP_ROWS;
}

void receipts_tick(struct partition *p)
{
    struct receipts *r = &p->receipts;
    const struct shard *sh = p->shard;
    if (p->batches_stored >= r->batch)
        uidset_fini(&r->unstored);
    if (sh->now_ms < r->sweep_ms || sh->now_ms < sh->partitions->all_linked_ms + RECEIPT_KEEP_MS ||
        store_read_begin(p->reader) != OK)
        return;
    if (sweep_step(p)) {
        r->sweep_ms = sh->now_ms + RECEIPT_KEEP_MS;
        r->swept = 0;
    }
    store_read_end(p->reader);
}
