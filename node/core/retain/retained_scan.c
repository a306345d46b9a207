/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/retain/retained_scan.h"

#include "node/core/shard_i.h"
#include "storage/walk.h"

/* After so many in a row that do not match a seek is cheaper than reading on. */
enum { MISSES_MAX = 4 };

struct scan {
    struct shard *sh;
    struct bytes filter;
    struct bytes prefix; /* what every matching key starts with */
    uint32_t *steps;
    bool (*fn)(void *ctx, struct bytes key, struct bytes record);
    void *ctx;
};

/* The part of a filter before its first wildcard level, with the slash. */
static struct bytes literal_prefix(struct bytes filter)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < filter.n; i++) {
        if (filter.p[i] == '+' || filter.p[i] == '#')
            return bytes_of(filter.p, n);
        if (filter.p[i] == '/')
            n = i + 1;
    }
    return filter;
}

/* Once: whoever subscribes would write it again. */
static enum err damage_told(struct shard *sh, enum err e)
{
    if (e == OK || e == ERR_NOTFOUND || sh->retained_is_damaged)
        return e;
    sh->retained_is_damaged = true;
    LOG(sh->node->conf.log, LOG_ERROR, "store damaged retained messages skipped error=\"%s\"", err_name(e));
    return e;
}

/* Behind everything that begins with key[0..n) and a slash, which is the byte before '0'. */
static uint32_t behind(struct bytes key, uint32_t n, uint8_t out[STORE_KEY_MAX])
{
    if (n >= RETAINED_PREFIX_MAX) /* there keys end in a hash, and have no order */
        return 0;
    memcpy(out, key.p, n);
    out[n] = '/' + 1;
    return n + 1;
}

/* The key up to `at`, then the level that the filter has there. */
static uint32_t with_level(struct bytes key, uint32_t at, struct bytes level, uint8_t out[STORE_KEY_MAX])
{
    uint32_t n = level.n < RETAINED_PREFIX_MAX - at ? level.n : RETAINED_PREFIX_MAX - at;
    memcpy(out, key.p, at);
    memcpy(out + at, level.p, n);
    return at + n;
}

uint32_t retained_skip(struct bytes filter, struct bytes key, uint8_t out[STORE_KEY_MAX])
{
    uint32_t filter_at = 0, key_at = 0, plus_end = UINT32_MAX;
    struct bytes want, have;
    if (key.n > RETAINED_PREFIX_MAX)
        return 0;
    for (;;) {
        uint32_t at = key_at;
        bool has_want = topic_level_next(filter, &filter_at, &want);
        bool has_have = topic_level_next(key, &key_at, &have);
        if (!has_want && has_have)
            return behind(key, at - 1, out); /* it has more levels, as all below it */
        if (!has_have || (want.n == 1 && want.p[0] == '#'))
            return 0;
        if (want.n == 1 && want.p[0] == '+') {
            plus_end = at + have.n;
            continue;
        }
        if (bytes_eq(want, have))
            continue;
        uint32_t n = with_level(key, at, want, out);
        if (bytes_cmp(key, bytes_of(out, n)) < 0)
            return n;
        if (n < RETAINED_PREFIX_MAX) {
            out[n++] = '/'; /* between a level and what is below it others may stand: `a`, `a!`, `a/b` */
            if (bytes_cmp(key, bytes_of(out, n)) < 0)
                return n;
        }
        return plus_end == UINT32_MAX ? 0 : behind(key, plus_end, out);
    }
}

static bool does_match(const struct scan *s, struct bytes key, struct bytes record)
{
    struct bytes topic = key;
    return (key.n <= RETAINED_PREFIX_MAX || msg_record_topic(record, &topic)) &&
           topic_match(s->filter, topic);
}

static void place_set(struct retained_place *at, struct bytes key)
{
    at->n = key.n;
    memcpy(at->key, key.p, key.n);
}

