/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/history/scan.h"

#include "node/core/session/blobs.h"
#include "node/core/session/queue_chunk.h"
#include "proto/record/record.h"
#include "proto/topic/topic.h"

enum {
    PAGE_BYTES = 256 << 10,
    SCAN_BYTES = 8 << 20, /* a page with few matches ends after so much, and lets other readers go on */
    CHUNK_COST_BYTES = 256,
    SKIPS_BEFORE_SEARCH = 16, /* a search reads about so many chunks */
    CHUNK_KEY_N = 16,
};

struct scanner {
    struct store_reader *reader;
    const struct history_scan *scan;
    struct history_scanned *out;
    uint64_t since_ms; /* with every_ms it moves to the next interval after each match */
    uint64_t scanned_bytes;
    uint32_t matches;
    uint32_t skipped; /* chunks in a row that have only messages before the start */
    bool is_after_damage;
    uint64_t seq;          /* the key of the current chunk */
    struct cursor entries; /* of that chunk */
    struct buffer expanded;
};

/* ---- chunks ---- */

static bool entry_read(const struct scanner *s, struct cursor *entries, struct history_message *out)
{
    struct bytes ids;
    if (!chunk_entry_view(entries, s->scan->now_ms - s->scan->shift_ms, &ids, &out->m, &out->time_ms) ||
        ids.n != sizeof out->position)
        return false;
    out->position = be64_get(ids.p);
    out->time_ms += s->scan->shift_ms;
    return true;
}

/* Makes the first readable chunk from `seq` on the current one. ERR_NOTFOUND: there is none. */
static enum err chunk_find(struct scanner *s, uint64_t seq)
{
    uint8_t from[CHUNK_KEY_N];
    for (;; seq = s->seq + 1) {
        struct bytes key = {0}, value = {0};
        be64_put(be64_put(from, s->scan->session), seq);
        const enum err e = store_seek(s->reader, STORE_QUEUE, bytes_of(from, sizeof from), &key, &value);
        if (e != OK && (e != ERR_CORRUPT || !key.n))
            return e;
        if (key.n != CHUNK_KEY_N || be64_get(key.p) != s->scan->session)
            return ERR_NOTFOUND;
        s->seq = be64_get(key.p + 8);
        if (s->seq < seq || s->seq == UINT64_MAX)
            return ERR_CORRUPT;
        s->expanded.n = 0;
        if (e == OK && blob_chunk_expand(s->reader, &value, &s->expanded) && chunk_open(&s->entries, value)) {
            s->scanned_bytes += CHUNK_COST_BYTES + (uint64_t)value.n;
            return OK;
        }
        if (s->scan->skips < (store_read_has_failed(s->reader) ? HISTORY_SKIP_ALL
                              : value.n                        ? HISTORY_SKIP_MALFORMED
                                                               : HISTORY_SKIP_LOST))
            return ERR_CORRUPT;
        s->is_after_damage = true;
    }
}

static bool is_before_start(const struct scanner *s, const struct history_message *m)
{
    return m->position <= s->out->page.position || m->time_ms < s->since_ms;
}

/* Bisects the keys from `low` on for the last chunk that begins before the start, and makes it the current
 * one. A bound that is a power of two makes all searches probe the same chunks first, which so stay cached.
 */
static enum err chunk_search(struct scanner *s, uint64_t low)
{
    uint64_t high = 2ull << (63 - __builtin_clzll(s->scan->seq_end | 1));
    while (low + 1 < high) {
        const uint64_t middle = low + (high - low) / 2;
        struct history_message first;
        if (chunk_find(s, middle) == OK && entry_read(s, &s->entries, &first) && is_before_start(s, &first))
            low = s->seq;
        else
            high = middle;
    }
    s->is_after_damage = false;
    s->skipped = 0;
    return chunk_find(s, low);
}

/* ---- messages ---- */

static bool page_is_full(const struct scanner *s)
{
    return s->out->memory.n >= PAGE_BYTES || (s->scan->limit && s->matches >= s->scan->limit);
}

static void message_match(struct scanner *s, const struct history_message *m)
{
    const uint64_t every_ms = s->scan->every_ms;
    if ((m->m.has_expiry && !m->m.expiry_s) || !topic_match(s->scan->filter, m->m.topic))
        return;
    history_message_put(&s->out->memory, m);
    s->matches++;
    if (every_ms)
        s->since_ms = m->time_ms - m->time_ms % every_ms + every_ms;
}

/* Returns false if the page ends before the message. It never ends within an interval that has had its match,
 * so the position alone tells the next page where to go on. */
static bool message_pass(struct scanner *s, const struct history_message *m)
{
    struct history_page *page = &s->out->page;
    if (m->position > s->scan->until_position || m->time_ms > s->scan->until_ms) {
        page->end = HISTORY_PAGE_UNTIL;
        return false;
    }
    if (!is_before_start(s, m)) {
        const bool has_advanced = s->out->time_ms != 0;
        if (page_is_full(s) || (s->is_after_damage && s->matches) ||
            (s->scanned_bytes > SCAN_BYTES && has_advanced))
            return false;
        page->has_gap |= s->is_after_damage;
        s->skipped = 0;
        message_match(s, m);
    }
    s->is_after_damage = false;
    if (m->position > page->position) {
        page->position = m->position;
        s->out->time_ms = m->time_ms;
    }
    return true;
}

static enum err chunks_scan(struct scanner *s)
{
    enum err e = chunk_search(s, 0);
    s->scanned_bytes = 0;
    while (e == OK) {
        for (struct history_message m; cursor_left(&s->entries);) {
            if (!entry_read(s, &s->entries, &m)) {
                s->is_after_damage = true;
                break;
            }
            if (!message_pass(s, &m))
                return OK;
        }
        e = ++s->skipped < SKIPS_BEFORE_SEARCH ? chunk_find(s, s->seq + 1) : chunk_search(s, s->seq + 1);
    }
    if (e == ERR_NOTFOUND)
        s->out->page.end = HISTORY_PAGE_NEWEST;
    return e == ERR_NOTFOUND || s->out->time_ms ? OK : e; /* the next page meets the error again */
}

/* Retention goes on while a scan waits for its thread, so only the snapshot can say how far it has come. */
static enum err dropped_read(const struct scanner *s, uint64_t *position)
{
    uint8_t key[8];
    struct bytes value;
    struct record_session record;
    be64_put(key, s->scan->session);
    const enum err e = store_get(s->reader, STORE_SESSIONS, bytes_of(key, sizeof key), &value);
    if (e != OK || !record_session_read(&record, value))
        return e == OK ? ERR_CORRUPT : e;
    const struct record_history history = record.history;
    record_session_fini(&record);
    *position = history.dropped;
    return history.bytes_max ? OK : ERR_NOTFOUND;
}

enum err history_scan_run(struct store_reader *snapshot, const struct history_scan *scan,
                          struct history_scanned *out)
{
    struct scanner s = {.reader = snapshot, .scan = scan, .out = out, .since_ms = scan->since_ms};
    uint64_t dropped = 0;
    *out = (struct history_scanned){.page.end = HISTORY_PAGE_MORE};
    enum err e = dropped_read(&s, &dropped);
    if (e != OK)
        return e;
    out->page.has_gap = scan->resumes && scan->after < dropped;
    out->page.position = scan->after < dropped ? dropped : scan->after;
    e = chunks_scan(&s);
    out->page.messages = buffer_bytes(&out->memory);
    buffer_fini(&s.expanded);
    return e;
}
