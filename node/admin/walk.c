/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/walk.h"

#include "node/admin/kit/ask.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum { TURN_MS = 4 /* then the others in the loop have theirs */ };

static void walk_free(void *state)
{
    struct walk *w = state;
    inspect_buf_fini(&w->buf);
    row_window_fini(&w->window);
    if (w->filter_free)
        w->filter_free(w->filter);
    free(w);
}

static void records_take(struct walk *w)
{
    size_t at = 0;
    const void *r;
    while (!row_window_is_full(&w->window) && (r = inspect_next(&w->buf, &at)))
        if (!w->has_filter || w->kind->matches(w, r))
            row_window_offer(&w->window, r);
}

/* One piece; false: the listing is at its end. */
static bool piece(struct api_call *c, struct walk *w)
{
    struct io *io = c->env->conf.io;
    w->buf.n = 0;
    shard_ask(io, w->shard, w->kind->piece, w);
    records_take(w);
    if (w->result == INSPECT_MORE)
        return true;
    w->shard++;
    w->place = 0;
    w->sub_place = (struct inspect_place){0};
    return !w->kind->is_of_node && w->shard < io_workers(io);
}

static bool step(struct api_call *c)
{
    struct walk *w = c->state;
    uint64_t until_ms = mono_ms() + TURN_MS;
    bool has_more = true;
    while (has_more && !row_window_is_full(&w->window) && mono_ms() < until_ms)
        has_more = piece(c, w);
    if (has_more && !row_window_is_full(&w->window))
        return true;
    row_window_answer(&w->window, w->is_counted ? json_of_u64(w->count) : NULL);
    return false;
}

void walk_begin(struct api_call *c, const struct walk_kind *kind, enum walk_filter filter)
{
    struct walk *w = mem_zalloc(sizeof *w);
    w->kind = kind;
    w->buf = inspect_buf_prefaulted();
    row_window_init(&w->window, c, &kind->rows);
    w->has_filter = filter == WALK_SOME;
    w->search = json_bytes(c->query, "search");
    w->is_counted = filter == WALK_ALL && !w->window.is_sorted;
    w->count = w->is_counted ? kind->count(c) : 0;
    c->state = w;
    c->state_free = walk_free;
    c->step = step;
    if (w->is_counted && c->window.skip >= w->count)
        c->window.take = 0; /* the page is behind the last row */
    if (w->is_counted && !c->window.take)
        w->window.skipped = w->count;
}

void walk_answer(struct api_call *c, json_t *rows)
{
    struct row_window w = {.call = c, .rows = json_array()};
    row_window_arrange(c, rows);
    size_t i, n = json_array_size(rows);
    for (i = c->window.skip; i < n && i - c->window.skip < c->window.take; i++)
        json_push(w.rows, json_incref(json_array_get(rows, i)));
    w.skipped = c->window.skip < n ? c->window.skip : n;
    row_window_answer(&w, json_of_u64(n));
    row_window_fini(&w);
    json_decref(rows);
}

bool walk_is(const char *wanted, struct bytes text)
{
    return !wanted || bytes_eq(bytes_str(wanted), text);
}

bool walk_contains(const char *wanted, struct bytes text)
{
    return !wanted || !*wanted || (text.n && memmem(text.p, text.n, wanted, strlen(wanted)));
}
