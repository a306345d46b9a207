/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/sources/row_cache.h"

#include "node/kit/memory_budget.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <ctype.h>
#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { SETS = 16384, WAYS = 8, KEY_N = QUERY_DIGEST_N, TAG_OF_RIGHTS = 1 /* a bit of a tag */ };

struct entry {
    uint8_t key[KEY_N];
    uint64_t tag, stored_tag; /* by the name that the client has given, and by the name in the rows */
    uint64_t set_ms;
    struct rows rows;
};

struct row_cache {
    uint8_t secret[crypto_generichash_KEYBYTES];
    uint32_t refs;        /* atomic */
    pthread_mutex_t lock; /* for all below */
    size_t bytes;
    uint64_t expired_ms, settled_ms; /* older answers are not fresh, and do not count at all */
    uint64_t forgotten_ms;           /* an answer that was under way then may be outdated */
    uint64_t *changes;               /* tags */
    uint32_t changes_n, changes_cap;
    uint64_t changed_ms; /* when the first of them was asked for */
    struct entry *entries[SETS][WAYS];
};

struct row_cache *row_cache_new(void)
{
    struct row_cache *c = mem_zalloc(sizeof *c);
    randombytes_buf(c->secret, sizeof c->secret);
    c->refs = 1;
    pthread_mutex_init(&c->lock, NULL);
    return c;
}

