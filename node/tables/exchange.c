/* SPDX-License-Identifier: Apache-2.0 */
#include "node/tables/legacy.h"
#include "node/tables/tables_i.h"

#include <stdlib.h>

enum { REQUEST_BYTES = 64 * 1024, STATUS_OK = 200, STATUS_UNKNOWN_CALL = 501 };

/* ---- both directions ---- */

static json_t *items_all(const struct table *table)
{
    json_t *items = json_array();
    table->items(table->ctx, NULL, items);
    return items;
}

static json_t *digest_of(const struct table *table)
{
    char digest[TABLE_DIGEST_N];
    table->digest(table->ctx, digest);
    return json_string(digest);
}

/* False if the part names no digest. */
static bool digest_differs(const struct table *table, const json_t *part)
{
    const char *theirs = json_str(part, "digest");
    char ours[TABLE_DIGEST_N];
    if (!theirs || !*theirs || !table->digest)
        return theirs != NULL;
    table->digest(table->ctx, ours);
    return strcmp(theirs, ours) != 0;
}

static void items_merge(const struct table *table, const json_t *items)
{
    if (json_array_size(items))
        table->merge(table->ctx, items);
}

static void table_merge(const struct table *table, const json_t *message)
{
    items_merge(table, json_object_get(message, "items"));
    items_merge(table, json_object_get(table_part(table, message), "items"));
}

/* The tables that cross clusters come first, because the users in them decide which cluster this node is in.
 * Returns true if they were merged. */
static bool message_merge(struct tables *t, const json_t *message, enum identity_rank *rank)
{
    const bool may_cross = identity_meet(t, message);
    tables_each (table, t)
        if (table->crosses_clusters && may_cross)
            table_merge(table, message);
    identity_update(t);
    *rank = identity_rank(t, message);
    tables_each (table, t)
        if (!table->crosses_clusters && *rank == IDENTITY_SAME)
            table_merge(table, message);
    return may_cross;
}

static void part_put(json_t *parts, const struct table *table, json_t *part)
{
    if (table->sync == TABLE_SYNC_ALWAYS)
        json_put(part, "items", items_all(table));
    if (json_object_size(part))
        json_put(parts, table->name, part);
    else
        json_decref(part);
}

/* ---- asking ---- */

static void request_send(struct tables_peer *p)
{
    struct tables *t = p->tables;
    size_t n;
    json_t *whole = p->is_legacy ? legacy_request_write(p->request) : json_pack("{sO}", "tables", p->request);
    char *text = json_text(whole, &n);
    json_decref(whole);
    p->is_request_legacy = p->is_legacy;
    t->conf.ops->send(t->conf.ctx, p, p->name, bytes_of(text, n));
    free(text);
}

static json_t *outbox_take(struct tables_peer *p)
{
    json_t *items = json_array();
    size_t bytes = 0;
    while (p->outbox_at < json_array_size(p->outbox) && bytes < REQUEST_BYTES) {
        json_t *item = json_array_get(p->outbox, p->outbox_at++);
        bytes += json_dumpb(item, NULL, 0, JSON_COMPACT);
        json_push(items, json_incref(item));
        p->in_flight++;
    }
    if (p->outbox_at == json_array_size(p->outbox)) {
        json_array_clear(p->outbox);
        p->outbox_at = 0;
    }
    return items;
}

static json_t *question_make(struct tables_peer *p, const struct table *table, bool compares)
{
    json_t *part = json_object();
    const bool is_bulk = table->sync == TABLE_SYNC_BUCKETS;
    if (is_bulk && buckets_are_open(&p->fetch))
        json_put(part, "want", buckets_want(&p->fetch));
    else if (p->wants_all && !is_bulk && table->sync != TABLE_SYNC_ALWAYS)
        json_put(part, "digest", json_string(""));
    else if (compares && table->digest)
        json_put(part, "digest", digest_of(table));
    return part;
}

static void request_make(struct tables_peer *p, bool compares)
{
    json_t *parts = json_object();
    tables_each (table, p->tables)
        part_put(parts, table, question_make(p, table, compares));
    p->request = json_object();
    json_put(p->request, "items", outbox_take(p));
    json_put(p->request, "home", identity_item(p->tables));
    json_put(p->request, "parts", parts);
    p->wants_all = p->is_request_stale = false;
}

void exchange_send(struct tables *t)
{
    list_each (l, &t->peers) {
        struct tables_peer *p = tables_peer_of(l);
        const bool compares = t->view.now_ms >= p->compare_ms || p->wants_all;
        if (t->is_stopped || tables_peer_is_paused(p) || p->request ||
            !(compares || json_array_size(p->outbox) || buckets_are_open(&p->fetch)))
            continue;
        if (compares)
            p->compare_ms = t->view.now_ms + TABLES_COMPARE_MS;
        request_make(p, compares);
        request_send(p);
    }
}

/* ---- taking an answer ---- */

/* The peer has sent all its items of the table, and gets ours if it may lack some. */
static void items_return(struct tables_peer *p, const struct table *table, const json_t *part)
{
    const bool may_lack = table->sync == TABLE_SYNC_DIGEST ? digest_differs(table, part) : table->is_resent;
    if (!p->is_linked || !json_object_get(part, "items") || !may_lack)
        return;
    const size_t before = json_array_size(p->outbox);
    table->items(table->ctx, NULL, p->outbox);
    p->queued += json_array_size(p->outbox) - before;
}

