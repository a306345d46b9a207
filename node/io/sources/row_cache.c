/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/sources/row_cache.h"

#include "proto/base/mem.h"

#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>

enum { SETS = 16384, WAYS = 8, KEY_N = 24 };

struct entry {
    uint8_t key[KEY_N];
    uint64_t set_ms;
    struct rows rows;
};

struct row_cache {
    uint8_t secret[crypto_generichash_KEYBYTES];
    pthread_mutex_t lock;
    size_t bytes;
    struct entry *entries[SETS][WAYS];
};

struct row_cache *row_cache_new(void)
{
    struct row_cache *c = mem_zalloc(sizeof *c);
    randombytes_buf(c->secret, sizeof c->secret);
    pthread_mutex_init(&c->lock, NULL);
    return c;
}

static void entry_drop(struct row_cache *c, struct entry **e)
{
    if (!*e)
        return;
    c->bytes -= sizeof **e + rows_bytes(&(*e)->rows);
    rows_fini(&(*e)->rows);
    free(*e);
    *e = NULL;
}

void row_cache_free(struct row_cache *c)
{
    if (!c)
        return;
    for (size_t i = 0; i < (size_t)SETS * WAYS; i++)
        entry_drop(c, &c->entries[i / WAYS][i % WAYS]);
    pthread_mutex_destroy(&c->lock);
    free(c);
}

static void key_make(const struct row_cache *c, const struct query *q, uint8_t key[KEY_N])
{
    crypto_generichash_state state;
    crypto_generichash_init(&state, c->secret, sizeof c->secret, KEY_N);
    for (uint32_t i = 0; i < q->n; i++) {
        const uint64_t n = q->words[i].p ? (uint64_t)q->words[i].n + 1 : 0;
        crypto_generichash_update(&state, (const uint8_t *)&n, sizeof n);
        if (q->words[i].n)
            crypto_generichash_update(&state, q->words[i].p, q->words[i].n);
    }
    crypto_generichash_final(&state, key, KEY_N);
}

static bool has_key(const struct entry *e, const uint8_t key[KEY_N])
{
    return e && memcmp(e->key, key, KEY_N) == 0;
}

/* Returns the place of the key, or else a free place of its set, or else the oldest one. */
static struct entry **place_of(struct row_cache *c, const uint8_t key[KEY_N])
{
    struct entry **set = c->entries[(key[0] | key[1] << 8) % SETS], **best = set;
    for (struct entry **e = set; e < set + WAYS; e++) {
        if (has_key(*e, key))
            return e;
        if (*best && (!*e || (*e)->set_ms < (*best)->set_ms))
            best = e;
    }
    return best;
}

void row_cache_set(struct row_cache *c, const struct query *q, const struct rows *rows, uint64_t now_ms)
{
    struct entry fresh = {.set_ms = now_ms};
    key_make(c, q, fresh.key);
    pthread_mutex_lock(&c->lock);
    struct entry **place = place_of(c, fresh.key);
    if (rows || has_key(*place, fresh.key))
        entry_drop(c, place);
    if (rows && c->bytes + sizeof fresh + rows_bytes(rows) <= ROW_CACHE_BYTES_MAX) {
        rows_copy(&fresh.rows, rows);
        c->bytes += sizeof fresh + rows_bytes(&fresh.rows);
        *place = mem_dup(&fresh, sizeof fresh);
    }
    pthread_mutex_unlock(&c->lock);
}

bool row_cache_find(struct row_cache *c, const struct query *q, uint64_t since_ms, struct rows *out)
{
    uint8_t key[KEY_N];
    key_make(c, q, key);
    pthread_mutex_lock(&c->lock);
    const struct entry *e = *place_of(c, key);
    const bool is_found = has_key(e, key) && e->set_ms > since_ms;
    if (is_found)
        rows_copy(out, &e->rows);
    pthread_mutex_unlock(&c->lock);
    return is_found;
}
