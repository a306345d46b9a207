/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/memtable.h"

#include "proto/base/check.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

#include <stdlib.h>
#include <string.h>

enum { HEIGHT_MAX = 10, BLOCK_BYTES = 256 << 10, BLOOM_WORDS = 8 << 10, HINTS = 16 << 10 };

struct block {
    struct block *before;
    alignas(8) uint8_t bytes[];
};

struct memtable {
    atomic_uint refs;
    struct memtable_node *heads[STORE_TABLES];
    struct block *blocks;
    uint8_t *free_at; /* the rest of the current block */
    size_t free_n;
    uint64_t random;
    /* A Bloom filter of the keys, since most lookups are for absent ones. The lock that gives a reader its
     * commit also makes that commit's bits visible. */
    _Atomic uint64_t bloom[BLOOM_WORDS];
    /* Two caches that save the writer its search. Each entry is checked before it is used. */
    struct memtable_node *repeated[HINTS]; /* by their keys: nodes that were changed more than once */
    struct memtable_node *run_ends[HINTS]; /* by their runs: the nodes that were inserted last */
};

static uint8_t *block_add(struct memtable *m, size_t n)
{
    struct block *b = mem_alloc(sizeof *b + n);
    b->before = m->blocks;
    m->blocks = b;
    return b->bytes;
}

static void *arena_take(struct memtable *m, size_t n)
{
    n = (n + 7) & ~(size_t)7;
    if (n > BLOCK_BYTES / 8)
        return block_add(m, n);
    if (n > m->free_n) {
        m->free_at = block_add(m, BLOCK_BYTES);
        m->free_n = BLOCK_BYTES;
    }
    m->free_at += n;
    m->free_n -= n;
    return m->free_at - n;
}

static struct memtable_node *node_new(struct memtable *m, struct bytes key, uint8_t height)
{
    const size_t head_n = sizeof(struct memtable_node) + height * sizeof(struct memtable_node *);
    struct memtable_node *node = memset(arena_take(m, head_n + key.n), 0, head_n);
    node->key_n = (uint16_t)key.n;
    node->height = height;
    bytes_put((uint8_t *)node + head_n, key);
    return node;
}

struct memtable *memtable_new(void)
{
    struct memtable *m = mem_zalloc(sizeof *m);
    atomic_init(&m->refs, 1);
    for (int t = 0; t < STORE_TABLES; t++)
        m->heads[t] = node_new(m, bytes_of(NULL, 0), HEIGHT_MAX);
    return m;
}

struct memtable *memtable_ref(struct memtable *m)
{
    if (m)
        atomic_fetch_add(&m->refs, 1);
    return m;
}

void memtable_unref(struct memtable *m)
{
    if (!m || atomic_fetch_sub(&m->refs, 1) > 1)
        return;
    for (struct block *b = m->blocks, *before; b; b = before) {
        before = b->before;
        free(b);
    }
    free(m);
}

/* As bytes_cmp(). Keys are short and begin alike, so a word at a time is quicker than a call. */
static inline bool is_before(struct bytes a, struct bytes b)
{
    const uint32_t n = a.n < b.n ? a.n : b.n;
    uint32_t at = 0;
    for (; at + 8 <= n; at += 8)
        if (be64_get(a.p + at) != be64_get(b.p + at))
            return be64_get(a.p + at) < be64_get(b.p + at);
    for (; at < n; at++)
        if (a.p[at] != b.p[at])
            return a.p[at] < b.p[at];
    return a.n < b.n;
}

/* before: the last node below the key on each level. */
static struct memtable_node *search(struct memtable_node *at, struct bytes key,
                                    struct memtable_node *before[HEIGHT_MAX])
{
    struct memtable_node *next = NULL;
    for (int level = HEIGHT_MAX - 1; level >= 0; level--) {
        const struct memtable_node *not_before = next;
        while ((next = atomic_load_explicit(&at->next[level], memory_order_acquire)) && next != not_before &&
               is_before(memtable_key(next), key))
            at = next;
        before[level] = at;
    }
    return next;
}

struct memtable_node *memtable_seek(const struct memtable *m, enum store_table t, struct bytes from)
{
    struct memtable_node *before[HEIGHT_MAX];
    return m ? search(m->heads[t], from, before) : NULL;
}

/* A key's bits lie in one word of the filter, so a lookup costs one cache miss at most. */
static uint64_t bloom_bits(uint64_t hash, size_t *word)
{
    *word = (hash >> 18) % BLOOM_WORDS;
    return 1ull << (hash & 63) | 1ull << (hash >> 6 & 63) | 1ull << (hash >> 12 & 63);
}

