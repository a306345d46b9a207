/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/retain/replay_item.h"

#include "proto/base/hash.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* A topic that the record has no room for comes again after a restart or a failover, with its value then. */
enum { EARLY_STORED_MAX = 1024, EARLY_HASH_BYTES = 8 };

struct replay_item *replay_item_new(struct subscription *sub, uint64_t seed)
{
    struct replay_item *it = mem_alloc(sizeof *it);
    *it = (struct replay_item){.sub = sub, .seed = seed};
    list_init(&it->fresh_link);
    list_init(&it->dirty_link);
    sub->is_replayed = 1;
    sub_pass_reset(sub);
    return it;
}

void replay_item_free(struct replay_item *it)
{
    it->sub->is_replayed = 0;
    sub_pass_reset(it->sub);
    list_del(&it->fresh_link);
    list_del(&it->dirty_link);
    buffer_fini(&it->place);
    buffer_fini(&it->stop);
    buffer_fini(&it->early_first);
    uidset_fini(&it->early);
    free(it);
}

static void key_assign(struct buffer *to, struct bytes key)
{
    to->n = 0;
    if (key.n)
        bytes_put(buffer_add(to, key.n), key);
}

void replay_item_restart(struct replay_item *it)
{
    key_assign(&it->stop, buffer_bytes(&it->place));
    it->will_wrap = it->stop.n > 0;
    it->early_first.n = 0;
    uidset_fini(&it->early);
}

static uint64_t early_hash(const struct replay_item *it, struct bytes topic)
{
    return hash_bytes(topic.p, topic.n, it->seed) | 1; /* a uidset cannot hold 0 */
}

static bool is_past_stop(const struct replay_item *it, struct bytes key)
{
    return it->stop.n && bytes_cmp(key, buffer_bytes(&it->stop)) > 0;
}

bool replay_item_awaits(const struct replay_item *it, struct bytes topic)
{
    uint8_t buf[RETAINED_KEY_MAX];
    const struct bytes key = retained_key(buf, topic);
    const bool is_ahead = !it->place.n || bytes_cmp(key, buffer_bytes(&it->place)) > 0;
    const bool is_due =
        it->will_wrap ? is_ahead || !is_past_stop(it, key) : is_ahead && !is_past_stop(it, key);
    return is_due && !uidset_has(&it->early, early_hash(it, topic));
}

static void early_add(struct replay_item *it, uint64_t hash)
{
    uidset_add(&it->early, hash);
    if (it->early_first.n / EARLY_HASH_BYTES < EARLY_STORED_MAX)
        be64_put(buffer_add(&it->early_first, EARLY_HASH_BYTES), hash);
}

void replay_item_skip(struct replay_item *it, struct bytes topic)
{
    early_add(it, early_hash(it, topic));
}

struct item_walk {
    const struct replay_item *item;
    const struct replay_scan *scan;
    bool will_wrap, is_over;
};

static bool item_visit(void *ctx, struct bytes key, struct bytes record)
{
    struct item_walk *w = ctx;
    const struct replay_item *it = w->item;
    struct bytes topic = key;
    w->is_over = !w->will_wrap && is_past_stop(it, key);
    if (w->is_over)
        return false;
    const bool is_early = it->early.now &&
                          (key.n <= RETAINED_PREFIX_MAX || msg_record_topic(record, &topic)) &&
                          uidset_has(&it->early, early_hash(it, topic));
    return is_early || w->scan->fn(w->scan->ctx, it->sub, record);
}

enum retained_scan_end replay_item_scan(struct replay_item *it, struct replay_scan *scan)
{
    const struct bytes filter = route_filter(it->sub->route);
    struct item_walk w = {.item = it, .scan = scan, .will_wrap = it->will_wrap};
    struct retained_place at = {.n = (uint32_t)it->place.n};
    bytes_put(at.key, buffer_bytes(&it->place));
    enum retained_scan_end end = retained_scan(scan->shard, filter, &at, &scan->steps, item_visit, &w);
    if (end == RETAINED_SCAN_DONE && w.will_wrap) {
        w.will_wrap = false;
        at.n = 0;
        end = retained_scan(scan->shard, filter, &at, &scan->steps, item_visit, &w);
    }
    if (end == RETAINED_SCAN_DONE || w.is_over)
        return RETAINED_SCAN_DONE;
    if (!scan->is_preview) {
        key_assign(&it->place, bytes_of(at.key, at.n));
        it->will_wrap = w.will_wrap;
    }
    return end;
}

struct record_replay replay_item_record(const struct replay_item *it)
{
    return (struct record_replay){.is_due = true,
                                  .place = buffer_bytes(&it->place),
                                  .stop = buffer_bytes(&it->stop),
                                  .will_wrap = it->will_wrap,
                                  .seed = it->seed,
                                  .early = buffer_bytes(&it->early_first)};
}

void replay_item_restore(struct replay_item *it, const struct record_replay *r)
{
    struct cursor early = cursor_of(r->early);
    it->is_durable = it->is_stored = true;
    if (r->place.n > STORE_KEY_MAX || r->stop.n > STORE_KEY_MAX)
        return;
    key_assign(&it->place, r->place);
    key_assign(&it->stop, r->stop);
    it->will_wrap = r->will_wrap;
    it->seed = r->seed;
    for (uint64_t hash; cursor_u64(&early, &hash);)
        early_add(it, hash);
}
