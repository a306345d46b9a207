/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/retain/retained.h"
#include "node/core/clock/own_time.h"
#include "node/core/retain/retained_defer.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"
#include "proto/topic/presence_topic.h"

#include <stdlib.h>

/* Retained messages of a cluster: changes with stamps, of this node and of others. */

static struct retained_change *change_alloc(struct bytes key, uint32_t record_n)
{
    struct retained_change *c = mem_alloc(sizeof *c + key.n + record_n);
    *c = (struct retained_change){.key_n = key.n, .record_n = record_n};
    bytes_put(c->bytes, key);
    return c;
}

struct retained_change *retained_change_new(struct shard *sh, struct bytes key, uint32_t record_n,
                                            uint64_t stamp)
{
    struct retained_change *c = change_alloc(key, record_n);
    c->stamp = stamp;
    c->node = sh->node->tag;
    return c;
}

/* record n 0: the message goes. */
static void put(struct shard *sh, const struct retained_meta *m, struct bytes record)
{
    uint8_t key[RETAINED_META_KEY_MAX], value[RETAINED_META_N];
    struct store_batch *b = &sh->persist.ops;
    retained_meta_value(value, m);
    store_batch_if_newer(b, STORE_RETAINED_META, retained_meta_key(key, m->key),
                         bytes_of(value, sizeof value));
    if (record.n)
        store_batch_put(b, STORE_RETAINED, m->key, record);
    else
        store_batch_del(b, STORE_RETAINED, m->key);
}

void retained_change_put(struct shard *sh, struct retained_change *c)
{
    struct bytes record = bytes_of(retained_change_record(c), c->record_n);
    struct retained_meta m = {.key = retained_change_key(c),
                              .stamp = c->stamp,
                              .node = c->node,
                              .fades_ms = retained_fades_ms(own_time_changed(sh->node, c->stamp), record, 0)};
    put(sh, &m, record);
}

/* ---- of other nodes ------------------------------------------------------------------------------- */

bool retained_apply(struct shard *sh, struct bytes key, uint64_t stamp, uint64_t node, struct bytes record)
{
    struct retained_meta m = {.key = key,
                              .stamp = stamp,
                              .node = node,
                              .fades_ms = retained_fades_ms(own_time_changed(sh->node, stamp), record, 0)};
    uint64_t expires_ms;
    hlc_see(&sh->node->hlc, stamp);
    if (retained_has_faded(m.fades_ms, sh->wall_ms))
        return false;
    if (record.n && msg_record_expiry(record, &expires_ms) && expires_ms <= sh->wall_ms)
        record.n = 0; /* only that there was one counts */
    const uint32_t ops_before = sh->persist.ops.ops;
    struct message_in message;
    uint64_t origin;
    put(sh, &m, record);
    if (!record.n || !msg_record_view(record, sh->wall_ms, &message, &origin) ||
        !retained_defer(sh, key, &message, ops_before))
        retained_note_change(sh, key);
    retained_given_add(sh);
    return true;
}

uint32_t retained_home(const struct node *n, struct bytes key)
{
    uint8_t room[PRESENCE_TOPIC_MAX];
    const struct bytes id = presence_topic_session_id(room, key);
    return id.n ? node_home(n, id) : retained_bucket(key) % n->conf.shards;
}

static uint64_t size_of(const struct retained_change *c)
{
    return sizeof *c + c->key_n + c->record_n;
}

struct mail retained_mail(struct node *n, struct bytes key, uint64_t stamp, uint64_t node,
                          struct bytes record)
{
    struct retained_change *c = change_alloc(key, record.n);
    bytes_put(retained_change_record(c), record);
    c->stamp = stamp;
    c->node = node;
    __atomic_add_fetch(&n->retained_arriving, size_of(c), __ATOMIC_RELAXED);
    __atomic_add_fetch(&n->retained_mailed[retained_home(n, key)], 1, __ATOMIC_RELEASE);
    return (struct mail){.kind = MAIL_RETAINED, .arg = c};
}

void retained_arrive(struct shard *sh, struct retained_change *c)
{
    struct bytes record = bytes_of(retained_change_record(c), c->record_n);
    if (!retained_apply(sh, retained_change_key(c), c->stamp, c->node, record))
        persist_hurry(sh); /* there may be no other reason for a batch, and with it this is done */
    else if (unlikely(topic_is_presence(retained_change_key(c))))
        TELL(sh, presence_arrived, .change = c);
    sh->persist.retained_bytes += size_of(c);
    sh->persist.retained_arrived++;
    free(c);
}

uint64_t retained_arriving(const struct node *n)
{
    return __atomic_load_n(&n->retained_arriving, __ATOMIC_RELAXED);
}

static void raise_to(uint64_t *v, uint64_t to)
{
    uint64_t was = __atomic_load_n(v, __ATOMIC_RELAXED);
    while (was < to && !__atomic_compare_exchange_n(v, &was, to, true, __ATOMIC_RELAXED, __ATOMIC_RELAXED))
        continue;
}

bool retained_is_awaited(const struct shard *sh)
{
    const struct node *n = sh->node;
    const uint32_t i = sh->number;
    return n->retained_done[i] < __atomic_load_n(&n->retained_given_awaited[i], __ATOMIC_RELAXED) ||
           n->retained_arrived[i] < __atomic_load_n(&n->retained_mailed_awaited[i], __ATOMIC_RELAXED);
}

void retained_fence_set(struct node *n, struct retained_fence *f)
{
    for (uint32_t i = 0; i < n->conf.shards; i++) {
        f->given[i] = __atomic_load_n(&n->retained_given[i], __ATOMIC_ACQUIRE);
        f->mailed[i] = __atomic_load_n(&n->retained_mailed[i], __ATOMIC_ACQUIRE);
        raise_to(&n->retained_given_awaited[i], f->given[i]);
        raise_to(&n->retained_mailed_awaited[i], f->mailed[i]);
    }
}

bool retained_fence_is_passed_by(const struct node *n, const struct retained_fence *f, uint32_t shard)
{
    return __atomic_load_n(&n->retained_arrived[shard], __ATOMIC_ACQUIRE) >= f->mailed[shard] &&
           __atomic_load_n(&n->retained_done[shard], __ATOMIC_ACQUIRE) >= f->given[shard];
}

bool retained_fence_is_passed(const struct node *n, const struct retained_fence *f)
{
    for (uint32_t i = 0; i < n->conf.shards; i++) {
        if (!retained_fence_is_passed_by(n, f, i))
            return false;
    }
    return true;
}

void retained_given_add(struct shard *sh)
{
    __atomic_add_fetch(&sh->node->retained_given[sh->number], 1, __ATOMIC_SEQ_CST);
    __atomic_thread_fence(__ATOMIC_SEQ_CST); /* the count is raised before the routes are read */
}
