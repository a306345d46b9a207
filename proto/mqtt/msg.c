/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/mqtt/msg.h"

#include <stdlib.h>

#include "proto/base/check.h"
#include "proto/mqtt/props.h"
#include "proto/topic/topic.h"

enum { MS_PER_S = 1000 };

/* The free blocks that a pool keeps of each size class. AddressSanitizer has to see each free(). */
#ifdef __SANITIZE_ADDRESS__
enum { POOL_FREE_MAX = 0 };
#else
enum { POOL_FREE_MAX = 128 };
#endif

/* Blocks have 16 n + 8 bytes, to which malloc() would round them anyway. n is the size class. */
static size_t class_of(size_t bytes)
{
    return (bytes + 7) / 16;
}

void msg_pool_init(struct msg_pool *pool)
{
    *pool = (struct msg_pool){.free_max = POOL_FREE_MAX};
}

static void *block_get(struct msg_pool *pool, size_t k)
{
    void *block = pool && k < MSG_POOL_CLASSES ? pool->free[k] : NULL;

    if (!block)
        return malloc(16 * k + 8);
    memcpy(&pool->free[k], block, sizeof block);
    pool->free_n[k]--;
    return block;
}

static void block_put(struct msg_pool *pool, void *block, size_t k)
{
    if (!pool || k >= MSG_POOL_CLASSES || pool->free_n[k] == pool->free_max) {
        free(block);
        return;
    }
    memcpy(block, &pool->free[k], sizeof block);
    pool->free[k] = block;
    pool->free_n[k]++;
}

void msg_pool_fini(struct msg_pool *pool)
{
    for (size_t k = 0; k < MSG_POOL_CLASSES; k++)
        while (pool->free[k])
            free(block_get(pool, k));
}

static struct msg *msg_alloc(struct msg_pool *pool, uint32_t topic_n, uint32_t props_n, uint32_t payload_n)
{
    struct msg *m = block_get(pool, class_of(sizeof *m + (size_t)topic_n + props_n + payload_n));

    CHECK(topic_n <= UINT16_MAX);
    if (m)
        *m =
            (struct msg){.refs = 1, .topic_n = (uint16_t)topic_n, .props_n = props_n, .payload_n = payload_n};
    return m;
}

static void msg_fill(struct msg *m, struct bytes topic, struct bytes props, struct bytes payload)
{
    bytes_put(bytes_put(bytes_put(m->data, topic), props), payload);
}

struct msg *msg_pool_new(struct msg_pool *pool, const struct message_in *in, uint64_t now_wall_ms,
                         uint64_t origin)
{
    struct msg *m = msg_alloc(pool, in->topic.n, in->props.n, in->payload.n);

    if (!m)
        return NULL;
    m->qos = in->qos;
    m->retain = in->retain;
    m->has_expiry = in->has_expiry;
    m->created_ms = now_wall_ms;
    m->expires_ms = in->has_expiry ? now_wall_ms + (uint64_t)in->expiry_s * MS_PER_S : 0;
    m->origin = origin;
    msg_fill(m, in->topic, in->props, in->payload);
    return m;
}

struct msg *msg_new(const struct message_in *in, uint64_t now_wall_ms, uint64_t origin)
{
    return msg_pool_new(NULL, in, now_wall_ms, origin);
}

struct msg *msg_new_sharing(const struct msg *m, struct msg *owner)
{
    const size_t own_n = (size_t)m->topic_n + m->props_n;
    struct msg *copy = malloc(sizeof *m + own_n + sizeof(struct msg *));

    if (!copy)
        return NULL;
    /* The first field, refs, is left out: other threads may change it meanwhile. */
    memcpy((char *)copy + sizeof m->refs, (const char *)m + sizeof m->refs, sizeof *m - sizeof m->refs);
    copy->refs = 1;
    copy->shares_payload = true;
    copy->payload_n = owner->payload_n;
    msg_ref(owner);
    memcpy(bytes_put(copy->data, bytes_of(m->data, own_n)), &owner, sizeof(struct msg *));
    return copy;
}

struct msg *msg_new_owner(uint32_t payload_n)
{
    return msg_alloc(NULL, 0, 0, payload_n);
}

struct msg *msg_ref(struct msg *m)
{
    __atomic_add_fetch(&m->refs, 1, __ATOMIC_RELAXED);
    return m;
}