static void answer_take(struct tables_peer *p, const json_t *answer)
{
    struct tables *t = p->tables;
    enum identity_rank rank;
    const bool has_crossed = message_merge(t, answer, &rank);
    if (!p->is_met)
        t->conf.ops->on_met(t->conf.ctx, p->name);
    p->is_met = t->startup.has_heard = t->startup.has_met_peer = true;
    p->is_of_home = rank == IDENTITY_SAME;
    tables_each (table, t)
        if (table->crosses_clusters ? has_crossed : p->is_of_home)
            items_return(p, table, table_part(table, answer));
    bool is_level = false;
    if (p->is_of_home) {
        is_level = buckets_take(&p->fetch, t->bulk, table_part(t->bulk, answer));
    } else { /* one of the two joins the other soon, and then there is more to compare */
        buckets_forget(&p->fetch);
        p->compare_ms = t->view.now_ms + PEER_PAUSE_MS;
    }
    startup_on_answer(p, answer, rank, is_level);
}

static void request_end(struct tables_peer *p)
{
    json_decref(p->request);
    p->request = NULL;
    p->settled += p->in_flight;
    p->in_flight = 0;
}

void tables_on_silence(struct tables_peer *p, enum tables_silence why)
{
    request_end(p);
    p->is_silent = why == TABLES_NO_ANSWER;
    p->has_nobody = false;
    tables_peer_fail(p);
}

void tables_on_answer(struct tables_peer *p, struct bytes text)
{
    struct tables *t = p->tables;
    json_t *whole = text.n ? json_loadb((const char *)text.p, text.n, 0, NULL) : NULL;
    const int64_t status = json_int(whole, "status", 0);
    json_t *answer = json_object_get(whole, "answer");
    if (status == STATUS_UNKNOWN_CALL && !p->is_request_legacy) {
        json_decref(whole);
        p->is_legacy = true;
        request_send(p);
        return;
    }
    request_end(p);
    p->is_silent = false;
    p->has_nobody = !text.n;
    if (status == STATUS_OK)
        p->failures = 0;
    else
        tables_peer_fail(p);
    if (status == STATUS_OK && !p->is_request_stale) { /* a new link begins with a comparison of its own */
        answer = p->is_request_legacy ? legacy_answer_read(answer) : json_incref(answer);
        answer_take(p, answer);
        json_decref(answer);
    }
    json_decref(whole);
    tables_poll(t);
}

/* ---- answering ---- */

/* A node only fetches buckets. So when the asker's differ, this node compares soon, too. */
static void compare_soon(struct tables *t)
{
    const uint64_t soon_ms = t->view.now_ms + PEER_PAUSE_MS;
    list_each (l, &t->peers)
        if (tables_peer_of(l)->compare_ms > soon_ms)
            tables_peer_of(l)->compare_ms = soon_ms;
}

/* The asker may be a peer that was still starting a moment ago. */
static void ask_again(struct tables *t)
{
    bool any = false;
    list_each (l, &t->peers) {
        struct tables_peer *p = tables_peer_of(l);
        any |= p->has_nobody;
        p->pause_until_ms = p->has_nobody ? 0 : p->pause_until_ms;
        p->has_nobody = false;
    }
    if (any)
        exchange_send(t);
}

static json_t *reply_make(const struct table *table, const json_t *question)
{
    json_t *part = json_object();
    const json_t *want = json_object_get(question, "want");
    const bool differs = digest_differs(table, question);
    if (table->sync == TABLE_SYNC_DIGEST)
        json_put(part, "digest", digest_of(table));
    if (table->sync != TABLE_SYNC_BUCKETS) {
        if (differs)
            json_put(part, "items", items_all(table));
    } else if (differs) {
        buckets_describe(table, part);
    } else if (want) {
        json_put(part, "items", buckets_items(table, want));
    } else if (question) {
        json_put(part, "digest", digest_of(table));
    }
    return part;
}

static json_t *request_serve(struct tables *t, const json_t *request)
{
    json_t *answer = json_object(), *parts = json_object();
    enum identity_rank rank;
    message_merge(t, request, &rank);
    tables_each (table, t)
        part_put(parts, table, reply_make(table, table_part(table, request)));
    json_put(answer, "parts", parts);
    json_put(answer, "home", identity_item(t));
    if (t->startup.is_newcomer || t->view.is_damaged)
        json_put(answer, "newcomer", json_true());
    if (t->view.is_damaged)
        json_put(answer, "damaged", json_true());
    if (rank == IDENTITY_SAME && json_object_get(table_part(t->bulk, answer), "buckets"))
        compare_soon(t);
    ask_again(t);
    return answer;
}

bool tables_is_request(const json_t *whole)
{
    return json_object_get(whole, "tables") || json_object_get(whole, LEGACY_REQUEST);
}

json_t *tables_serve(struct tables *t, const json_t *whole)
{
    if (json_object_get(whole, "tables"))
        return request_serve(t, json_object_get(whole, "tables"));
    json_t *request = legacy_request_read(whole);
    json_t *answer = request_serve(t, request), *legacy = legacy_answer_write(answer);
    json_decref(answer);
    json_decref(request);
    return legacy;
}