static bool bloom_may_have(const struct memtable *m, uint64_t hash)
{
    size_t word;
    const uint64_t bits = bloom_bits(hash, &word);
    return (atomic_load_explicit(&m->bloom[word], memory_order_relaxed) & bits) == bits;
}

static void bloom_add(struct memtable *m, uint64_t hash)
{
    size_t word;
    const uint64_t bits = bloom_bits(hash, &word);
    atomic_store_explicit(&m->bloom[word], atomic_load_explicit(&m->bloom[word], memory_order_relaxed) | bits,
                          memory_order_relaxed);
}

const struct memtable_value *memtable_get(const struct memtable *m, enum store_table t, struct bytes key,
                                          uint64_t commit)
{
    const struct memtable_node *node =
        m && bloom_may_have(m, hash_bytes(key.p, key.n, t)) ? memtable_seek(m, t, key) : NULL;
    return node && bytes_eq(memtable_key(node), key) ? memtable_value(node, commit) : NULL;
}

/* A quarter of the nodes of each level are in the next one too. A high node needs a search, so of those that
 * need none otherwise, only a sixteenth are in the second level. */
static uint8_t height_draw(struct memtable *m, bool is_place_known)
{
    m->random = m->random * 6364136223846793005ull + 1442695040888963407ull;
    if (is_place_known && m->random >> 32 & 3)
        return 1;
    return (uint8_t)(1 + __builtin_clzll(m->random | 1ull << (63 - 2 * (HEIGHT_MAX - 1))) / 2);
}

/* Whether the key is missing, and belongs directly behind the node. */
static bool is_place_behind(const struct memtable_node *node, enum store_table t, struct bytes key)
{
    const struct memtable_node *next = memtable_next(node);
    return node->table == t && is_before(memtable_key(node), key) &&
           (!next || is_before(key, memtable_key(next)));
}

static void node_link(struct memtable_node *node, struct memtable_node *const before[HEIGHT_MAX])
{
    node->is_in_run = memtable_is_same_run(memtable_key(before[0]), memtable_key(node));
    node->is_new_run = node->is_in_run && before[0]->is_new_run;
    for (uint8_t level = 0; level < node->height; level++) {
        atomic_init(&node->next[level],
                    atomic_load_explicit(&before[level]->next[level], memory_order_relaxed));
        atomic_store_explicit(&before[level]->next[level], node, memory_order_release);
    }
}

struct memtable_node *memtable_insert(struct memtable *m, enum store_table t, struct bytes key)
{
    const uint64_t hash = hash_bytes(key.p, key.n, t);
    struct memtable_node **repeated = &m->repeated[hash % HINTS], *before[HEIGHT_MAX];
    struct memtable_node *node = bloom_may_have(m, hash) ? *repeated : NULL;
    if (node && node->table == t && bytes_eq(memtable_key(node), key))
        return node;
    struct memtable_node **run_end = &m->run_ends[hash_bytes(key.p, key.n - (key.n > 0), t) % HINTS];
    const bool is_place_known = *run_end && is_place_behind(*run_end, t, key);
    const uint8_t height = height_draw(m, is_place_known);
    if (is_place_known && height <= (*run_end)->height) {
        for (int level = 0; level < HEIGHT_MAX; level++)
            before[level] = *run_end;
    } else if ((node = search(m->heads[t], key, before)) && bytes_eq(memtable_key(node), key)) {
        return *repeated = node;
    }
    bloom_add(m, hash);
    node = node_new(m, key, height);
    node->table = (uint8_t)t;
    node_link(node, before);
    return *run_end = node;
}

void memtable_set(struct memtable *m, struct memtable_node *node, uint64_t commit, const struct bytes *value)
{
    const struct bytes bytes = value ? *value : bytes_of(NULL, 0);
    const struct memtable_value *newest = atomic_load_explicit(&node->newest, memory_order_relaxed);
    CHECK(commit && (!newest || newest->commit <= commit)); /* else a later commit's value would be lost */
    struct memtable_value *v = arena_take(m, sizeof *v + bytes.n);
    *v = (struct memtable_value){memtable_value(node, commit - 1), commit, bytes.n, !value};
    bytes_put(v->bytes, bytes);
    atomic_store_explicit(&node->newest, v, memory_order_release);
}

void memtable_undo(struct memtable *m, uint64_t commit)
{
    for (int t = 0; t < STORE_TABLES; t++)
        for (struct memtable_node *node = memtable_next(m->heads[t]); node; node = memtable_next(node))
            atomic_store_explicit(&node->newest, memtable_value(node, commit - 1), memory_order_release);
}