/* Returns true if the reference was the last one. */
static inline bool ref_drop(struct msg *m)
{
    /* Release, so that no use of m moves behind the drop; acquire, so that the one who frees sees them all.
     * The last holder needs no locked instruction: nobody else can take a reference. */
    return __atomic_load_n(&m->refs, __ATOMIC_ACQUIRE) == 1 ||
           __atomic_sub_fetch(&m->refs, 1, __ATOMIC_ACQ_REL) == 0;
}

static void __attribute__((cold, noinline)) sharing_msg_free(struct msg *m)
{
    if (ref_drop(msg_payload_owner(m)))
        free(msg_payload_owner(m));
    free(m);
}

void msg_pool_unref(struct msg_pool *pool, struct msg *m)
{
    if (!m || !ref_drop(m))
        return;
    if (m->shares_payload)
        sharing_msg_free(m);
    else
        block_put(pool, m, class_of(msg_size(m)));
}

void msg_unref(struct msg *m)
{
    msg_pool_unref(NULL, m);
}

/* Rounded up; never more than the publisher asked for, should the clock have been set back. */
static uint32_t expiry_left_s(uint64_t created_ms, uint64_t expires_ms, uint64_t now_wall_ms)
{
    uint64_t from = now_wall_ms > created_ms ? now_wall_ms : created_ms;

    if (from >= expires_ms)
        return 0;
    uint64_t left_s = (expires_ms - from - 1) / MS_PER_S + 1;
    return left_s < UINT32_MAX ? (uint32_t)left_s : UINT32_MAX;
}

struct message_in msg_view(const struct msg *m, uint64_t now_wall_ms)
{
    return (struct message_in){
        .topic = msg_topic(m),
        .props = msg_props(m),
        .payload = msg_payload(m),
        .qos = m->qos,
        .retain = m->retain,
        .has_expiry = m->has_expiry,
        .expiry_s = m->has_expiry ? expiry_left_s(m->created_ms, m->expires_ms, now_wall_ms) : 0,
    };
}

/* ---- stored form ------------------------------------------------------------------------------------ */

enum { RECORD_VERSION = 1 };
enum { RECORD_QOS = 0x03, RECORD_RETAIN = 0x04, RECORD_HAS_EXPIRY = 0x08 };
enum { RECORD_FLAGS = RECORD_QOS | RECORD_RETAIN | RECORD_HAS_EXPIRY };

/* version 1, flags 1, created 8, [expires 8,] origin 8, topic 2+n, props 4+n, payload 4+n */
enum { RECORD_FIXED_BYTES = 1 + 1 + 8 + 8 + 2 + 4 + 4, RECORD_EXPIRY_BYTES = 8 };

size_t msg_record_size(const struct msg *m)
{
    return (size_t)RECORD_FIXED_BYTES + (m->has_expiry ? RECORD_EXPIRY_BYTES : 0) + m->topic_n + m->props_n +
           m->payload_n;
}

uint8_t *msg_record_put(uint8_t *p, const struct msg *m)
{
    return msg_record_put_ahead(p, m, 0);
}

uint8_t *msg_record_put_ahead(uint8_t *p, const struct msg *m, uint64_t ahead_ms)
{
    return bytes_put(msg_record_head_put(p, m, ahead_ms), msg_payload(m));
}

uint8_t *msg_record_head_put(uint8_t *p, const struct msg *m, uint64_t ahead_ms)
{
    *p++ = RECORD_VERSION;
    *p++ = (uint8_t)(m->qos | (m->retain ? RECORD_RETAIN : 0) | (m->has_expiry ? RECORD_HAS_EXPIRY : 0));
    p = be64_put(p, m->created_ms + ahead_ms);
    if (m->has_expiry)
        p = be64_put(p, m->expires_ms + ahead_ms);
    p = be64_put(p, m->origin);
    p = bytes_put(be16_put(p, m->topic_n), msg_topic(m));
    p = bytes_put(be32_put(p, m->props_n), msg_props(m));
    return be32_put(p, m->payload_n);
}

static bool bytes32_take(struct cursor *c, struct bytes *b)
{
    uint32_t n;

    return cursor_u32(c, &n) && cursor_bytes(c, n, b);
}

/* The parts of a record, bounds checked, their contents not looked at. */
struct record {
    struct bytes topic, props, payload;
    uint64_t created_ms, expires_ms, origin;
    uint8_t flags;
};

