/* SPDX-License-Identifier: Apache-2.0 */
/* The readers of a session are in a table of the shard, so other sessions need no memory for them. */
#include "node/core/history/reader.h"

#include "node/core/history/reader_filter.h"

static struct session_readers *session_readers_of(const struct session *s)
{
    struct ptrslots *slots = ptrtab_slots(&s->shard->histories->by_session);
    for (uint32_t at = 0;;) {
        struct session_readers *all = ptrslots_probe(slots, s->hash, &at);
        CHECK(all != NULL);
        if (all->session == s)
            return all;
    }
}

struct history_reader *history_readers_of(const struct session *s)
{
    return s->has_readers ? session_readers_of(s)->first : NULL;
}

uint32_t history_readers_count(const struct session *s)
{
    return s->has_readers ? session_readers_of(s)->n : 0;
}

uint64_t history_readers_position(const struct session *s)
{
    uint64_t lowest = UINT64_MAX;
    for (const struct history_reader *r = history_readers_of(s); r; r = r->next)
        lowest = r->queued.last_match < lowest ? r->queued.last_match : lowest;
    return lowest;
}

struct history_reader *history_reader_find(const struct session *s, struct bytes subscribed)
{
    struct history_reader *r = history_readers_of(s);
    while (r && !bytes_eq(r->subscribed, subscribed))
        r = r->next;
    return r;
}

struct history_reader *history_reader_by_number(const struct session *s, uint32_t number)
{
    struct history_reader *r = history_readers_of(s);
    while (r && r->number != number)
        r = r->next;
    return r;
}

struct history_from history_reader_from(const struct history_reader *r)
{
    struct history_from from;
    const char *fault = history_from_parse(reader_filter_split(r->subscribed).from, &from);
    return fault ? (struct history_from){.kind = HISTORY_FROM_ALL} : from;
}

/* The pointer to r in its session's list, or with NULL the end of that list. */
static struct history_reader **reader_place(const struct session *s, const struct history_reader *r)
{
    struct history_reader **at = &session_readers_of(s)->first;
    while (*at != r)
        at = &(*at)->next;
    return at;
}

struct history_reader *history_reader_new(struct session *s, struct bytes subscribed, struct bytes filter)
{
    struct histories *all = histories_get(s->shard);
    struct history_reader *r = mem_alloc(sizeof *r + subscribed.n + filter.n);
    uint8_t *text = r->text;
    *r = (struct history_reader){.session = s,
                                 .prefix_n = subscribed.n - reader_filter_split(subscribed).inner.n,
                                 .number = (uint32_t)++all->serial};
    r->subscribed = bytes_keep(&text, subscribed);
    r->query.filter = bytes_keep(&text, filter);
    if (!s->has_readers) {
        const struct session_readers none = {.session = s, .hash = s->hash};
        ptrtab_add(&all->by_session, mem_dup(&none, sizeof none));
        s->has_readers = 1;
    }
    *reader_place(s, NULL) = r;
    session_readers_of(s)->n++;
    list_push(&all->readers, &r->link);
    all->readers_n++;
    return r;
}

void history_reader_move_last(struct history_reader *r)
{
    *reader_place(r->session, r) = r->next;
    *reader_place(r->session, NULL) = r;
    r->next = NULL;
}

void history_reader_free(struct history_reader *r)
{
    struct session *s = r->session;
    struct session_readers *all = session_readers_of(s);
    CHECK(r->conn == NULL);
    *reader_place(s, r) = r->next;
    list_del(&r->link);
    s->shard->histories->readers_n--;
    buffer_fini(&r->unacked.all);
    free(r);
    if (--all->n)
        return;
    ptrtab_del(&s->shard->histories->by_session, all);
    free(all);
    s->has_readers = 0;
}

void history_readers_free(struct session *s)
{
    while (s->has_readers)
        history_reader_free(history_readers_of(s));
}
