/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/retain/retained_defer.h"

#include "node/core/retain/retained.h"
#include "node/core/session/persist_defer.h"
#include "node/core/shard_i.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/mqtt/msg.h"

enum stored { STORED_NOTHING, STORED_OTHER, STORED_SAME };

static enum stored stored_compare(struct shard *sh, struct bytes key, const struct message_in *m)
{
    struct bytes record;
    struct message_in old;
    uint64_t origin;
    enum stored found = STORED_NOTHING;
    if (!sh->reader || store_read_begin(sh->reader) != OK)
        return found;
    if (store_peek(sh->reader, STORE_RETAINED, key, &record) == OK &&
        msg_record_view(record, sh->wall_ms, &old, &origin)) {
        const bool is_same = !old.has_expiry && !m->has_expiry && old.qos == m->qos &&
                             bytes_eq(old.payload, m->payload) && bytes_eq(old.props, m->props) &&
                             bytes_eq(old.topic, m->topic);
        found = is_same ? STORED_SAME : STORED_OTHER;
    }
    store_read_end(sh->reader);
    return found;
}

/* May some shard have a change of a topic in this slot on its way to the store? */
static bool is_changing(const struct node *n, uint32_t slot)
{
    for (uint32_t i = 0; i < n->conf.shards; i++) {
        if (__atomic_load_n(&n->shards[i]->retained_changed[slot], __ATOMIC_ACQUIRE) >
            __atomic_load_n(&n->retained_done[i], __ATOMIC_ACQUIRE))
            return true;
    }
    return false;
}

static uint32_t slot_of(const struct node *n, struct bytes key)
{
    return (uint32_t)(hash_bytes(key.p, key.n, n->conf.seed) % RETAINED_CHANGED_SLOTS);
}

void retained_note_change(struct shard *sh, struct bytes key)
{
    const struct node *n = sh->node;
    __atomic_store_n(&sh->retained_changed[slot_of(n, key)], n->retained_given[sh->number] + 1,
                     __ATOMIC_RELEASE);
}

uint64_t retained_shards_changing(const struct shard *sh, struct bytes topic,
                                  const struct retained_fence *since)
{
    const struct node *n = sh->node;
    uint8_t buf[RETAINED_KEY_MAX];
    const uint32_t slot = slot_of(n, retained_key(buf, topic));
    uint64_t shards = 0;
    for (uint32_t i = 0; i < n->conf.shards; i++)
        if (__atomic_load_n(&n->shards[i]->retained_changed[slot], __ATOMIC_ACQUIRE) > since->given[i])
            shards |= 1ull << i;
    return shards & ~(1ull << sh->number);
}

uint64_t retained_shards_storing(const struct shard *sh)
{
    const struct node *n = sh->node;
    uint64_t shards = 0;
    __atomic_thread_fence(__ATOMIC_SEQ_CST); /* the routes are there before the counts are read */
    for (uint32_t i = 0; i < n->conf.shards; i++) {
        const uint64_t given = __atomic_load_n(&n->retained_given[i], __ATOMIC_ACQUIRE);
        if (__atomic_load_n(&n->retained_done[i], __ATOMIC_ACQUIRE) < given)
            shards |= 1ull << i;
    }
    return shards & ~(1ull << sh->number);
}

enum { DIGEST_PAIRS = 16384, DIGEST_PAYLOAD_MAX = 1024 };

/* Hashes of the last message that this shard has had for a topic. */
struct retained_digest {
    uint16_t topic, payload;
};

/* Returns true if the topic's last payload was another one, which saves the lookup in the store. A wrong
 * answer costs only a commit or a lookup. */
static bool digest_update(struct shard *sh, struct bytes key, struct bytes payload)
{
    const uint64_t hash = hash_bytes(key.p, key.n, sh->node->conf.seed);
    const uint32_t n = payload.n < DIGEST_PAYLOAD_MAX ? payload.n : DIGEST_PAYLOAD_MAX;
    const struct retained_digest now = {(uint16_t)(hash >> 48 | 1), (uint16_t)hash_bytes(payload.p, n, hash)};
    if (!sh->retained_digests)
        sh->retained_digests = mem_zalloc(sizeof now * 2 * DIGEST_PAIRS);
    struct retained_digest *pair = &sh->retained_digests[hash % DIGEST_PAIRS * 2];
    const struct retained_digest last = pair[pair[0].topic != now.topic];
    if (pair[0].topic != now.topic)
        pair[1] = pair[0];
    pair[0] = now;
    return last.topic == now.topic && last.payload != now.payload;
}

/* In a cluster an unchanged message still has a new stamp, which must not get lost. */
static bool is_unchanged(struct shard *sh, struct bytes key, const struct message_in *m)
{
    const struct node *n = sh->node;
    return !n->conf.is_clustered && !digest_update(sh, key, m->payload) && !is_changing(n, slot_of(n, key)) &&
           stored_compare(sh, key, m) == STORED_SAME;
}

bool retained_defer(struct shard *sh, struct bytes key, const struct message_in *m, uint32_t ops_before)
{
    if (!persist_may_defer(sh) || (m->qos && !is_unchanged(sh, key, m)))
        return false;
    if (m->qos) {
        persist_defer_ops(sh, ops_before, DEFER_LONG);
        return true;
    }
    /* Messages are counted in the store, for the metrics and for the limit. */
    const bool is_new = stored_compare(sh, key, m) == STORED_NOTHING;
    if (is_new && sh->settings->retained_count_max)
        return false;
    retained_note_change(sh, key);
    persist_defer_ops(sh, ops_before, is_new ? DEFER_SHORT : DEFER_LONG);
    return true;
}