static bool record_parse(struct cursor *c, struct record *r)
{
    struct cursor at = *c;
    uint8_t version;

    r->expires_ms = 0;
    if (!cursor_u8(&at, &version) || version != RECORD_VERSION || !cursor_u8(&at, &r->flags))
        return false;
    bool has_expiry = r->flags & RECORD_HAS_EXPIRY;
    if ((r->flags & ~RECORD_FLAGS) || (r->flags & RECORD_QOS) > 2)
        return false;
    if (!cursor_u64(&at, &r->created_ms) || (has_expiry && !cursor_u64(&at, &r->expires_ms)))
        return false;
    if (has_expiry && r->expires_ms < r->created_ms)
        return false;
    if (!cursor_u64(&at, &r->origin) || !cursor_lenbytes(&at, &r->topic) || !bytes32_take(&at, &r->props) ||
        !bytes32_take(&at, &r->payload))
        return false;
    *c = at;
    return true;
}

static void record_view(const struct record *r, uint64_t now_wall_ms, struct message_in *m)
{
    *m = (struct message_in){.topic = r->topic, .payload = r->payload, .props = r->props};
    m->qos = r->flags & RECORD_QOS;
    m->retain = r->flags & RECORD_RETAIN;
    m->has_expiry = r->flags & RECORD_HAS_EXPIRY;
    m->expiry_s = m->has_expiry ? expiry_left_s(r->created_ms, r->expires_ms, now_wall_ms) : 0;
}

bool msg_record_take_view(struct cursor *c, uint64_t now_wall_ms, struct message_in *m, uint64_t *created_ms,
                          uint64_t *origin)
{
    struct record r;

    if (!record_parse(c, &r))
        return false;
    record_view(&r, now_wall_ms, m);
    *created_ms = r.created_ms;
    *origin = r.origin;
    return true;
}

bool msg_record_view(struct bytes record, uint64_t now_wall_ms, struct message_in *m, uint64_t *origin)
{
    struct cursor c = cursor_of(record);
    uint64_t created_ms;

    return msg_record_take_view(&c, now_wall_ms, m, &created_ms, origin);
}

void msg_record_shift(uint8_t *record, uint64_t by_ms)
{
    enum { TIMES_AT = 2 };
    uint8_t *p = record + TIMES_AT;
    p = be64_put(p, be64_get(p) - by_ms);
    if (record[1] & RECORD_HAS_EXPIRY)
        be64_put(p, be64_get(p) - by_ms);
}

void msg_shift(struct msg *m, uint64_t by_ms)
{
    m->created_ms -= by_ms;
    m->expires_ms -= m->has_expiry ? by_ms : 0;
}

bool msg_record_topic(struct bytes record, struct bytes *topic)
{
    struct cursor c = cursor_of(record);
    struct record r;

    if (!record_parse(&c, &r))
        return false;
    *topic = r.topic;
    return true;
}

bool msg_record_created(struct bytes record, uint64_t *created_ms)
{
    struct cursor c = cursor_of(record);
    struct record r;

    if (!record_parse(&c, &r))
        return false;
    *created_ms = r.created_ms;
    return true;
}

bool msg_record_expiry(struct bytes record, uint64_t *expires_ms)
{
    struct cursor c = cursor_of(record);
    struct record r;

    *expires_ms = 0;
    if (!record_parse(&c, &r) || !(r.flags & RECORD_HAS_EXPIRY))
        return false;
    *expires_ms = r.expires_ms;
    return true;
}

struct msg *msg_record_take(struct cursor *c)
{
    struct cursor at = *c;
    struct record r;

    if (!record_parse(&at, &r) || topic_name_check(r.topic, 0) != TOPIC_OK || !props_is_message(r.props))
        return NULL;

    struct msg *m = msg_alloc(NULL, r.topic.n, r.props.n, r.payload.n);
    if (!m)
        return NULL;
    m->qos = r.flags & RECORD_QOS;
    m->retain = r.flags & RECORD_RETAIN;
    m->has_expiry = r.flags & RECORD_HAS_EXPIRY;
    m->created_ms = r.created_ms;
    m->expires_ms = r.expires_ms;
    m->origin = r.origin;
    msg_fill(m, r.topic, r.props, r.payload);
    *c = at;
    return m;
}