static enum retained_scan_end scan_from(const struct scan *s, struct bytes from, struct retained_place *at)
{
    struct store_walk w = {
        .reader = s->sh->reader, .table = STORE_RETAINED, .prefix = s->prefix, .skips_damaged_pages = true};
    uint8_t to[STORE_KEY_MAX];
    uint32_t misses = 0, n;
    enum retained_scan_end end = RETAINED_SCAN_DONE;
    for (bool is_at_record = store_walk_seek(&w, from); is_at_record;) {
        if (*s->steps == 0) {
            end = RETAINED_SCAN_TIRED;
            break;
        }
        --*s->steps;
        const bool is_whole = damage_told(s->sh, w.result) == OK;
        const bool is_ahead = bytes_cmp(w.key, bytes_of(at->key, at->n)) > 0;
        const bool is_match = is_whole && is_ahead && does_match(s, w.key, w.value);
        if (is_match && !s->fn(s->ctx, w.key, w.value)) {
            end = RETAINED_SCAN_STOPPED;
            break;
        }
        if (is_ahead && (is_whole || *s->steps == 0)) /* a damaged key may be above the next whole ones */
            place_set(at, w.key);
        misses = is_match || !is_whole || !is_ahead ? 0 : misses + 1;
        if (misses >= MISSES_MAX && (n = retained_skip(s->filter, w.key, to))) {
            misses = 0;
            is_at_record = store_walk_seek(&w, bytes_of(to, n));
        } else {
            is_at_record = store_walk_next(&w);
        }
    }
    if (w.skips || !w.key.n)
        damage_told(s->sh, w.skips ? ERR_CORRUPT : w.result);
    return end;
}

static bool has_wildcard(struct bytes f)
{
    return memchr(f.p, '+', f.n) || memchr(f.p, '#', f.n);
}

/* The message under a key, if it is not done with; false: fn refused it. */
static bool scan_one(const struct scan *s, struct bytes key, struct retained_place *at)
{
    struct bytes record;
    if (at->n || damage_told(s->sh, store_get(s->sh->reader, STORE_RETAINED, key, &record)) != OK)
        return true;
    if (!s->fn(s->ctx, key, record))
        return false;
    place_set(at, key);
    return true;
}

static enum retained_scan_end scan_open(struct scan *s, struct retained_place *at)
{
    static const uint8_t first = 0;
    uint8_t buf[RETAINED_KEY_MAX];
    if (!has_wildcard(s->filter))
        return scan_one(s, retained_key(buf, s->filter), at) ? RETAINED_SCAN_DONE : RETAINED_SCAN_STOPPED;
    s->prefix = literal_prefix(s->filter);
    /* `a/#` matches `a` as well, which does not stand among those that begin with `a/`. */
    bool is_parent = s->prefix.n && s->prefix.n + 1 == s->filter.n && s->filter.p[s->filter.n - 1] == '#';
    struct bytes parent = bytes_of(s->filter.p, s->prefix.n ? s->prefix.n - 1 : 0);
    if (is_parent && parent.n && parent.n <= RETAINED_PREFIX_MAX && !scan_one(s, parent, at))
        return RETAINED_SCAN_STOPPED;
    if (s->prefix.n > RETAINED_PREFIX_MAX)
        s->prefix.n = RETAINED_PREFIX_MAX;
    struct bytes after = bytes_of(at->key, at->n);
    struct bytes from = bytes_cmp(after, s->prefix) > 0 ? after : s->prefix;
    return scan_from(s, from.n ? from : bytes_of(&first, 1), at);
}

enum retained_scan_end retained_scan(struct shard *sh, struct bytes filter, struct retained_place *at,
                                     uint32_t *steps,
                                     bool (*fn)(void *ctx, struct bytes key, struct bytes record), void *ctx)
{
    struct scan s = {.sh = sh, .filter = filter, .steps = steps, .fn = fn, .ctx = ctx};
    if (!sh->reader || store_read_begin(sh->reader) != OK)
        return RETAINED_SCAN_DONE;
    enum retained_scan_end end = scan_open(&s, at);
    store_read_end(sh->reader);
    return end;
}

bool retained_get(struct shard *sh, struct bytes topic,
                  void (*fn)(void *ctx, struct bytes key, struct bytes record), void *ctx)
{
    uint8_t buf[RETAINED_KEY_MAX];
    struct bytes key = retained_key(buf, topic), record;
    if (!sh->reader || store_read_begin(sh->reader) != OK)
        return false;
    bool is_there = damage_told(sh, store_get(sh->reader, STORE_RETAINED, key, &record)) == OK;
    if (is_there)
        fn(ctx, key, record);
    store_read_end(sh->reader);
    return is_there;
}