struct row_cache *row_cache_ref(struct row_cache *c)
{
    if (c)
        __atomic_add_fetch(&c->refs, 1, __ATOMIC_RELAXED);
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

void row_cache_unref(struct row_cache *c)
{
    if (!c || __atomic_sub_fetch(&c->refs, 1, __ATOMIC_ACQ_REL))
        return;
    for (size_t i = 0; i < (size_t)SETS * WAYS; i++)
        entry_drop(c, &c->entries[i / WAYS][i % WAYS]);
    pthread_mutex_destroy(&c->lock);
    free(c->changes);
    free(c);
}

static void key_make(const struct row_cache *c, const struct query *q, uint8_t key[KEY_N])
{
    query_digest(q, bytes_of(c->secret, sizeof c->secret), key);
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

/* FNV-1a, cut to what a JSON integer holds. A collision only drops more rows. */
static uint64_t user_tag(struct bytes name)
{
    uint64_t hash = 0xcbf29ce484222325;
    for (uint32_t i = 0; i < name.n; i++)
        if (name.p[i] != ' ')
            hash = (hash ^ (uint8_t)tolower(name.p[i])) * 0x100000001b3;
    return hash << 2 >> 1;
}

static void entry_tags_set(struct entry *e, const struct login *login, const struct query *q,
                           const struct rows *rows)
{
    const bool is_user = strcmp(q->purpose, "user") == 0;
    const struct bytes given = login->v[login->v[LOGIN_USERNAME].p ? LOGIN_USERNAME : LOGIN_CLIENT_ID];
    const struct bytes stored = is_user && rows ? rows_named(rows, 0, "username") : bytes_of(NULL, 0);
    e->tag = user_tag(given) | (is_user ? 0 : TAG_OF_RIGHTS);
    e->stored_tag = stored.p ? user_tag(stored) : e->tag;
}

static bool rows_have_same_text(const struct rows *a, const struct rows *b)
{
    return bytes_eq(bytes_of(a->text, a->text_n), bytes_of(b->text, b->text_n));
}

static void change_add(struct row_cache *c, uint64_t tag, uint64_t asked_ms)
{
    if (!c->changes_n || asked_ms < c->changed_ms)
        c->changed_ms = asked_ms;
    c->changes = mem_room(c->changes, c->changes_n, &c->changes_cap, sizeof *c->changes);
    c->changes[c->changes_n++] = tag;
}

static void settle_locked(struct row_cache *c, uint64_t at_ms)
{
    if (at_ms >= c->expired_ms)
        c->settled_ms = c->expired_ms;
}

void row_cache_set(struct row_cache *c, const struct login *login, const struct query *q,
                   const struct rows *rows, uint64_t asked_ms)
{
    struct entry fresh = {.set_ms = asked_ms};
    key_make(c, q, fresh.key);
    entry_tags_set(&fresh, login, q, rows);
    pthread_mutex_lock(&c->lock);
    struct entry **place = place_of(c, fresh.key);
    const bool is_known = has_key(*place, fresh.key), is_kept = rows && asked_ms >= c->forgotten_ms;
    settle_locked(c, asked_ms);
    if (is_known && (!rows || !rows_have_same_text(rows, &(*place)->rows)))
        change_add(c, (*place)->stored_tag, asked_ms);
    if (is_kept || is_known)
        entry_drop(c, place);
    if (is_kept && c->bytes + sizeof fresh + rows_bytes(rows) <= memory_budget(ROW_CACHE_BYTES_MAX)) {
        rows_copy(&fresh.rows, rows);
        c->bytes += sizeof fresh + rows_bytes(&fresh.rows);
        *place = mem_dup(&fresh, sizeof fresh);
    }
    pthread_mutex_unlock(&c->lock);
}

bool row_cache_find(struct row_cache *c, const struct query *q, enum row_cache_use use, uint64_t age_max_ms,
                    struct rows *out)
{
    uint8_t key[KEY_N];
    if (!age_max_ms)
        return false;
    key_make(c, q, key);
    pthread_mutex_lock(&c->lock);
    const struct entry *e = *place_of(c, key);
    const bool is_found = has_key(e, key) && mono_ms() < e->set_ms + age_max_ms &&
                          e->set_ms >= (use == ROW_CACHE_FRESH ? c->expired_ms : c->settled_ms);
    if (is_found)
        rows_copy(out, &e->rows);
    pthread_mutex_unlock(&c->lock);
    return is_found;
}

/* ---- dropping answers ----------------------------------------------------------------------------- */

void row_cache_expire(struct row_cache *c)
{
    pthread_mutex_lock(&c->lock);
    c->expired_ms = mono_ms();
    pthread_mutex_unlock(&c->lock);
}

void row_cache_settle(struct row_cache *c, uint64_t at_ms)
{
    pthread_mutex_lock(&c->lock);
    settle_locked(c, at_ms);
    pthread_mutex_unlock(&c->lock);
}

static int tag_compare(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

/* Under the lock. Sorts the tags, and drops their answers from before `before_ms`. */
static void tags_drop(struct row_cache *c, uint64_t *tags, size_t n, uint64_t before_ms)
{
    if (!n)
        return;
    qsort(tags, n, sizeof *tags, tag_compare);
    for (size_t i = 0; i < (size_t)SETS * WAYS; i++) {
        struct entry **e = &c->entries[i / WAYS][i % WAYS];
        if (*e && (*e)->set_ms < before_ms &&
            (bsearch(&(*e)->tag, tags, n, sizeof *tags, tag_compare) ||
             bsearch(&(*e)->stored_tag, tags, n, sizeof *tags, tag_compare)))
            entry_drop(c, e);
    }
}

static void tags_forget(struct row_cache *c, uint64_t *tags, size_t n)
{
    pthread_mutex_lock(&c->lock);
    c->forgotten_ms = mono_ms();
    tags_drop(c, tags, n, UINT64_MAX);
    pthread_mutex_unlock(&c->lock);
}

void row_cache_forget_user(struct row_cache *c, struct bytes username)
{
    tags_forget(c, (uint64_t[]){user_tag(username), user_tag(username) | TAG_OF_RIGHTS}, 2);
}

void row_cache_forget(struct row_cache *c, const json_t *tags)
{
    const size_t n = json_array_size(tags);
    uint64_t *v = mem_alloc((n + 1) * sizeof *v);
    for (size_t i = 0; i < n; i++)
        v[i] = (uint64_t)json_integer_value(json_array_get(tags, i));
    tags_forget(c, v, n);
    free(v);
}

/* Rights stay: a client has several queries for them, of which the others have just been read. */
void row_cache_changes_take(struct row_cache *c, json_t *tags)
{
    size_t users_n = 0;
    pthread_mutex_lock(&c->lock);
    for (uint32_t i = 0; i < c->changes_n; i++) {
        json_array_append_new(tags, json_integer((json_int_t)c->changes[i]));
        if (!(c->changes[i] & TAG_OF_RIGHTS))
            c->changes[users_n++] = c->changes[i];
    }
    tags_drop(c, c->changes, users_n, c->changed_ms);
    c->changes_n = 0;
    pthread_mutex_unlock(&c->lock);
}
